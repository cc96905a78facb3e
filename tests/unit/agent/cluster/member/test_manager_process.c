/* SPDX-License-Identifier: Apache-2.0
 * Tests for the supervision of swarm-manager, with a mock on its control socket. */
#include <errno.h>
#include <linux/sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "agent/cluster/member/files.h"
#include "agent/cluster/member/manager_process.h"
#include "proto/pb.h"
#include "tests/unit/common/rpc/world.h"

#define NOBODY    65534
#define PEERPIDFD 77

static unsigned asked;
static unsigned stopped;
static bool old_kernel;
static char dir[64];

int getsockopt(int fd, int level, int name, void *value, socklen_t *len)
{
    if (!old_kernel || level != SOL_SOCKET || name != PEERPIDFD)
        return (int)syscall(SYS_getsockopt, fd, level, name, value, len);
    errno = ENOPROTOOPT;
    return -1;
}

static void never(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    (void)s;
    (void)bytes;
    (void)len;
    (void)arg;
    asked++;
}

static void nothing(void *arg)
{
    (void)arg;
}

static void on_stopped(void *arg)
{
    (void)arg;
    stopped++;
}

static void start_mock_manager(struct fixture *f)
{
    static const struct sw_rpc_method method = { .method = SWARM__V1__METHOD__METHOD_LOCAL_STATUS,
                                                 .name = "test.status",
                                                 .allow = SW_RPC_LOCAL,
                                                 .on_call = never };
    struct sw_rpc_listen l = { .methods = &method, .n_methods = 1 };
    char path[96];
    char address[128];

    asked = stopped = 0;
    assert_non_null(mkdtemp(strcpy(dir, "/tmp/swarm-manager-process-XXXXXX")));
    (void)snprintf(path, sizeof(path), "%s/manager", dir);
    assert_int_equal(mkdir(path, 0700), 0);
    (void)snprintf(address, sizeof(address), "unix:%s/manager-control.sock", path);
    l.address = address;
    f->server = world_listen(&f->w, &l, &f->at_server, NULL);
}

static struct manager_process *connect_to_mock(struct fixture *f)
{
    struct manager_process_options o = { .loop = &f->w.loop,
                                         .state_dir = dir,
                                         .run_dir = dir,
                                         .libexec_dir = dir,
                                         .on_erase = nothing };
    struct manager_process *p;

    assert_int_equal(manager_process_new(&p, &o, &f->w.err), 0);
    manager_process_start(p, pb_new(&swarm__v1__manager_setup__descriptor), NULL);
    run_until(&f->w, &asked, 1);
    return p;
}

static void finish(struct fixture *f, struct manager_process *p)
{
    manager_process_stop(p);
    run_for(&f->w, 20);
    manager_process_free(p);
    assert_int_equal(member_remove_tree(dir), 0);
}

/* swarmd stops before the manager has answered the status request. */
static void stop_with_a_pending_status_call_is_clean(void **state)
{
    start_mock_manager(*state);
    finish(*state, connect_to_mock(*state));
}

_Noreturn static void idle(void)
{
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0);
    for (;;)
        (void)pause();
}

/* SO_PEERCRED reports the process that last called listen(2), even if another process accepts. */
static pid_t listen_as_nobody(void)
{
    pid_t pid = fork();
    int status;

    if (pid == 0) {
        if (setresuid(NOBODY, NOBODY, NOBODY) < 0)
            _exit(1);
        for (int fd = 3; fd < 64; fd++)
            (void)listen(fd, 8);
        (void)raise(SIGSTOP);
        idle();
    }
    assert_int_equal(waitpid(pid, &status, WUNTRACED), pid);
    assert_true(WIFSTOPPED(status));
    assert_int_equal(kill(pid, SIGCONT), 0);
    return pid;
}

/* Return: SIGTERM, unless another signal has already killed the child. */
static int end_child(pid_t pid)
{
    int status;

    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WTERMSIG(status);
}

static void reuse_pid(pid_t pid)
{
    struct clone_args args = { .exit_signal = SIGCHLD,
                               .set_tid = (uintptr_t)&pid,
                               .set_tid_size = 1 };
    long made;

    (void)end_child(pid);
    made = syscall(SYS_clone3, &args, sizeof(args));
    if (made == 0)
        idle();
    assert_int_equal(made, pid);
}

/* Return: the signal that killed the process with the manager's pid. */
static int end_manager(struct fixture *f, bool pid_reused)
{
    struct manager_process *p;
    pid_t pid;

    if (geteuid() != 0)
        skip(); /* only root can change the user and choose a pid */
    start_mock_manager(f);
    pid = listen_as_nobody();
    if (pid_reused)
        reuse_pid(pid);
    p = connect_to_mock(f);
    manager_process_end(p, on_stopped);
    run_until(&f->w, &stopped, 1);
    finish(f, p);
    sw_rpc_server_free(f->server);
    f->server = NULL;
    return end_child(pid);
}

static void manager_that_is_not_a_child_is_killed_and_awaited(void **state)
{
    for (int i = 0; i < 2; i++) {
        old_kernel = i == 1;
        assert_int_equal(end_manager(*state, false), SIGKILL);
    }
}

static void process_that_reuses_the_pid_is_not_signalled(void **state)
{
    for (int i = 0; i < 2; i++) {
        old_kernel = i == 1;
        assert_int_equal(end_manager(*state, true), SIGTERM);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(stop_with_a_pending_status_call_is_clean),
        T(manager_that_is_not_a_child_is_killed_and_awaited),
        T(process_that_reuses_the_pid_is_not_signalled),
    };

    return cmocka_run_group_tests_name("manager_process", tests, NULL, NULL);
}
