/* SPDX-License-Identifier: Apache-2.0 */
#include "common/io/run.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/process.h"
#include "common/base/time.h"

#define CHECK_MS                                                                                   \
    10 /* how often to look at the size of the output, or for an exit without a pidfd */

struct streams { /* files in memory; -1 for those that are not needed */
    int input, output, errors;
};

static void streams_close(struct streams *s)
{
    sw_close_ptr(&s->input);
    sw_close_ptr(&s->output);
    sw_close_ptr(&s->errors);
}

/* Return: 0 or -errno. */
static int create_file(int *fd, const char *text)
{
    int r;

    *fd = memfd_create("run", MFD_CLOEXEC);
    r = *fd < 0 ? -errno : sw_write_all(*fd, text, strlen(text));
    return r == 0 && lseek(*fd, 0, SEEK_SET) < 0 ? -errno : r;
}

static int streams_open(struct streams *s, const struct sw_run_options *o)
{
    int r = o->input != NULL ? create_file(&s->input, o->input) : 0;

    if (r == 0 && o->output != NULL)
        r = create_file(&s->output, "");
    if (r == 0 && o->errors != NULL && o->errors != o->output)
        r = create_file(&s->errors, "");
    return r;
}

/* Return: 0 or -errno. */
static int spawn(pid_t *pid, const char *path, const struct sw_run_options *o,
                 const struct streams *s)
{
    const int fds[] = { o->input != NULL ? s->input : o->input_fd, s->output,
                        o->errors == o->output ? s->output : s->errors };
    posix_spawn_file_actions_t actions;
    int r = posix_spawn_file_actions_init(&actions);

    if (r != 0)
        return -r;
    for (int i = 0; r == 0 && i <= STDERR_FILENO; i++) {
        if (fds[i] < 0)
            r = posix_spawn_file_actions_addopen(&actions, i, "/dev/null",
                                                 i == STDIN_FILENO ? O_RDONLY : O_WRONLY, 0);
        else if (i != STDIN_FILENO || o->input != NULL || o->input_fd != STDIN_FILENO)
            r = posix_spawn_file_actions_adddup2(&actions, fds[i], i);
    }
    if (r == 0)
        r = posix_spawnp(pid, path, &actions, NULL, (char **)(uintptr_t)o->argv,
                         o->env != NULL ? (char **)(uintptr_t)o->env : environ);
    (void)posix_spawn_file_actions_destroy(&actions);
    return -r;
}

static size_t file_size(int fd)
{
    struct stat st;

    return fd >= 0 && fstat(fd, &st) == 0 ? (size_t)st.st_size : 0;
}

static bool is_too_large(const struct streams *s, size_t max_bytes)
{
    return max_bytes > 0 && (file_size(s->output) > max_bytes || file_size(s->errors) > max_bytes);
}

/* Return: as sw_run(). */
static int wait_for_exit(pid_t pid, const struct sw_run_options *o, const struct streams *s)
{
    SW_CLEANUP(sw_close_ptr) int pidfd = sw_process_open(pid);
    struct pollfd exited = { .fd = pidfd, .events = POLLIN }; /* poll(2) ignores a negative one */
    const int64_t deadline_ms = sw_mono_ns() / SW_NS_PER_MS + o->timeout_ms;
    const int64_t step_ms = pidfd < 0 || o->max_bytes > 0 ? CHECK_MS : INT_MAX;
    bool timed_out = false;
    int status = 0;
    pid_t reaped;

    while ((reaped = waitpid(pid, &status, WNOHANG)) == 0) {
        const int64_t left_ms = deadline_ms - sw_mono_ns() / SW_NS_PER_MS;

        timed_out = left_ms <= 0;
        if (timed_out || is_too_large(s, o->max_bytes)) {
            (void)kill(pid, SIGKILL);
            reaped = (pid_t)TEMP_FAILURE_RETRY(waitpid(pid, &status, 0));
            break;
        }
        (void)poll(&exited, 1, (int)SW_MIN(left_ms, step_ms));
    }
    if (reaped < 0)
        return -errno;
    if (is_too_large(s, o->max_bytes))
        return -EFBIG;
    if (WIFEXITED(status))
        return WEXITSTATUS(status);
    return timed_out ? SW_E_DEADLINE : SW_RUN_SIGNALED + WTERMSIG(status);
}

/* pread(2) leaves the offset to a process that is still writing. */
static void append_file(struct sw_buf *to, int fd, size_t max_bytes)
{
    const size_t size = file_size(fd);
    const size_t len = max_bytes > 0 ? SW_MIN(size, max_bytes) : size;
    uint8_t *at = len > 0 ? sw_buf_reserve(to, len) : NULL;
    const ssize_t n = at != NULL ? pread(fd, at, len, 0) : 0;

    if (n > 0)
        sw_buf_commit(to, (size_t)n);
}

int sw_run(const struct sw_run_options *o, struct sw_err *err)
{
    SW_CLEANUP(streams_close) struct streams s = { -1, -1, -1 };
    const char *path = o->path != NULL ? o->path : o->argv[0];
    pid_t pid = 0;
    int r = streams_open(&s, o);

    if (r == 0)
        r = spawn(&pid, path, o, &s);
    if (r == 0)
        r = wait_for_exit(pid, o, &s);
    append_file(o->output, s.output, o->max_bytes);
    append_file(o->errors, s.errors, o->max_bytes);
    if (r == SW_E_DEADLINE)
        return sw_err_set(err, r, "%s did not finish within %g s", o->argv[0], o->timeout_ms / 1e3);
    return r < 0 ? sw_err_errno(err, -r, "run %s", path) : r;
}
