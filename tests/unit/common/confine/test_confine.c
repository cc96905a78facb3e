/* SPDX-License-Identifier: Apache-2.0
 * Confinement cannot be undone, so each case runs in a child, which exits with the number of the
 * line whose check failed, or 0. */
#include "common/confine/confine.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/capability.h>
#include <netdb.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <uv.h>

#define CHECK(condition) ((condition) ? (void)0 : _exit(__LINE__))

static struct sw_err err;

static int in_child(void (*body)(void))
{
    pid_t pid = fork();
    int status;

    assert_true(pid >= 0);
    if (pid == 0) {
        body();
        _exit(0);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    return WIFSIGNALED(status) ? -WTERMSIG(status) : WEXITSTATUS(status);
}

static int load(const struct sw_calls *table, int otherwise)
{
    return sw_confine_calls((const struct sw_calls *[]){ table, NULL }, otherwise, &err);
}

static void check_arguments(void)
{
    static const struct sw_calls calls[] = {
        { .names = "getppid fcntl64" },
        { .names = "socket", .when = { SW_ARG_IS(0, AF_UNIX), { 1, 0xf, SOCK_DGRAM } } },
        { .names = "dup", .fail_with = ENOSYS },
        { 0 },
    };

    CHECK(load(calls, EPERM) == 0);
    CHECK(syscall(SYS_getppid) > 0);
    CHECK(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0) >= 0);
    CHECK(socket(AF_UNIX, SOCK_STREAM, 0) < 0 && errno == EPERM);
    CHECK(socket(AF_INET, SOCK_DGRAM, 0) < 0 && errno == EPERM);
    CHECK(dup(2) < 0 && errno == ENOSYS);
    CHECK(fcntl(2, F_GETFD) >= 0);
    CHECK(fcntl(2, F_SETOWN, getpid()) < 0 && errno == EPERM);
}

static void only_listed_calls_with_matching_arguments_are_allowed(void **state)
{
    (void)state;
    assert_int_equal(in_child(check_arguments), 0);
}

static void call_unlisted(void)
{
    CHECK(prctl(PR_SET_DUMPABLE, 0) == 0); /* no core file */
    CHECK(load((const struct sw_calls[]){ { 0 } }, SW_CONFINE_KILL) == 0);
    (void)syscall(SYS_getppid);
}

static void unlisted_call_can_kill_the_process(void **state)
{
    (void)state;
    assert_int_equal(in_child(call_unlisted), -SIGSYS);
}

static void unknown_name_is_an_error(void **state)
{
    (void)state;
    assert_int_equal(load((const struct sw_calls[]){ { .names = "dup raed" }, { 0 } }, EPERM),
                     -EINVAL);
    assert_non_null(strstr(err.msg, "raed"));
}

static void check_network_client(void)
{
    struct addrinfo *found;

    CHECK(load(sw_calls_network_client, EPERM) == 0);
    CHECK(getaddrinfo("localhost", "514", NULL, &found) == 0);
    CHECK(open("/dev/null", O_RDONLY) >= 0);
    CHECK(open("/dev/null", O_WRONLY) < 0 && errno == EPERM);
    CHECK(mmap(NULL, 1, PROT_WRITE | PROT_EXEC, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) == MAP_FAILED);
    CHECK(fork() < 0);
    CHECK(execl("/bin/false", "false", NULL) < 0 && errno == EPERM);
}

static void network_client_resolves_names_but_cannot_write_files_or_run_programs(void **state)
{
    (void)state;
    assert_int_equal(in_child(check_network_client), 0);
}

static void on_timer(uv_timer_t *timer)
{
    uv_stop(timer->loop);
}

static void check_event_loop(void)
{
    static const struct sw_calls calls[] = { { .names = "epoll_ctl epoll_wait epoll_pwait" },
                                             { 0 } };
    uv_timer_t timer;
    uv_loop_t loop;

    CHECK(sw_confine_no_io_uring(&err) == 0);
    CHECK(syscall(SYS_io_uring_setup, 1, NULL) < 0 && errno == ENOSYS);
    CHECK(uv_loop_init(&loop) == 0 && uv_timer_init(&loop, &timer) == 0);
    CHECK(load(calls, SW_CONFINE_KILL) == 0);
    CHECK(uv_timer_start(&timer, on_timer, 10, 0) == 0);
    CHECK(uv_run(&loop, UV_RUN_DEFAULT) == 0);
}

static void event_loop_created_before_the_filter_runs_without_io_uring(void **state)
{
    (void)state;
    assert_int_equal(in_child(check_event_loop), 0);
}

static void check_privileges(void)
{
    const struct sw_privileges p = { .change_user = true,
                                     .uid = SW_NOBODY,
                                     .gid = SW_NOBODY,
                                     .keep_caps = 1u << CAP_DAC_READ_SEARCH,
                                     .no_ptrace = true,
                                     .parent = getppid() };
    struct __user_cap_header_struct head = { .version = _LINUX_CAPABILITY_VERSION_3 };
    struct __user_cap_data_struct caps[2];
    int signo = 0;

    CHECK(sw_confine_privileges(&p, &err) == 0);
    CHECK(getuid() == SW_NOBODY && getgid() == SW_NOBODY && getgroups(0, NULL) == 0);
    CHECK(syscall(SYS_capget, &head, caps) == 0);
    CHECK(caps[0].effective == p.keep_caps && caps[0].permitted == p.keep_caps);
    CHECK(caps[1].permitted == 0 && prctl(PR_CAPBSET_READ, CAP_SYS_ADMIN) == 0);
    CHECK(prctl(PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0) == 1 && prctl(PR_GET_DUMPABLE) == 0);
    CHECK(prctl(PR_GET_PDEATHSIG, &signo) == 0 && signo == SIGKILL);
    CHECK(setuid(0) < 0);
}

static void process_keeps_only_the_named_capabilities(void **state)
{
    (void)state;
    if (geteuid() != 0)
        skip(); /* needs root */
    assert_int_equal(in_child(check_privileges), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_listed_calls_with_matching_arguments_are_allowed),
        cmocka_unit_test(unlisted_call_can_kill_the_process),
        cmocka_unit_test(unknown_name_is_an_error),
        cmocka_unit_test(network_client_resolves_names_but_cannot_write_files_or_run_programs),
        cmocka_unit_test(event_loop_created_before_the_filter_runs_without_io_uring),
        cmocka_unit_test(process_keeps_only_the_named_capabilities),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
