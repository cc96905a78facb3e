/* SPDX-License-Identifier: Apache-2.0 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/api/tls/relay.h"

static struct relay r;

/* poll(2) reports a hangup continuously, whichever events are requested. */
static void closed_daemon_socket_is_not_polled_while_the_client_reads(void **state)
{
    (void)state;
    memset(&r, 0, sizeof(r));
    assert_int_equal(relay_daemon_events(&r), UV_READABLE);
    r.down.len = 1;
    assert_int_equal(relay_daemon_events(&r), 0);
    r.down.len = 0;
    r.down.ended = true;
    assert_int_equal(relay_daemon_events(&r), 0);
    assert_int_equal(relay_client_events(&r), UV_READABLE | UV_WRITABLE);
    r.down.end_sent = true;
    assert_int_equal(relay_daemon_events(&r), UV_PRIORITIZED);
    r.up.len = 1;
    assert_int_equal(relay_daemon_events(&r), UV_PRIORITIZED | UV_WRITABLE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(closed_daemon_socket_is_not_polled_while_the_client_reads),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
