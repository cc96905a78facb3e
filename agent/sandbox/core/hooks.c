/* SPDX-License-Identifier: Apache-2.0
 * The container's root is mounted over its real bundle. Hooks get a detached tmpfs as the OCI bundle
 * instead, which they reach through an inherited descriptor. */
#include "agent/sandbox/core/hooks.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/sandbox/core/mounts.h"
#include "agent/sandbox/core/process.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/text.h"

#define BUNDLE_FD   3
#define BUNDLE_PATH "/proc/self/fd/3"
#define OCI_VERSION "\"ociVersion\":\"1.2.0\""

static int write_file(int dir, const char *name, const struct sw_buf *text)
{
    SW_CLEANUP(sw_close_ptr) int fd = openat(dir, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return -errno;
    return sw_buf_failed(text) ? -ENOMEM : sw_write_all(fd, text->data, text->len);
}

static int write_bundle(const Swarm__V1__ShimSpec *spec, int dir)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf config = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf state = SW_BUF_INIT;
    char pid[16] = "";
    int r;

    /* /proc is still the host's, so this is the pid in the host's namespace. */
    if (readlink("/proc/self", pid, sizeof(pid) - 1) < 0)
        return -errno;
    sw_buf_printf(&state,
                  "{" OCI_VERSION ",\"id\":\"%s\",\"status\":\"creating\",\"pid\":%s,"
                  "\"bundle\":\"" BUNDLE_PATH "\"}\n",
                  spec->id, pid);
    sw_buf_puts(&config, "{" OCI_VERSION ",\"root\":{\"path\":\"");
    for (const char *p = spec->bundle; *p != '\0'; p++) {
        if (*p == '"' || *p == '\\' || (unsigned char)*p < ' ')
            sw_buf_printf(&config, "\\u%04x", (unsigned)*p);
        else
            sw_buf_putc(&config, *p);
    }
    sw_buf_puts(&config, "\"}}\n");
    r = write_file(dir, "config.json", &config);
    return r < 0 ? r : write_file(dir, "state.json", &state);
}

/* Return: a NULL-terminated copy of the array, or NULL. Not freed, because execve(2) follows. */
static char **terminated(char *const *list, size_t n)
{
    char **copy = sw_try_calloc(n + 1, sizeof(*copy));

    if (copy != NULL && n > 0)
        memcpy(copy, list, n * sizeof(*copy));
    return copy;
}

_Noreturn static void exec_hook(const Swarm__V1__ShimSpec *spec, const Swarm__V1__ShimHook *h,
                                int dir, int output)
{
    /* above the targets first, so that no dup2() replaces one that is still needed */
    const int fds[] = { fcntl(openat(dir, "state.json", O_RDONLY), F_DUPFD, 10),
                        fcntl(output, F_DUPFD, 10),
                        fcntl(output, F_DUPFD, 10), [BUNDLE_FD] = fcntl(dir, F_DUPFD, 10) };
    char **argv = h->n_argv > 0 ? terminated(h->argv, h->n_argv) : terminated(&h->path, 1);
    char **env = terminated(h->env, h->n_env);
    struct sw_err err;

    for (int i = 0; i <= BUNDLE_FD; i++)
        if (dup2(fds[i], i) < 0)
            _exit(PROCESS_EXIT_SETUP);
    (void)close_range(BUNDLE_FD + 1, ~0u, 0);
    (void)umask(0022);
    /* The container's profile is already set for the next execve(2), and forbids mounts. */
    if (spec->apparmor[0] != '\0')
        (void)process_apparmor("unconfined", &err);
    if (argv != NULL && env != NULL)
        (void)execve(h->path, argv, env);
    (void)dprintf(STDERR_FILENO, "%s", strerror(errno));
    _exit(PROCESS_EXIT_SETUP);
}

/* Return: the wait status; -ETIMEDOUT after the hook was killed; -errno. */
static int wait_for(pid_t pid, unsigned timeout_s)
{
    SW_CLEANUP(sw_close_ptr) int fd = (int)syscall(SYS_pidfd_open, pid, 0);
    struct pollfd exited = { .fd = fd, .events = POLLIN };
    int n = fd < 0 ? -1 : poll(&exited, 1, (int)SW_MIN(timeout_s, INT_MAX / 1000u) * 1000);
    int r = n < 0 ? -errno : n == 0 ? -ETIMEDOUT : 0;
    int status = 0;

    if (r < 0)
        (void)kill(pid, SIGKILL);
    else if (waitpid(pid, &status, 0) < 0)
        r = -errno;
    return r < 0 ? r : status;
}

static int run_one(const Swarm__V1__ShimSpec *spec, const Swarm__V1__ShimHook *h, int dir,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int output = openat(dir, "output", O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    pid_t pid = output < 0 ? -1 : fork();
    char text[160] = "";
    int status;

    if (pid == 0)
        exec_hook(spec, h, dir, output);
    status = pid < 0 ? -errno : wait_for(pid, h->timeout_s != 0 ? h->timeout_s : HOOKS_TIMEOUT_S);
    if (status == 0)
        return 0;
    if (status == -ETIMEDOUT)
        return sw_err_set(err, SW_E_INTERNAL, "hook %s timed out", h->path);
    if (status < 0)
        return sw_err_errno(err, -status, "run hook %s", h->path);
    if (pread(output, text, sizeof(text) - 1, 0) > 0)
        sw_text_repair(text);
    return sw_err_set(err, SW_E_INTERNAL, "hook %s failed with status %d: %.*s", h->path,
                      WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status),
                      (int)strcspn(text, "\n"), text);
}

int hooks_run(const Swarm__V1__ShimSpec *spec, struct sw_err *err)
{
    static const struct mounts_opt opts[] = { { "size", "1m" }, { "mode", "700" }, { NULL, NULL } };
    SW_CLEANUP(sw_close_ptr) int dir = -1;
    int r;

    if (spec->n_hooks == 0)
        return 0;
    dir = mounts_new_fs("tmpfs", opts, 0);
    r = dir < 0 ? dir : write_bundle(spec, dir);
    if (r < 0)
        return sw_err_errno(err, -r, "prepare the hooks");
    for (size_t i = 0; r == 0 && i < spec->n_hooks; i++)
        r = run_one(spec, spec->hooks[i], dir, err);
    return r;
}
