/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-shim <bundle>: parse, build the sandbox, run the loop.
 *
 * Descriptor 3 is the control connection to the agent that started the shim. Descriptor 4 is the
 * file system with the container's secrets and configs, if it has any. */
#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <malloc.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "agent/sandbox/core/mounts.h"
#include "agent/sandbox/core/process.h"
#include "agent/sandbox/shim/shim.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/base/user_ns.h"
#include "common/base/version.h"

#define SHIM_CONTROL_FD 3

static const struct sw_state states[] = {
    [SHIM_CREATING] = { "creating", SW_BIT(SHIM_CREATED) | SW_BIT(SHIM_DYING) },
    [SHIM_CREATED] = { "created", SW_BIT(SHIM_STARTING) | SW_BIT(SHIM_DYING) },
    [SHIM_STARTING] = { "starting", SW_BIT(SHIM_RUNNING) | SW_BIT(SHIM_DYING) },
    [SHIM_RUNNING] = { "running", SW_BIT(SHIM_DYING) },
    [SHIM_DYING] = { "dying", 0 },
};
_Static_assert(SW_ARRAY_LEN(states) == SHIM_STATES, "one row per state");

void shim_go(struct shim *s, enum shim_state next)
{
    if ((states[s->state].next & SW_BIT(next)) == 0)
        __builtin_trap();
    s->state = next;
}

/* ---- the specification ---- */

static void keep_from_spec(struct shim *s)
{
    const Swarm__V1__ShimSpec *spec = s->spec;

    s->tty = spec->tty; /* NOLINT(clang-analyzer-core.NullDereference): the spec was read */
    s->host_pids = spec->pid_ns != SWARM__V1__SHIM_SPEC__NS__PRIVATE;
    s->stop_signal = spec->stop_signal != 0 ? spec->stop_signal : SIGTERM;
    s->stop_grace_ms = spec->stop_grace_ms;
    s->tty_rows = spec->tty_rows;
    s->tty_cols = spec->tty_cols;
    (void)snprintf(s->node_cgroup, sizeof(s->node_cgroup), "%s",
                   spec->node_cgroup[0] != '\0' ? spec->node_cgroup : spec->cgroup_parent);
    s->setns_flags = CLONE_NEWNS;
    if (spec->pid_ns != SWARM__V1__SHIM_SPEC__NS__HOST)
        s->setns_flags |= CLONE_NEWPID;
    if (spec->net_ns != SWARM__V1__SHIM_SPEC__NS__HOST)
        s->setns_flags |= CLONE_NEWNET;
    if (spec->ipc_ns != SWARM__V1__SHIM_SPEC__NS__HOST)
        s->setns_flags |= CLONE_NEWIPC;
    if (spec->uts_ns != SWARM__V1__SHIM_SPEC__NS__HOST)
        s->setns_flags |= CLONE_NEWUTS;
    if (spec->cgroup_ns == SWARM__V1__SHIM_SPEC__NS__PRIVATE)
        s->setns_flags |= CLONE_NEWCGROUP;
}

/* ---- life ---- */

static void event_created(struct shim *s)
{
    Swarm__V1__ShimCreated m = SWARM__V1__SHIM_CREATED__INIT;

    m.pid = s->pid;
    m.supports_lease = true;
    ctl_event(s, &m.base);
}

static void event_started(struct shim *s)
{
    Swarm__V1__ShimStarted m = SWARM__V1__SHIM_STARTED__INIT;

    m.pid = s->pid;
    m.started_ns = s->exit.started_ns;
    ctl_event(s, &m.base);
}

static void event_exited(struct shim *s)
{
    Swarm__V1__ShimExited m = SWARM__V1__SHIM_EXITED__INIT;

    m.code = s->exit.code;
    m.signal = s->exit.signal;
    m.oom_killed = s->exit.oom_killed;
    m.lease_expired = s->exit.lease_expired;
    m.started = s->exit.started;
    m.started_ns = s->exit.started_ns;
    m.finished_ns = s->exit.finished_ns;
    ctl_event(s, &m.base);
}

