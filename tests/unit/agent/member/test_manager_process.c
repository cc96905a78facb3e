/* SPDX-License-Identifier: Apache-2.0
 * Looking after a manager process, for which a socket of ours stands in. */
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

#include "agent/member/files.h"
#include "agent/member/manager_process.h"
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

static void stand_in(struct fixture *f)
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

static struct manager_process *find_it(struct fixture *f)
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

/* swarmd is stopped while the manager has yet to say how it is. */
static void one_that_owes_an_answer_is_left_alone(void **state)
{
    stand_in(*state);
    finish(*state, find_it(*state));
}

_Noreturn static void idle(void)
{
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0);
    for (;;)
        (void)pause();
}

/* The kernel names who called listen(2) last, also where another process answers. */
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

/* Return: SIGTERM, unless something else has ended it before. */
static int end_child(pid_t pid)
{
    int status;

    assert_int_equal(kill(pid, SIGTERM), 0);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WTERMSIG(status);
}

static void give_number_away(pid_t pid)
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

/* Return: the signal that has ended whoever has the manager's number. */
static int end_manager(struct fixture *f, bool number_reused)
{
    struct manager_process *p;
    pid_t pid;

    if (geteuid() != 0)
        skip(); /* only root changes users and chooses numbers */
    stand_in(f);
    pid = listen_as_nobody();
    if (number_reused)
        give_number_away(pid);
    p = find_it(f);
    manager_process_end(p, on_stopped);
    run_until(&f->w, &stopped, 1);
    finish(f, p);
    sw_rpc_server_free(f->server);
    f->server = NULL;
    return end_child(pid);
}

static void one_that_is_no_child_is_ended_and_waited_for(void **state)
{
    for (int i = 0; i < 2; i++) {
        old_kernel = i == 1;
        assert_int_equal(end_manager(*state, false), SIGKILL);
    }
}

static void whoever_has_its_number_now_gets_no_signal(void **state)
{
    for (int i = 0; i < 2; i++) {
        old_kernel = i == 1;
        assert_int_equal(end_manager(*state, true), SIGTERM);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(one_that_owes_an_answer_is_left_alone),
        T(one_that_is_no_child_is_ended_and_waited_for),
        T(whoever_has_its_number_now_gets_no_signal),
    };

    return cmocka_run_group_tests_name("manager_process", tests, NULL, NULL);
}
