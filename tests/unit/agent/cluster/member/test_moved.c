/* SPDX-License-Identifier: Apache-2.0
 * When a running node moves to another address. The interface and the rest of the member are stubs. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/cluster/member/address.h"
#include "agent/cluster/member/interfaces.h"
#include "agent/cluster/member/member_priv.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"

#define OLD        "192.0.2.1"
#define NEW        "192.0.2.2"
#define FLOATING   "192.0.2.100"
#define LINK_LOCAL "169.254.7.7"

static struct fixture {
    uv_loop_t loop;
    struct member m;
    struct interface_addrs eth0;
    unsigned saves, configures, sessions;
    bool failing;
} f;

void interfaces_addrs(const char *name, uint8_t len, struct interface_addrs *out)
{
    (void)name, (void)len;
    *out = f.eth0;
}

void interfaces_replacements(const char *name, uint8_t len, struct interface_addrs *out)
{
    interfaces_addrs(name, len, out);
}

bool interfaces_is_own_bridge(const char *link)
{
    (void)link;
    return false;
}

bool interfaces_find(struct sw_ip ip, char name[IF_NAMESIZE])
{
    (void)snprintf(name, IF_NAMESIZE, "eth0");
    for (unsigned i = 0; i < f.eth0.n; i++)
        if (sw_ip_equal(f.eth0.ips[i], ip))
            return true;
    return false;
}

int member_files_save(const struct member_files *files, const struct sw_identity *id,
                      const Swarm__V1__NodeFile *node, struct sw_err *err)
{
    (void)files, (void)id, (void)node;
    f.saves++;
    return f.failing ? sw_err_set(err, -ENOSPC, "save") : 0;
}

int member_active_configure_net(struct member *m, struct sw_err *err)
{
    (void)m;
    f.configures++;
    return f.failing ? sw_err_set(err, -ENOMEM, "configure") : 0;
}

void manager_process_check_address(struct manager_process *p)
{
    (void)p;
}

void worker_on_session_lost(struct worker *w)
{
    (void)w;
}

void session_again(struct session *s)
{
    (void)s;
    f.sessions++;
}

/* Either address may be NULL. */
static void has_for(const char *a, const char *b, unsigned seconds)
{
    f.eth0.n = sw_ip_parse(a, &f.eth0.ips[0]);
    f.eth0.n += sw_ip_parse(b, &f.eth0.ips[f.eth0.n]);
    test_clock_pass(seconds * 1000);
}

/* The first check is still due, so the next change needs no notification from the kernel. */
static int setup(void **state)
{
    struct sw_err err;

    (void)state;
    test_clock_reset();
    memset(&f, 0, sizeof(f));
    assert_int_equal(uv_loop_init(&f.loop), 0);
    f.m.o.loop = &f.loop;
    f.m.state = MEMBER_IN;
    f.m.node = pb_new(&swarm__v1__node_file__descriptor);
    f.m.node->own_addr = true;
    assert_int_equal(pb_set_string(&f.m.node->advertise_addr, OLD ":2377"), 0);
    assert_int_equal(pb_set_string(&f.m.node->interface, "eth0"), 0);
    has_for(OLD, FLOATING, 0);
    return moved_watch(&f.m, &err);
}

static int teardown(void **state)
{
    (void)state;
    moved_unwatch(&f.m);
    pb_free(f.m.node);
    (void)uv_run(&f.loop, UV_RUN_NOWAIT);
    return uv_loop_close(&f.loop);
}

static void outage_does_not_move_the_node_to_a_floating_address(void **state)
{
    (void)state;
    has_for(NULL, NULL, 5);
    has_for(FLOATING, LINK_LOCAL, 590);
    has_for(OLD, FLOATING, 1000);
    assert_string_equal(f.m.node->advertise_addr, OLD ":2377");
    assert_int_equal(f.sessions, 0);
}

static void new_address_is_taken_after_ten_seconds(void **state)
{
    (void)state;
    has_for(FLOATING, NULL, 60);
    has_for(FLOATING, NEW, 10);
    assert_string_equal(f.m.node->advertise_addr, OLD ":2377");
    has_for(FLOATING, NEW, 1);
    assert_string_equal(f.m.node->advertise_addr, NEW ":2377");
}

static void secondary_address_is_taken_after_ten_minutes(void **state)
{
    (void)state;
    has_for(FLOATING, NULL, 600);
    assert_string_equal(f.m.node->advertise_addr, OLD ":2377");
    has_for(FLOATING, NULL, 1);
    assert_string_equal(f.m.node->advertise_addr, FLOATING ":2377");
}

static void floating_address_is_not_taken_at_the_next_start(void **state)
{
    struct sw_err err;

    (void)state;
    has_for(OLD, FLOATING, 1);
    assert_int_equal(f.saves, 1);
    moved_unwatch(&f.m);
    has_for(FLOATING, NULL, 0);
    assert_int_equal(address_update(f.m.node, NULL, &err), 0);
    assert_int_equal(moved_watch(&f.m, &err), 0);
    has_for(FLOATING, NULL, 590);
    assert_string_equal(f.m.node->advertise_addr, OLD ":2377");
}

static void link_local_and_ambiguous_addresses_are_never_taken(void **state)
{
    (void)state;
    has_for(LINK_LOCAL, NULL, 1000);
    has_for(NEW, "192.0.2.3", 1000);
    assert_string_equal(f.m.node->advertise_addr, OLD ":2377");
}

static void failed_steps_of_a_move_are_retried_until_they_succeed(void **state)
{
    (void)state;
    f.failing = true;
    has_for(NEW, NULL, 13);
    assert_int_equal(f.configures, 3);
    f.failing = false;
    has_for(NEW, NULL, 60);
    assert_int_equal(f.configures, 4);
    assert_int_equal(f.saves, 4);
    assert_int_equal(f.sessions, 1);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(outage_does_not_move_the_node_to_a_floating_address),
        TEST(new_address_is_taken_after_ten_seconds),
        TEST(secondary_address_is_taken_after_ten_minutes),
        TEST(floating_address_is_not_taken_at_the_next_start),
        TEST(link_local_and_ambiguous_addresses_are_never_taken),
        TEST(failed_steps_of_a_move_are_retried_until_they_succeed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