static void event_failed(struct shim *s)
{
    Swarm__V1__ShimFailed m = SWARM__V1__SHIM_FAILED__INIT;

    m.code = s->failure.code;
    m.exit_code = s->exit.code;
    m.message = s->failure.msg;
    ctl_event(s, &m.base);
}

void shim_fail(struct shim *s, int code, int exit_code, const char *msg)
{
    if (s->failed)
        return;
    s->failed = true;
    s->exit.code = exit_code;
    s->exit.finished_ns = sw_now_ns();
    (void)sw_err_set(&s->failure, code < 0 ? code : SW_E_INTERNAL, "%s", msg);
    if (s->pid > 0 && !s->reaped)
        (void)kill(s->pid, SIGKILL);
}

void shim_start(struct shim *s)
{
    struct child_msg msg = { 0 };

    shim_lease_check(s);
    if (s->state != SHIM_CREATED || s->exit.lease_expired)
        return;
    shim_go(s, SHIM_STARTING);
    (void)child_send(s->sync, &msg, -1);
}

static void kill_now(struct shim *s)
{
    struct sw_err err;

    s->kill_at_ms = 0;
    if (s->reaped || s->pid <= 0)
        return;
    (void)kill(s->pid, SIGKILL);
    (void)cgroup_freeze(&s->cg, false, &err); /* what is frozen does not die */
}

void shim_stop(struct shim *s, int signo, int64_t grace_ms)
{
    struct sw_err err;
    int64_t at;

    if (s->reaped || s->pid <= 0)
        return;
    if (grace_ms < 0)
        grace_ms = s->stop_grace_ms;
    if (s->state != SHIM_RUNNING || grace_ms == 0) {
        kill_now(s);
        return;
    }
    (void)kill(s->pid, signo != 0 ? signo : s->stop_signal);
    (void)cgroup_freeze(&s->cg, false, &err); /* a frozen process does not handle signals */
    at = s->now_ms + grace_ms;
    if (s->kill_at_ms == 0 || at < s->kill_at_ms)
        s->kill_at_ms = at;
}

static void sync_end(struct shim *s)
{
    sw_close_ptr(&s->sync);
    if (s->failed || s->state != SHIM_STARTING)
        return; /* the child has ended: waitpid() tells how */
    shim_go(s, SHIM_RUNNING);
    s->started = s->exit.started = true;
    s->exit.started_ns = sw_now_ns();
    event_started(s);
}

/* Read one message from the first process. Return: false if none is available. */
static bool sync_read(struct shim *s)
{
    struct child_msg msg;
    int fd = -1;
    int r = child_recv(s->sync, &msg, &fd);

    if (r == -EAGAIN || r == -EINTR)
        return false;
    if (r == 1 && msg.kind == CHILD_READY && s->state == SHIM_CREATING) {
        if (fd >= 0)
            stdio_terminal(s, fd);
        shim_go(s, SHIM_CREATED);
        event_created(s);
        return true;
    }
    sw_close_ptr(&fd);
    if (r == 1 && msg.kind == CHILD_ERROR)
        shim_fail(s, msg.code, msg.exit_code, msg.text);
    else
        sync_end(s);
    return true;
}

/* ---- the end ---- */

static void first_reaped(struct shim *s, int status)
{
    s->reaped = true;
    s->kill_at_ms = 0;
    sw_close_ptr(&s->tty_slave); /* see stdio_terminal() */
    if (!s->failed && s->state == SHIM_CREATING)
        shim_fail(s, SW_E_INTERNAL, PROCESS_EXIT_SETUP, "the container's first process died");
    if (!s->failed) {
        s->exit.signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
        s->exit.code = WIFEXITED(status) ? WEXITSTATUS(status) : 128 + s->exit.signal;
        s->exit.finished_ns = sw_now_ns();
        s->exit.oom_killed = cgroup_oom_kills(&s->cg) > 0;
    }
    if (s->host_pids)
        (void)cgroup_kill(&s->cg); /* no namespace did that */
    proxy_drain(s);
    shim_go(s, SHIM_DYING);
    s->finish_at_ms = s->now_ms + SHIM_DRAIN_MS;
}

