/* SPDX-License-Identifier: Apache-2.0
 * test_local.c - local networks are created and removed atomically and survive a restart. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "agent/net/local.h"
#include "agent/net/netlink/ns.h"
#include "common/log/log.h"
#include "proto/pb.h"
#include "tests/unit/agent/net/lab.h"

static struct {
    struct lab lab;
    uv_loop_t loop;
    struct net *net;
    struct sw_err err;
    bool done;
    char made[80];            /* ID of the last network created */
    char why[SW_ERR_MSG_MAX]; /* the last error message; "": success */
} f;

static void until_done(void)
{
    while (!f.done)
        (void)uv_run(&f.loop, UV_RUN_ONCE);
    f.done = false;
}

static void on_done(void *arg)
{
    (void)arg;
    f.done = true;
}

static void on_each(void *arg, const char *id, const struct net_result *r, const struct sw_err *err)
{
    (void)arg;
    (void)id;
    (void)r;
    (void)err;
}

static void begin(void)
{
    const struct net_options o = { .state_dir = f.lab.nodes[0].dir, .run_dir = f.lab.nodes[0].dir };
    const struct net_callbacks nobody = { 0 };

    if (net_new(&f.net, &f.loop, &o, &nobody, &f.err) < 0 ||
        net_readopt(f.net, NULL, 0, on_each, on_done, NULL, &f.err) < 0)
        fail_msg("%s", f.err.msg);
    until_done();
}

static void end(void)
{
    net_free(f.net, on_done, NULL);
    until_done();
}

static void on_purged(void *arg, const struct sw_err *err)
{
    (void)arg;
    assert_int_equal(err->code, 0);
    f.done = true;
}

/* All tests share one node, because worker threads stay in the namespace they started in. */
static int setup(void **state)
{
    (void)state;
    lab_start(&f.lab, false);
    assert_int_equal(ns_enter(f.lab.nodes[0].ns, &f.err), 0);
    assert_int_equal(uv_loop_init(&f.loop), 0);
    begin();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    net_purge(f.net, on_purged, NULL);
    until_done();
    end();
    assert_int_equal(uv_loop_close(&f.loop), 0);
    ns_leave(f.lab.home);
    lab_stop(&f.lab);
    return 0;
}

static void on_made(void *arg, const Swarm__V1__NetworkTable *t, const struct sw_err *err)
{
    (void)arg;
    (void)snprintf(f.made, sizeof(f.made), "%s", t != NULL ? t->id : "");
    (void)snprintf(f.why, sizeof(f.why), "%s", err != NULL ? err->msg : "");
    f.done = true;
}

/* Create a macvlan network on @parent, or a bridge network if @parent is NULL. */
static int create(const char *name, const char *parent)
{
    Swarm__V1__NetworkTable *t = pb_new(&swarm__v1__network_table__descriptor);
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);
    int r;

    assert_true(t != NULL && l != NULL);
    t->local = pb_new(&swarm__v1__local_network__descriptor);
    assert_true(t->local != NULL && pb_set_string(&t->name, name) == 0);
    assert_int_equal(pb_set_string(&t->local->driver, parent != NULL ? "macvlan" : "bridge"), 0);
    assert_int_equal(pb_set_string(&l->key, parent != NULL ? NET_LOCAL_PARENT : "note"), 0);
    assert_int_equal(pb_set_string(&l->value, parent != NULL ? parent : "mine"), 0);
    assert_int_equal(pb_add(&t->local->n_options, &t->local->options, l), 0);
    r = net_local_create(f.net, t, on_made, NULL, &f.err);
    if (r == 0)
        until_done();
    return r;
}

static void failed_create_leaves_nothing_behind(void **state)
{
    (void)state;
    assert_int_equal(create("wire", "nosuch0"), 0);
    assert_string_equal(f.why, "-o parent interface was not found on the host: nosuch0");
    assert_null(net_local_find(f.net, "wire"));
    end();
    begin();
    assert_null(net_local_find(f.net, "wire"));
    assert_int_equal(create("wire", NULL), 0); /* its name is free */
    assert_string_equal(f.why, "");
}

static void network_survives_restarts_until_it_is_removed(void **state)
{
    const Swarm__V1__NetworkTable *t;
    char id[80];
    char first[12];

    (void)state;
    assert_int_equal(create("lan", NULL), 0);
    assert_string_equal(f.why, "");
    (void)snprintf(id, sizeof(id), "%s", f.made);
    (void)snprintf(first, sizeof(first), "%.11s", id);
    assert_int_equal(create("lan", NULL), SW_E_CONFLICT);
    end();
    begin();
    t = net_local_find(f.net, "lan");
    assert_non_null(t);
    assert_string_equal(t->id, id);
    assert_string_equal(net_local_option(t->local, "note"), "mine");
    assert_ptr_equal(net_local_find(f.net, first), t);
    assert_int_equal(lab_run(f.lab.nodes[0].ns, "ip link show %s >/dev/null", t->local->link), 0);
    assert_int_equal(net_local_remove(f.net, t, on_made, NULL, &f.err), 0);
    until_done();
    assert_string_equal(f.why, "");
    assert_null(net_local_find(f.net, "lan"));
    end();
    begin();
    assert_null(net_local_find(f.net, id));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failed_create_leaves_nothing_behind),
        cmocka_unit_test(network_survives_restarts_until_it_is_removed),
    };

    sw_log_init("test_net_local", SW_LOG_ERROR);
    if (!lab_possible()) {
        print_message("skipped: needs root and network namespaces\n");
        return 0;
    }
    return cmocka_run_group_tests(tests, setup, teardown);
}
