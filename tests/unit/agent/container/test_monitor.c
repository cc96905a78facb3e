/* SPDX-License-Identifier: Apache-2.0
 * The checks of a container's ports, with the test's own network namespace in place of the container's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>
#include <uv.h>

#include "agent/container/ctr_priv.h"
#include "agent/container/monitor/ask.h"
#include "agent/container/monitor/listening.h"
#include "agent/net/netlink/ns.h"
#include "agent/net/netlink/sock_diag.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/time.h"

static uv_loop_t loop;
static struct ctr_table table;
static struct ctr ctr;
static struct sock_diag_conn connection;

typeof(ns_foreign) __wrap_ns_foreign;
typeof(ns_enter) __wrap_ns_enter;
typeof(ns_leave) __wrap_ns_leave;
typeof(net_result_of) __wrap_net_result_of;
typeof(ctr_has_no_interfaces) __wrap_ctr_has_no_interfaces;
typeof(sock_diag_listeners) __wrap_sock_diag_listeners;
typeof(sock_diag_visit) __wrap_sock_diag_visit;

int __wrap_ns_foreign(int, struct sw_err *)
{
    return 0;
}

int __wrap_ns_enter(int, struct sw_err *)
{
    return 0;
}

void __wrap_ns_leave(int)
{
}

const struct net_result *__wrap_net_result_of(const struct net *, const char *)
{
    static const struct net_result loopback = { .ifaces = { { .addr = INADDR_LOOPBACK } },
                                                .n_ifaces = 1 };

    return &loopback;
}

bool __wrap_ctr_has_no_interfaces(const struct ctr *)
{
    return false;
}

int __wrap_sock_diag_listeners(uint8_t, uint16_t, uint16_t,
                               void (*visit)(void *arg, const struct sock_diag_listener *l),
                               void *arg, struct sw_err *)
{
    visit(arg, &(struct sock_diag_listener){ .addr.len = 4, .port = 80 });
    return 0;
}

int __wrap_sock_diag_visit(int, int, bool (*visit)(void *arg, const struct sock_diag_conn *c),
                           void *arg, struct sw_err *)
{
    (void)visit(arg, &connection);
    return 0;
}

static int setup(void **)
{
    table.o.loop = &loop;
    ctr.table = &table;
    ctr.pid = getpid();
    return uv_loop_init(&loop);
}

static int teardown(void **)
{
    return uv_loop_close(&loop);
}

static void on_status(void *arg, uint32_t status)
{
    *(uint32_t *)arg = status;
}

static void tls_program_gets_the_host_but_no_token_in_its_arguments(void **)
{
    static const char script[] =
        "#!/bin/sh\n"
        "[ \"$*\" = '--request-env SWARM_CHECK_REQUEST --server-name a.test' ] || exit 1\n"
        "case $SWARM_CHECK_REQUEST in *'Authorization: token'*) printf 'HTTP/1.1 204 "
        "OK\\r\\n\\r\\n' ;; esac\n";
    char program[] = "./swarm-tls-XXXXXX";
    const int file = mkstemp(program);
    SW_CLEANUP(sw_close_ptr) int server = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct sockaddr_in at = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    socklen_t len = sizeof(at);
    struct ctr_question q = { .request = "GET / HTTP/1.1\r\nAuthorization: token\r\n",
                              .tls_program = program,
                              .server_name = "a.test" };
    uint32_t status = 0;

    assert_int_equal(sw_write_all(file, script, strlen(script)), 0);
    assert_int_equal(fchmod(file, 0700), 0);
    assert_int_equal(close(file), 0);
    assert_int_equal(bind(server, (struct sockaddr *)&at, len), 0);
    assert_int_equal(listen(server, 1), 0);
    assert_int_equal(getsockname(server, (struct sockaddr *)&at, &len), 0);
    q.port = ntohs(at.sin_port);
    assert_non_null(ctr_ask(&ctr, &q, on_status, &status));
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(unlink(program), 0);
    assert_int_equal(status, 204);
}

static void on_found(void *arg, const struct ctr_listening *found)
{
    *(bool *)arg = found->is_busy;
}

/* Return: true if a request from just before the stop delays the signal after @waited_ms. */
static bool is_awaited(uint32_t waited_ms, bool peer_closed)
{
    bool is_busy = false;

    connection = (struct sock_diag_conn){ .local = { .len = 4, .b = { 10, 0, 0, 2 } },
                                          .peer = { .len = 4, .b = { 10, 0, 0, 3 } },
                                          .local_port = 80,
                                          .peer_closed = peer_closed,
                                          .owes_reply = true,
                                          .received_ms = waited_ms + 100,
                                          .sent_ms = UINT32_MAX,
                                          .idle_ms = waited_ms + 100 };
    ctr.grace_ms = 60000;
    ctr.delayed_ns = sw_mono_ns() - waited_ms * SW_NS_PER_MS;
    assert_non_null(ctr_listening_query(&ctr, true, on_found, &is_busy));
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    return is_busy;
}

static void abandoned_request_does_not_get_the_grace_period(void **)
{
    assert_true(is_awaited(6000, false));
    assert_true(is_awaited(100, true));
    assert_false(is_awaited(6000, true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tls_program_gets_the_host_but_no_token_in_its_arguments),
        cmocka_unit_test(abandoned_request_does_not_get_the_grace_period),
    };

    return cmocka_run_group_tests(tests, setup, teardown);
}