static void reap(struct shim *s)
{
    for (;;) {
        siginfo_t info = { 0 };
        bool pending = exec_pid_pending(s);
        int status;
        pid_t pid;

        if (waitid(P_ALL, 0, &info, WEXITED | WNOHANG | WNOWAIT) < 0 || info.si_pid == 0)
            return;
        pid = info.si_pid;
        if (pending && pid != s->pid && !proxy_has_pid(s, pid) && !exec_knows(s, pid))
            return; /* whose it is comes with a message: this runs again then */
        /* messages sent since the last poll(2) */
        while (pid == s->pid && s->sync >= 0 && sync_read(s))
            continue;
        if (waitpid(pid, &status, WNOHANG) != pid)
            return;
        if (proxy_reaped(s, pid))
            continue;
        if (pid == s->pid)
            first_reaped(s, status);
        else if (pid == s->lease.watchdog)
            s->lease.watchdog = 0;
        else
            exec_reaped(s, pid, status);
    }
}

/* Who hears of the end may use the bundle again at once: first everything is gone, then it is on
 * disk, then it is told. An agent that comes meanwhile finds the socket or the file, never neither:
 * it would take the container for lost. Afterwards only clients that have output to take are waited
 * for. */
static void finish(struct shim *s)
{
    proxy_end(s); /* free the ports before the exit is reported */
    stdio_drain(s);
    stdio_close(s);
    if (s->cg.version != 0)
        (void)cgroup_remove(&s->cg);
    shim_lease_end(s);
    (void)wire_exit_write(s->bundle, &s->exit);
    sw_close_ptr(&s->listen_fd);
    (void)unlinkat(s->bundle, WIRE_SOCKET, 0);
    if (s->failed)
        event_failed(s);
    else
        event_exited(s);
    for (int64_t end = sw_mono_ms() + SHIM_LINGER_MS; !ctl_flushed(s, s->now_ms >= end);) {
        struct pollfd fds[80];
        const size_t n = ctl_poll(s, fds);

        (void)poll(fds, n, s->now_ms < end ? (int)(end - s->now_ms) : -1);
        s->now_ms = sw_mono_ms();
        ctl_handle(s, fds);
        ctl_sweep(s);
    }
    ctl_close_all(s);
}

/* ---- loop ---- */

static int timeout_ms(const struct shim *s)
{
    int64_t at[] = { s->kill_at_ms, s->finish_at_ms, s->shelter_at_ms, ctl_deadline_ms(s) };
    int64_t first = 0;

    for (size_t i = 0; i < SW_ARRAY_LEN(at); i++)
        if (at[i] != 0 && (first == 0 || at[i] < first))
            first = at[i];
    if (first == 0)
        return -1;
    return (int)SW_MIN(SW_MAX(first - s->now_ms, 0), 3600 * 1000);
}

/* Leave the cgroup of swarmd's unit. This takes milliseconds, so it is delayed until the container
 * has started. */
void shim_leave_unit_cgroup(struct shim *s)
{
    struct cgroup group = s->cg;

    s->shelter_at_ms = 0;
    memcpy(group.parent, s->node_cgroup, sizeof(group.parent));
    (void)snprintf(group.id, sizeof(group.id), CGROUP_SHELTER);
    if (s->cg.version != 0)
        (void)cgroup_shelter(&group, 0);
}

/* The shim gets SIGTERM only from an init system that is shutting down. Stop the container as
 * swarmd would, and record for the next swarmd that it did not exit by itself. */
static void handle_signals(struct shim *s)
{
    struct signalfd_siginfo info;

    while (read(s->signal_fd, &info, sizeof(info)) > 0) {
        if (info.ssi_signo != SIGTERM || s->reaped)
            continue;
        (void)wire_interrupted_write(s->bundle);
        shim_stop(s, 0, -1);
    }
}

