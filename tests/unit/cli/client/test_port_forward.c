/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "cli/client/port_forward.h"

int __real_setsockopt(int fd, int level, int name, const void *value, socklen_t len);
int __wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t len);

/* As on macOS, SO_REUSEADDR lets bind(2) succeed for a port that has a listener. */
int __wrap_setsockopt(int fd, int level, int name, const void *value, socklen_t len)
{
    return __real_setsockopt(fd, level, name == SO_REUSEADDR ? SO_REUSEPORT : name, value, len);
}

static void port_is_refused_while_it_has_a_listener(void **state)
{
    struct sw_err err;
    uint16_t port = 0;
    int fd = port_forward_listen(&port, &err);

    (void)state;
    assert_true(fd >= 0);
    assert_int_equal(port_forward_listen(&port, &err), -EADDRINUSE);
    (void)close(fd);
    fd = port_forward_listen(&port, &err);
    assert_true(fd >= 0);
    (void)close(fd);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(port_is_refused_while_it_has_a_listener),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
