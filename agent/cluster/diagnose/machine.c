/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/diagnose/machine.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/cluster/diagnose/diagnose.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/file.h"

#define WAIT_MS       11000
#define ARGUMENTS_MAX (1u << 20) /* bytes */
#define OUTPUT_MAX    (32u << 10)

struct machine {
    char output[OUTPUT_MAX];
    char errors[512];
};

/* Return: the words of @line, which each end with a NUL, and "--check". Release with sw_free(). */
static char **check_arguments(struct sw_buf *line)
{
    char **argv;
    size_t n = 0;

    sw_buf_add(line, "--check", sizeof("--check"));
    if (sw_buf_failed(line))
        sw_out_of_memory();
    for (size_t i = 0; i < line->len; i++)
        n += line->data[i] == '\0';
    argv = sw_calloc(n + 1, sizeof(*argv));
    for (size_t i = 0, at = 0; i < n; at += strlen(argv[i++]) + 1)
        argv[i] = (char *)line->data + at;
    return argv;
}

/* /proc/self/exe is the running version even after an upgrade, so the child notices that the other
 * programs have been replaced. Return: 0 or an errno. */
static int spawn(char **argv, int output, int errors, pid_t *pid)
{
    posix_spawn_file_actions_t files;
    int r = posix_spawn_file_actions_init(&files);

    if (r != 0)
        return r;
    r = posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
    if (r == 0)
        r = posix_spawn_file_actions_adddup2(&files, errors, STDERR_FILENO);
    if (r == 0)
        r = posix_spawn(pid, "/proc/self/exe", &files, NULL, argv, environ);
    (void)posix_spawn_file_actions_destroy(&files);
    return r;
}

/* Return: false if the child had to be killed. */
static bool wait_for(pid_t pid)
{
    SW_CLEANUP(sw_close_ptr) int fd = (int)syscall(SYS_pidfd_open, pid, 0);
    struct pollfd p = { .fd = fd, .events = POLLIN };
    int ready = 0;

    while (fd >= 0 && (ready = poll(&p, 1, WAIT_MS)) < 0 && errno == EINTR)
        continue;
    if (ready <= 0)
        (void)kill(pid, SIGKILL);
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    return ready > 0;
}

static int run_check(void *data, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;
    SW_CLEANUP(sw_close_ptr) int output = memfd_create("output", MFD_CLOEXEC);
    SW_CLEANUP(sw_close_ptr) int errors = memfd_create("errors", MFD_CLOEXEC);
    SW_CLEANUP(sw_free_ptr) char **argv = NULL;
    struct machine *m = data;
    pid_t pid;
    int r;

    if (output < 0 || errors < 0)
        return sw_err_errno(err, errno, "run swarmd --check");
    if (sw_file_read("/proc/self/cmdline", ARGUMENTS_MAX, &line, err) != 0)
        return sw_err_set(err, -EIO, "cannot read /proc/self/cmdline");
    argv = check_arguments(&line);
    r = spawn(argv, output, errors, &pid);
    if (r != 0)
        return sw_err_errno(err, r, "run swarmd --check");
    if (!wait_for(pid))
        return sw_err_set(err, SW_E_DEADLINE, "swarmd --check did not finish in %d s",
                          WAIT_MS / 1000);
    if (pread(output, m->output, sizeof(m->output) - 1, 0) < 0 ||
        pread(errors, m->errors, sizeof(m->errors) - 1, 0) < 0)
        return sw_err_errno(err, errno, "read the output of swarmd --check");
    if (m->output[0] == '\0' && m->errors[0] == '\0')
        return sw_err_set(err, SW_E_INTERNAL, "swarmd --check ended without a result");
    m->errors[strcspn(m->errors, "\n")] = '\0';
    return 0;
}

int machine_start(struct sw_work **out, struct uv_loop_s *loop,
                  void (*done)(void *arg, void *data, const struct sw_err *err), void *arg,
                  struct sw_err *err)
{
    const struct sw_work_ops job = { .work = run_check,
                                     .done = done,
                                     .free = sw_free,
                                     .data = sw_calloc(1, sizeof(struct machine)),
                                     .arg = arg,
                                     .what = "check the machine" };

    if (sw_work_start(out, loop, &job, err) == 0)
        return 0;
    sw_free(job.data);
    return err->code;
}

json_t *machine_json(const void *data)
{
    const struct machine *m = data;
    json_t *items = json_loads(m->output, 0, NULL);

    if (items != NULL)
        return json_pack("{s:o}", "Items", items);
    if (m->output[0] != '\0')
        return json_pack("{s:s}", "Error", "the output of swarmd --check is not JSON");
    /* swarmd exits before the checks if swarmd.conf has become invalid since the start. */
    return json_pack("{s:s,s:[{s:s,s:b,s:o}]}", "Error", "swarmd --check failed", "Items", "Kind",
                     "configuration", "Fatal", 1, "Message", diagnosis_text(m->errors));
}