static void turn(struct shim *s, struct pollfd *fds)
{
    bool blocked = ctl_blocked(s);
    size_t n = 5;
    size_t execs;
    size_t conns;
    size_t ports;

    fds[0] = (struct pollfd){ .fd = s->signal_fd, .events = POLLIN };
    fds[1] = (struct pollfd){ .fd = s->sync, .events = POLLIN };
    for (int i = 0; i < 2; i++)
        fds[2 + i] = (struct pollfd){ .fd = blocked ? -1 : s->out[i].fd, .events = POLLIN };
    fds[4] = (struct pollfd){ .fd = shim_lease_fd(s), .events = POLLIN };
    conns = n;
    n += ctl_poll(s, fds + n);
    execs = n;
    n += exec_poll(s, fds + n);
    ports = n;
    n += proxy_poll(s, fds + n);
    if (poll(fds, n, timeout_ms(s)) < 0)
        return;
    s->now_ms = sw_mono_ms();

    if (fds[1].revents != 0 && s->sync >= 0)
        (void)sync_read(s);
    for (int i = 0; i < 2; i++)
        if (fds[2 + i].revents != 0 && s->out[i].fd >= 0)
            stdio_read(s, &s->out[i]);
    proxy_handle(s, fds + ports);
    exec_handle(s, fds + execs);
    ctl_handle(s, fds + conns);
    if (fds[0].revents != 0)
        handle_signals(s);
    shim_lease_check(s);
    reap(s);
    if (s->kill_at_ms != 0 && s->now_ms >= s->kill_at_ms)
        kill_now(s);
    if (s->shelter_at_ms != 0 && s->now_ms >= s->shelter_at_ms)
        shim_leave_unit_cgroup(s);
    ctl_timeout(s);
    ctl_sweep(s);
}

static void run(struct shim *s)
{
    struct pollfd *fds = NULL;
    size_t cap = 0;

    while (s->state != SHIM_DYING ||
           !((s->out[0].fd < 0 && s->out[1].fd < 0 && !proxy_is_running(s)) ||
             s->now_ms >= s->finish_at_ms)) {
        size_t need = 9 + ctl_conns(s) + exec_count(s) + proxy_count(s);

        if (need > cap || fds == NULL) {
            if (!sw_array_try_grow(fds, need, 0)) {
                (void)poll(NULL, 0, 100); /* a moment without memory: try again */
                continue;
            }
            cap = need;
        }
        turn(s, fds);
    }
    sw_free(fds);
}

/* ---- beginning ---- */

static void set_up_process(struct shim *s)
{
    sigset_t mask;

    (void)setsid();
    (void)umask(0077);
    if (chdir("/") < 0)
        _exit(PROCESS_EXIT_SETUP);
    (void)prctl(PR_SET_NAME, "swarm-shim", 0, 0, 0);
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0); /* nobody inside may look at us before execve(2) */
    (void)prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
    (void)close_range(MOUNTS_FILES_FD + 1, ~0u, 0);
    (void)fcntl(SHIM_CONTROL_FD, F_SETFD, FD_CLOEXEC);
    (void)fcntl(MOUNTS_FILES_FD, F_SETFD, FD_CLOEXEC); /* stays open for files_rewrite() */
    (void)signal(SIGPIPE, SIG_IGN);
    /* Block the termination signals: a shim that died from one would orphan its container. */
    (void)sigemptyset(&mask);
    (void)sigaddset(&mask, SIGCHLD);
    (void)sigaddset(&mask, SIGTERM);
    (void)sigaddset(&mask, SIGINT);
    (void)sigaddset(&mask, SIGHUP);
    (void)sigprocmask(SIG_BLOCK, &mask, NULL);
    (void)sigemptyset(&mask);
    (void)sigaddset(&mask, SIGCHLD);
    (void)sigaddset(&mask, SIGTERM);
    s->signal_fd = signalfd(-1, &mask, SFD_CLOEXEC | SFD_NONBLOCK);
}

