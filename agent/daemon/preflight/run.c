/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/daemon/preflight/run.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/time.h"

#define PATIENCE_MS 5000

static int spawn(const char *path, int output, pid_t *pid)
{
    char name[4096];
    char word[] = "--version";
    char *argv[] = { name, word, NULL };
    posix_spawn_file_actions_t fa;
    int error;

    (void)snprintf(name, sizeof(name), "%s", path);
    if (posix_spawn_file_actions_init(&fa) != 0)
        return ENOMEM;
    error = posix_spawn_file_actions_addopen(&fa, 0, "/dev/null", O_RDONLY, 0);
    if (error == 0)
        error = posix_spawn_file_actions_adddup2(&fa, output, 1);
    if (error == 0)
        error = posix_spawn_file_actions_adddup2(&fa, output, 2);
    if (error == 0)
        error = posix_spawn(pid, path, &fa, NULL, argv, environ);
    (void)posix_spawn_file_actions_destroy(&fa);
    return error;
}

/* What it says until it ends, as much as fits. Return: false if the time ran out. */
static bool listen_to(int fd, char *out, size_t room)
{
    int64_t end = sw_mono_ns() + PATIENCE_MS * SW_NS_PER_MS;
    bool in_time = true;
    size_t n = 0;

    for (;;) {
        struct pollfd p = { .fd = fd, .events = POLLIN };
        int64_t left = (end - sw_mono_ns()) / SW_NS_PER_MS;
        ssize_t got;

        if (n == room - 1)
            break;
        in_time = left > 0 && poll(&p, 1, (int)left) > 0;
        if (!in_time)
            break;
        got = read(fd, out + n, room - 1 - n);
        if (got <= 0)
            break;
        n += (size_t)got;
    }
    out[n] = '\0';
    out[strcspn(out, "\n")] = '\0';
    return in_time;
}

void preflight_ask_version(struct preflight_program *p, const char *dir, const char *version)
{
    char wanted[64];
    char path[4096];
    int pipes[2];
    pid_t pid;

    p->error = ENOENT;
    if (dir == NULL)
        return;
    (void)snprintf(path, sizeof(path), "%s/%s", dir, p->name);
    if (pipe2(pipes, O_CLOEXEC) < 0) {
        p->error = errno;
        return;
    }
    p->error = spawn(path, pipes[1], &pid);
    (void)close(pipes[1]);
    if (p->error == 0) {
        if (!listen_to(pipes[0], p->answer, sizeof(p->answer)) && p->answer[0] == '\0')
            p->error = ETIMEDOUT;
        (void)kill(pid, SIGKILL); /* it has nothing more to say */
        while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
            continue;
    }
    (void)close(pipes[0]);
    (void)snprintf(wanted, sizeof(wanted), "%s %s", p->name, version);
    p->same = strcmp(p->answer, wanted) == 0;
}
