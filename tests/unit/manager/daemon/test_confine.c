/* SPDX-License-Identifier: Apache-2.0
 * The whole program runs under the manager's filter. */
#include "manager/daemon/confine.h"

#include <errno.h>
#include <linux/netlink.h>
#include <netdb.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#define REFUSED(call) assert_true((call) < 0 && errno == ENOSYS)

static int confine(void **state)
{
    struct sw_err err;

    (void)state;
    return manager_confine(&err);
}

static void nothing_is_started_and_nobody_signalled(void **state)
{
    const pid_t child = fork();

    (void)state;
    if (child == 0)
        _exit(0);
    REFUSED(child);
    REFUSED(execl("/bin/false", "false", NULL));
    REFUSED(kill(getpid(), 0));
    REFUSED(unshare(CLONE_NEWUTS));
    REFUSED(socket(AF_PACKET, SOCK_RAW, 0));
    REFUSED(socket(AF_NETLINK, SOCK_RAW, NETLINK_NETFILTER));
}

static void *look_up(void *name)
{
    struct addrinfo *found = NULL;

    return getaddrinfo(name, "2377", NULL, &found) == 0 ? found : NULL;
}

static void a_thread_looks_up_a_name(void **state)
{
    char name[] = "localhost";
    void *found = NULL;
    pthread_t thread;

    (void)state;
    assert_int_equal(pthread_create(&thread, NULL, look_up, name), 0);
    assert_int_equal(pthread_join(thread, &found), 0);
    assert_non_null(found);
    freeaddrinfo(found);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_started_and_nobody_signalled),
        cmocka_unit_test(a_thread_looks_up_a_name),
    };

    return cmocka_run_group_tests(tests, confine, NULL);
}
