/* SPDX-License-Identifier: Apache-2.0
 * A server's limits per address and for unknown addresses together. All traffic is on loopback. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "common/rpc/server_turns.h"
#include "tests/unit/common/rpc/world.h"

/* Connects from 127.0.0.@host and sends nothing. */
static int silent(struct fixture *f, uint32_t host)
{
    struct sockaddr_in sa = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(0x7f000000u | host) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&sa, sizeof(sa)), 0);
    assert_int_equal(uv_ip4_addr("127.0.0.1", sw_rpc_server_port(f->server), &sa), 0);
    assert_int_equal(connect(fd, (struct sockaddr *)&sa, sizeof(sa)), 0);
    return fd;
}

/* Lets a member connect after @fds. Return: how many of @fds the server had kept open by then. */
static size_t kept(struct fixture *f, const int *fds, size_t n)
{
    size_t count = 0;
    char c;

    sw_rpc_conn_close(dial_up(f, &(struct sw_rpc_dial){ 0 }));
    for (size_t i = 0; i < n; i++) {
        count += recv(fds[i], &c, 1, MSG_DONTWAIT) != 0;
        (void)close(fds[i]);
    }
    return count;
}

static void connections_are_rate_limited_per_address(void **state)
{
    const struct sw_rpc_limits limits = { .per_second = 1, .handshake_ms = 60000 };
    struct fixture *f = *state;
    int fds[40];

    f->server = world_listen(&f->w, &(struct sw_rpc_listen){ .limits = &limits }, NULL, f->address);
    for (size_t i = 0; i < 40; i++)
        fds[i] = silent(f, 2);
    assert_in_range(kept(f, fds, 40), 3, 13); /* one more for each second that the test takes */
}

static void the_connections_of_members_are_not_counted(void **state)
{
    const struct sw_rpc_limits limits = { .per_second = 1 };
    struct fixture *f = *state;

    f->server = world_listen(&f->w, &(struct sw_rpc_listen){ .limits = &limits }, NULL, f->address);
    for (int i = 0; i < 20; i++)
        sw_rpc_conn_close(dial_up(f, &(struct sw_rpc_dial){ 0 }));
    assert_int_equal(f->at_dialer.ups, 20);
}

static bool knows(const char *host, void *arg)
{
    (void)arg;
    return strcmp(host, "127.0.0.1") == 0;
}

static void handshake_slots_are_reserved_for_members(void **state)
{
    const struct sw_rpc_limits limits = { .half_open = 8, .handshake_ms = 60000 };
    struct fixture *f = *state;
    int fds[100];

    f->server = world_listen(&f->w, &(struct sw_rpc_listen){ .limits = &limits, .knows = knows },
                             NULL, f->address);
    for (uint32_t i = 0; i < 100; i++)
        fds[i] = silent(f, 2 + i);
    assert_int_equal(kept(f, fds, 100), 6);
}

static void preferred_address_does_not_wait_for_a_handshake_slot(void **state)
{
    const struct sw_rpc_limits limits = { .half_open = 2, .handshake_ms = 60000 };
    struct fixture *f = *state;
    int fds[200]; /* getting rid of them, two at a time, takes longer than dial_up() waits */

    f->server = world_listen(&f->w, &(struct sw_rpc_listen){ .limits = &limits }, NULL, f->address);
    sw_rpc_server_prefer(f->server, knows);
    for (uint32_t i = 0; i < 200; i++)
        fds[i] = silent(f, 2 + i);
    assert_in_range(kept(f, fds, 200), 100, 200);
}

static bool prefers_none(const char *host, void *arg)
{
    (void)host;
    (void)arg;
    return false;
}

static void queued_connections_all_get_a_handshake_slot(void **state)
{
    const struct sw_rpc_limits limits = { .half_open = 2, .per_second = 1000 };
    struct sw_rpc_conn *conns[40];
    struct fixture *f = *state;

    f->server = world_listen(&f->w, &(struct sw_rpc_listen){ .limits = &limits }, NULL, f->address);
    sw_rpc_server_prefer(f->server, prefers_none);
    for (size_t i = 0; i < 40; i++)
        conns[i] = world_dial(&f->w, &(struct sw_rpc_dial){ 0 }, &f->at_dialer, f->address);
    run_until(&f->w, &f->at_dialer.ups, 40);
    for (size_t i = 0; i < 40; i++)
        sw_rpc_conn_close(conns[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(connections_are_rate_limited_per_address),
        T(the_connections_of_members_are_not_counted),
        T(handshake_slots_are_reserved_for_members),
        T(preferred_address_does_not_wait_for_a_handshake_slot),
        T(queued_connections_all_get_a_handshake_slot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
