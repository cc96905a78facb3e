/* SPDX-License-Identifier: Apache-2.0
 * lease.c - stops the container when swarmd does not extend its lease in time.
 *
 * The shim sends the stop signal and then SIGKILL. It can block on the disk of the log, though, and if
 * it is killed, a container that has changed its user gets no PR_SET_PDEATHSIG. A watchdog process
 * therefore kills the cgroup too, at the end of the lease or when the shim has gone.
 *
 * syscalls: timerfd_create, timerfd_settime, pidfd_open, fork */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "agent/sandbox/core/boottime.h"
#include "agent/sandbox/core/process.h"
#include "agent/sandbox/shim/shim.h"
#include "common/base/macro.h"
#include "common/base/process.h"

#define KILL_RETRY_MS 10

/* @at_ns 0 disarms the timer. Either way, an earlier expiration is cleared. */
static void set_timer(int fd, int64_t at_ns)
{
    const struct itimerspec t = { .it_value = { .tv_sec = at_ns / SW_NS_PER_S,
                                                .tv_nsec = at_ns % SW_NS_PER_S } };

    (void)timerfd_settime(fd, TFD_TIMER_ABSTIME, &t, NULL);
}

_Noreturn static void run_watchdog(struct shim *s, int shim_pidfd)
{
    struct pollfd fds[] = { { .fd = 0, .events = POLLIN }, { .fd = 1, .events = POLLIN } };

    (void)dup2(s->lease.watchdog_timer, fds[0].fd);
    (void)dup2(shim_pidfd, fds[1].fd);
    (void)close_range(2, ~0u, 0);
    child_name("swarm-shim: lease");
    shim_leave_unit_cgroup(s);
    while (poll(fds, SW_ARRAY_LEN(fds), -1) <= 0)
        continue;
    while (cgroup_kill(&s->cg) == -ENOMEM)
        (void)poll(NULL, 0, KILL_RETRY_MS);
    _exit(0);
}

static bool begin(struct shim *s)
{
    struct shim_lease *l = &s->lease;
    int self = sw_process_open(getpid());

    if (self < 0)
        return false;
    l->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    l->watchdog_timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
    l->watchdog = l->timer >= 0 && l->watchdog_timer >= 0 ? fork() : -1;
    if (l->watchdog == 0)
        run_watchdog(s, self);
    (void)close(self);
    return l->watchdog > 0;
}

void shim_lease_extend(struct shim *s, const Swarm__V1__ShimLease *req)
{
    struct shim_lease *l = &s->lease;

    shim_lease_check(s);
    if (s->exit.lease_expired || s->failed || s->reaped || req->kill_at_ns <= l->kill_at_ns)
        return;
    if (l->kill_at_ns == 0 && !begin(s)) {
        shim_fail(s, SW_E_INTERNAL, PROCESS_EXIT_SETUP, "cannot start the watchdog for the lease");
        return;
    }
    l->stop_at_ns = SW_MIN(req->stop_at_ns, req->kill_at_ns);
    l->kill_at_ns = req->kill_at_ns;
    set_timer(l->timer, l->stop_at_ns);
    set_timer(l->watchdog_timer, l->kill_at_ns);
    shim_lease_check(s);
}

void shim_lease_check(struct shim *s)
{
    const struct shim_lease *l = &s->lease;
    int64_t now_ns;

    if (l->kill_at_ns == 0 || s->reaped)
        return;
    now_ns = boottime_ns();
    if (now_ns >= l->kill_at_ns) {
        s->exit.lease_expired = true;
        set_timer(l->timer, 0);
        shim_stop(s, 0, 0);
    } else if (now_ns >= l->stop_at_ns && !s->exit.lease_expired) {
        s->exit.lease_expired = true;
        set_timer(l->timer, l->kill_at_ns);
        if (s->kill_at_ms == 0) /* otherwise it has had its stop signal */
            shim_stop(s, 0, (l->kill_at_ns - now_ns) / SW_NS_PER_MS);
    }
}

int shim_lease_fd(const struct shim *s)
{
    return s->lease.kill_at_ns != 0 && !s->reaped ? s->lease.timer : -1;
}

void shim_lease_end(struct shim *s)
{
    if (s->lease.watchdog <= 0)
        return;
    (void)kill(s->lease.watchdog, SIGKILL);
    (void)waitpid(s->lease.watchdog, NULL, 0);
    s->lease.watchdog = 0;
}