static int open_log(struct shim *s, struct sw_err *err)
{
    const Swarm__V1__ShimSpec *spec = s->spec;
    const struct logfile_json_options json = { .bundle = spec->bundle,
                                               .attrs = spec->log_attrs,
                                               .bytes = spec->log_bytes,
                                               .files = spec->log_files };

    if (spec->log_none)
        return 0;
    return spec->log_json ? logfile_open_json(&s->log, s->bundle, &json, err)
                          : logfile_open(&s->log, s->bundle, spec->log_bytes, spec->log_files, err);
}

static int create(struct shim *s, struct sw_err *err)
{
    struct child_args args = { 0 };
    int pair[2];
    pid_t pid;
    int r;

    r = shim_spec_read(s->bundle, &s->spec, &s->arena, &s->arena_len, err);
    if (r != 0)
        return r;
    keep_from_spec(s);
    r = open_log(s, err);
    if (r == 0)
        r = ctl_listen(s, err);
    if (r == 0)
        r = group_make(s, err);
    if (r == 0)
        r = stdio_open(s, args.stdio, err);
    if (r < 0)
        return r;
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) < 0)
        return sw_err_errno(err, errno, "make a socket");
    args.sync = pair[1];
    pid = child_spawn(s, &args, err);
    (void)close(pair[1]);
    for (int i = 0; i < 3; i++)
        sw_close_ptr(&args.stdio[i]);
    if (pid < 0) {
        (void)close(pair[0]);
        return pid;
    }
    (void)fcntl(pair[0], F_SETFL, O_NONBLOCK);
    s->sync = pair[0];
    s->pid = pid;
    return 0;
}

/* No table of common/conf: there are no options to set, and every page counts here. */
static const char usage[] =
    "Usage: swarm-shim BUNDLE\n\n"
    "The parent process of one container, whose folder is BUNDLE. Started by swarmd.\n\n"
    "Options:\n"
    "  -h, --help                  Print this help and exit\n"
    "      --version               Print the version and exit\n";

int main(int argc, char **argv)
{
    static struct shim s = { .state = SHIM_CREATING,
                             .sync = -1,
                             .listen_fd = -1,
                             .tty_fd = -1,
                             .tty_slave = -1,
                             .stdin_fd = -1,
                             .log.fd = -1 };
    struct sw_err err;

    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        (void)printf("swarm-shim %s\n", sw_version);
        return 0;
    }
    if (argc == 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)) {
        (void)fputs(usage, stdout);
        return 0;
    }
    sw_user_ns_detect();
    if (argc != 2 || argv[1][0] == '-') {
        (void)fputs("swarm-shim: wants a folder, and nothing else\n"
                    "See 'swarm-shim --help'.\n",
                    stderr);
        return 2;
    }
    child_name_init(argc, argv);
    if (strcmp(argv[0], INIT_NAME) == 0)
        init_main(argv[1]);
    set_up_process(&s);
    s.out[0].fd = s.out[1].fd = -1;
    sw_list_init(&s.conns);
    sw_list_init(&s.execs);
    s.now_ms = sw_mono_ms();
    s.shelter_at_ms = s.now_ms + SHIM_SHELTER_MS;
    (void)ctl_adopt(&s, SHIM_CONTROL_FD);
    s.bundle = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (s.bundle < 0 || create(&s, &err) < 0) {
        if (s.bundle < 0)
            (void)sw_err_errno(&err, errno, "open bundle '%s'", argv[1]);
        shim_fail(&s, err.code, PROCESS_EXIT_SETUP, err.msg);
        shim_go(&s, SHIM_DYING);
    }
    if (s.arena != NULL)
        (void)munmap(s.arena, s.arena_len);
    s.spec = NULL;
    (void)malloc_trim(0);
    run(&s);
    finish(&s);
    return 0;
}
