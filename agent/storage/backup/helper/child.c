/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/child.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "common/base/process.h"
#include "common/base/time.h"

#define IDLE_MAX_NS (SW_NS_PER_S * 12 * 3600)

struct outcome { /* in shared memory */
    bool ended;
    int result;
    struct sw_err err;
    char data[];
};

struct child {
    struct operation *op;
    struct child_options o;
    struct outcome *outcome;
    pid_t pid;
    int pidfd;
};

static _Noreturn void run_child(const struct child *c, pid_t parent)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent)
        _exit(1);
    sw_close_ptr(&c->op->output_fd);
    c->outcome->result = c->o.run(c->op, c->o.data, &c->outcome->err);
    if (c->o.size > 0)
        memcpy(c->outcome->data, c->o.data, c->o.size);
    c->outcome->ended = true;
    _exit(0);
}

int child_start(struct child **out, struct operation *op, const struct child_options *o,
                struct sw_err *err)
{
    SW_CLEANUP(child_free_ptr) struct child *c = sw_calloc(1, sizeof(*c));
    const pid_t parent = getpid();
    void *shared = mmap(NULL, sizeof(struct outcome) + o->size, PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    *c = (struct child){ .op = op, .o = *o, .pidfd = -1 };
    if (shared == MAP_FAILED)
        return sw_err_errno(err, errno, "%s", o->what);
    c->outcome = shared;
    c->pid = fork();
    if (c->pid == 0)
        run_child(c, parent);
    c->pidfd = c->pid > 0 ? sw_process_open(c->pid) : -errno;
    if (c->pidfd < 0)
        return sw_err_errno(err, -c->pidfd, "%s", o->what);
    *out = sw_steal(c);
    return 0;
}

static bool await_exit(const struct child *c)
{
    return poll(&(struct pollfd){ .fd = c->pidfd, .events = POLLIN }, 1, OPERATION_TICK_MS) > 0;
}

int64_t child_cpu_ns(pid_t pid)
{
    struct timespec cpu;
    clockid_t clock;

    if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &cpu) != 0)
        return 0;
    return cpu.tv_sec * SW_NS_PER_S + cpu.tv_nsec;
}

int child_wait(struct child *c, struct sw_err *err)
{
    int64_t deadline_ns = 0, last_cpu_ns = -1;

    while (!await_exit(c)) {
        const int64_t cpu_ns = child_cpu_ns(c->pid);

        if (cpu_ns != last_cpu_ns)
            deadline_ns = sw_mono_ns() + (c->o.may_be_idle ? IDLE_MAX_NS : c->op->timeout_ns);
        last_cpu_ns = cpu_ns;
        if (operation_tick(c->op, err) < 0)
            return err->code;
        if (sw_mono_ns() > deadline_ns)
            return sw_err_set(err, SW_E_DEADLINE, "%s: timed out; a file system may hang",
                              c->o.what);
    }
    if (!c->outcome->ended)
        return sw_err_set(err, SW_E_INTERNAL, "%s: the process was killed", c->o.what);
    if (c->outcome->result < 0) {
        *err = c->outcome->err;
        return sw_err_wrap(err, "%s", c->o.what);
    }
    if (c->o.size > 0)
        memcpy(c->o.data, c->outcome->data, c->o.size);
    return 0;
}

/* A child that waits for a suspended device cannot be killed, and is left to init. */
void child_free(struct child *c)
{
    if (c == NULL)
        return;
    if (c->pid > 0) {
        (void)kill(c->pid, SIGKILL);
        (void)waitpid(c->pid, NULL, await_exit(c) ? 0 : WNOHANG);
    }
    if (c->outcome != NULL)
        (void)munmap(c->outcome, sizeof(*c->outcome) + c->o.size);
    sw_close_ptr(&c->pidfd);
    sw_free(c);
}

int child_run(struct operation *op, const struct child_options *o, struct sw_err *err)
{
    SW_CLEANUP(child_free_ptr) struct child *c = NULL;

    return child_start(&c, op, o, err) != 0 ? err->code : child_wait(c, err);
}
