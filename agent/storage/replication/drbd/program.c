/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/replication/drbd/program.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/process.h"

#define PATH_BYTES   64
#define OUTPUT_BYTES 240

static bool find(const char *name, char path[PATH_BYTES])
{
    static const char *const dirs[] = { "/usr/sbin", "/usr/bin", "/sbin", "/bin",
                                        "/usr/local/sbin" };

    for (size_t i = 0; i < SW_ARRAY_LEN(dirs); i++) {
        (void)snprintf(path, PATH_BYTES, "%s/%s", dirs[i], name);
        if (access(path, X_OK) == 0)
            return true;
    }
    return false;
}

bool program_exists(const char *name)
{
    char path[PATH_BYTES];

    return find(name, path);
}

/* Return: the pid; -errno. */
static pid_t spawn(const char *path, const char *const *args, int input, int output)
{
    static const char *const env[] = { "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "LC_ALL=C", NULL };
    posix_spawn_file_actions_t files;
    pid_t pid = 0;
    int r = posix_spawn_file_actions_init(&files);

    if (r != 0)
        return -r;
    r = input >= 0
            ? posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO)
            : posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    for (int fd = STDOUT_FILENO; r == 0 && fd <= STDERR_FILENO; fd++)
        r = posix_spawn_file_actions_adddup2(&files, output, fd);
    if (r == 0)
        r = posix_spawn(&pid, path, &files, NULL, (char **)(uintptr_t)args,
                        (char **)(uintptr_t)env);
    (void)posix_spawn_file_actions_destroy(&files);
    return r != 0 ? -r : pid;
}

static bool exits_within(pid_t pid, unsigned timeout_s)
{
    SW_CLEANUP(sw_close_ptr) int process = sw_process_open(pid);
    struct pollfd exited = { .fd = process, .events = POLLIN };

    return process < 0 || TEMP_FAILURE_RETRY(poll(&exited, 1, (int)timeout_s * 1000)) != 0;
}

static const char *end_as_one_line(int output, char text[OUTPUT_BYTES])
{
    const off_t start = lseek(output, 0, SEEK_END) - (OUTPUT_BYTES - 1);
    ssize_t n = pread(output, text, OUTPUT_BYTES - 1, SW_MAX(start, 0));

    for (ssize_t i = 0; i < n; i++) {
        if (text[i] < ' ' || text[i] > '~')
            text[i] = ' ';
    }
    while (n > 0 && text[n - 1] == ' ')
        n--;
    text[SW_MAX(n, 0)] = '\0';
    return text;
}

int program_run(const char *const *args, int input, unsigned timeout_s, int max_ok,
                struct sw_err *err)
{
    int ignored;

    return program_run_status(args, input, timeout_s, max_ok, &ignored, err);
}

int program_run_status(const char *const *args, int input, unsigned timeout_s, int max_ok,
                       int *exit_status, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int output = memfd_create("output", MFD_CLOEXEC);
    char path[PATH_BYTES], text[OUTPUT_BYTES];
    int status = 0;
    bool in_time;
    pid_t pid;

    if (output < 0)
        return sw_err_errno(err, errno, "run %s", args[0]);
    if (!find(args[0], path))
        return sw_err_set(err, SW_E_NOT_FOUND, "the program %s is not installed", args[0]);
    pid = spawn(path, args, input, output);
    if (pid < 0)
        return sw_err_errno(err, -pid, "run %s", path);
    in_time = exits_within(pid, timeout_s);
    if (!in_time)
        (void)kill(pid, SIGKILL);
    /* Also after a timeout: a command that is blocked in the kernel can still take effect, and must
     * not do so after a later one. */
    if (TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) < 0)
        return sw_err_errno(err, errno, "wait for %s", args[0]);
    if (WIFEXITED(status))
        *exit_status = WEXITSTATUS(status);
    if (WIFEXITED(status) && WEXITSTATUS(status) <= max_ok)
        return 0;
    if (!in_time)
        return sw_err_set(err, SW_E_DEADLINE, "%s did not finish within %u s", args[0], timeout_s);
    return sw_err_set(err, SW_E_INTERNAL, "%s failed: %s", args[0], end_as_one_line(output, text));
}
