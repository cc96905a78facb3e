/* SPDX-License-Identifier: Apache-2.0
 * How long a silent node is believed to be alive, and how much a talkative one may write. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/session.h"
#include "proto/pb.h"
#include "tests/lib/test_clock.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/dispatcher/proposals.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

struct fixture {
    uv_loop_t loop;
    struct model m;
    struct dispatcher *d;
    uint64_t node;
};

static int setup(void **state)
{
    static struct fixture f;
    struct dispatcher_options o = { .loop = &f.loop };
    struct sw_err err;

    memset(&f, 0, sizeof(f));
    memset(&proposals, 0, sizeof(proposals));
    test_clock_reset();
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    proposals.m = &f.m;
    f.node = model_node(&f.m, "n0", 4 * CPU, 8 * GIB);
    o.view = f.m.view;
    assert_int_equal(dispatcher_new(&f.d, &o, &err), 0);
    *state = &f;
    return 0;
}

static void written(int code)
{
    proposer_done *done = proposals.done;
    struct sw_err err = { .code = code };

    proposals.done = NULL;
    if (done != NULL)
        done(proposals.arg, 1, &err);
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    written(0);
    dispatcher_free(f->d);
    (void)uv_run(&f->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&f->loop), 0);
    model_fini(&f->m);
    return 0;
}

static const Swarm__V1__NodeStatus *status(struct fixture *f)
{
    return view_node(f->m.view, f->node)->n->status;
}

/* The dispatcher looks five times a second. Return: after how long the node is down. */
static int64_t silent_ms(struct fixture *f)
{
    int64_t ms = 0;

    while (status(f)->state != NODE_STATE(DOWN)) {
        assert_true(ms < 100000);
        test_clock_pass(200);
        ms += 200;
        dispatcher_look(f->d, sw_mono_ns());
    }
    return ms;
}

/* One each 2 s, and each may be a tenth late. */
static void a_silent_node_is_down_after_three_heartbeats(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    test_clock_pass(200);
    session_touch(session_get(f->d, f->node));
    assert_int_equal(silent_ms(f), 6600);
    assert_string_equal(status(f)->message, "heartbeat failure");
    assert_int_equal(status(f)->since_ns, TEST_REAL_NS + 6800 * SW_NS_PER_MS);
}

static void after_an_election_it_has_twice_the_time(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    assert_int_equal(silent_ms(f), 13200);
}

static void the_clusters_period_counts(void **state)
{
    struct fixture *f = *state;
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Cluster *c = txn_edit(
        x, sw_list_entry(view_list(f->m.view, VIEW_CLUSTER)->next, struct view_object, link));

    c->spec->heartbeat_period_ns = 10 * SW_NS_PER_S;
    model_commit(&f->m, x);
    dispatcher_start(f->d);
    session_touch(session_get(f->d, f->node));
    assert_int_equal(silent_ms(f), 13200);
}

static void what_could_not_be_written_is_written_at_the_next_look(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    proposals.fail_later = SW_E_EXHAUSTED;
    for (unsigned i = 0; proposals.attempts == 0 && i < 1000; i++) {
        test_clock_pass(200);
        dispatcher_look(f->d, sw_mono_ns());
    }
    assert_int_equal(proposals.attempts, 1);
    proposals.fail_later = 0;
    written(SW_E_EXHAUSTED);
    assert_int_equal(silent_ms(f), 200);
    assert_int_equal(proposals.attempts, 2);
}

static void describes(struct fixture *f, unsigned images, size_t name_bytes, uint32_t change)
{
    struct session *s = session_get(f->d, f->node);
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);

    d->hostname = sw_asprintf("%*s", (int)name_bytes, "n");
    d->data_port = change;
    for (unsigned i = 0; i < images; i++)
        assert_int_equal(pb_add(&d->n_images, &d->images, sw_asprintf("sha256:%064u", i)), 0);
    pb_free(s->request);
    s->request = pb_new(&swarm__v1__session_request__descriptor);
    s->request->description = d;
    session_touch(s);
    register_node(s);
    written(0);
}

static const Swarm__V1__NodeDescription *known(struct fixture *f)
{
    return view_node(f->m.view, f->node)->n->description;
}

static void a_node_writes_no_more_than_its_share(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    for (uint32_t i = 1; i <= 200; i++) { /* 25 s of news, then 15 s of heartbeats */
        if (i <= 125)
            describes(f, 1000, 2, i);
        session_touch(session_get(f->d, f->node));
        test_clock_pass(200);
        dispatcher_look(f->d, sw_mono_ns());
        written(0);
    }
    assert_int_equal(proposals.attempts, 9 + 3);
    assert_int_equal(known(f)->data_port, 125);
}

static void a_description_is_cut_to_size_or_not_taken(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    describes(f, 2000, 2, 1);
    assert_in_range(protobuf_c_message_get_packed_size(&known(f)->base), 65400, 65536);
    describes(f, 2000, 2, 1);
    describes(f, 0, 70000, 2);
    assert_int_equal(proposals.attempts, 1);
    assert_int_equal(known(f)->data_port, 1);
}

static void what_was_put_off_does_not_revive_a_node(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    for (uint32_t i = 1; i <= 12; i++)
        describes(f, 1000, 2, i);
    assert_int_equal(silent_ms(f), 6600);
    test_clock_pass(20000);
    written(0);
    assert_int_equal(status(f)->state, NODE_STATE(DOWN));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, teardown)
        T(a_silent_node_is_down_after_three_heartbeats),
        T(after_an_election_it_has_twice_the_time),
        T(the_clusters_period_counts),
        T(what_could_not_be_written_is_written_at_the_next_look),
        T(a_node_writes_no_more_than_its_share),
        T(a_description_is_cut_to_size_or_not_taken),
        T(what_was_put_off_does_not_revive_a_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
