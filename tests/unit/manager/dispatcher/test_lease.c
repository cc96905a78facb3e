/* SPDX-License-Identifier: Apache-2.0
 * When a silent node is marked as down, and the rate limits on what a node writes. */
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

    memset(&f, 0, sizeof(f));
    memset(&proposals, 0, sizeof(proposals));
    test_clock_reset();
    assert_int_equal(uv_loop_init(&f.loop), 0);
    model_init(&f.m, 3);
    proposals.m = &f.m;
    f.node = model_node(&f.m, "n0", 4 * CPU, 8 * GIB);
    o.view = f.m.view;
    f.d = dispatcher_new(&o);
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

/* Return: the time until the node is down. */
static int64_t silent_ms(struct fixture *f)
{
    int64_t ms = 0;

    while (status(f)->state != NODE_STATE(DOWN)) {
        assert_true(ms < 100000);
        test_clock_pass(200);
        ms += 200;
    }
    return ms;
}

/* Become the leader, and let the node come back. */
static struct session *start_with_node(struct fixture *f)
{
    dispatcher_start(f->d);
    session_touch(session_get(f->d, f->node));
    test_clock_pass(200);
    session_touch(session_get(f->d, f->node));
    return session_get(f->d, f->node);
}

/* Heartbeats are 2 s apart, and each may be 10 % late. */
static void a_silent_node_is_down_after_three_heartbeats(void **state)
{
    struct fixture *f = *state;

    (void)start_with_node(f);
    assert_int_equal(silent_ms(f), 6600);
    assert_string_equal(status(f)->message, "heartbeat failure");
    assert_int_equal(status(f)->since_ns, TEST_REAL_NS + 6800 * SW_NS_PER_MS);
}

static void grace_period_doubles_after_an_election(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    assert_int_equal(silent_ms(f), 13200);
}

static void lease_follows_the_configured_heartbeat_period(void **state)
{
    struct fixture *f = *state;
    struct txn *x = model_begin(&f->m);
    Swarm__V1__Cluster *c = txn_edit(
        x, sw_list_entry(view_list(f->m.view, VIEW_CLUSTER)->next, struct view_object, link));

    c->spec->heartbeat_period_ns = 10 * SW_NS_PER_S;
    model_commit(&f->m, x);
    (void)start_with_node(f);
    assert_int_equal(silent_ms(f), 13200);
}

static void failed_write_is_retried_at_the_next_check(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    proposals.fail_later = SW_E_EXHAUSTED;
    for (unsigned i = 0; proposals.attempts == 0 && i < 1000; i++) {
        test_clock_pass(200);
    }
    assert_int_equal(proposals.attempts, 1);
    proposals.fail_later = 0;
    written(SW_E_EXHAUSTED);
    assert_int_equal(silent_ms(f), 200);
    assert_int_equal(proposals.attempts, 2);
}

static Swarm__V1__NodeDescription *description(unsigned first, unsigned images)
{
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);

    for (unsigned i = first; i < first + images; i++)
        assert_int_equal(pb_add(&d->n_images, &d->images, sw_asprintf("sha256:%064u", i)), 0);
    return d;
}

static void report_description(struct fixture *f, Swarm__V1__NodeDescription *d)
{
    struct session *s = session_get(f->d, f->node);

    session_touch(s);
    register_describe(s, d);
    register_node(s);
    written(0);
}

static void describes(struct fixture *f, unsigned images, size_t name_bytes, uint32_t change)
{
    Swarm__V1__NodeDescription *d = description(0, images);

    d->hostname = sw_asprintf("%*s", (int)name_bytes, "n");
    d->data_port = change;
    report_description(f, d);
}

static const Swarm__V1__NodeDescription *known(struct fixture *f)
{
    return view_node(f->m.view, f->node)->n->description;
}

static void heartbeat_for(struct fixture *f, unsigned ms)
{
    for (; ms > 0; ms -= 200) {
        session_touch(session_get(f->d, f->node));
        test_clock_pass(200);
        written(0);
    }
}

static void a_workers_description_is_written_once_in_ten_seconds(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    for (uint32_t i = 1; i <= 125; i++) { /* 25 s of changes */
        describes(f, i, 2, i);
        assert_int_equal(dispatcher_description(f->d, view_node(f->m.view, f->node)->n)->n_images,
                         i);
        heartbeat_for(f, 200);
    }
    assert_int_equal(proposals.attempts, 3);
    heartbeat_for(f, 15000);
    assert_int_equal(proposals.attempts, 4);
    assert_int_equal(known(f)->data_port, 125);
}

/* If the node failed before that is stored, the task would start elsewhere without its data. */
static void first_write_to_a_bind_mount_is_stored_at_once(void **state)
{
    const Swarm__V1__MountContent contents[] = { SWARM__V1__MOUNT_CONTENT__MOUNT_EMPTY,
                                                 SWARM__V1__MOUNT_CONTENT__MOUNT_HAS_DATA };
    struct fixture *f = *state;

    dispatcher_start(f->d);
    for (size_t i = 0; i < SW_ARRAY_LEN(contents); i++) {
        Swarm__V1__NodeDescription *d = description(0, 1);
        Swarm__V1__NodeMount *m = pb_new(&swarm__v1__node_mount__descriptor);

        pb_set_string(&m->service, "db");
        pb_set_string(&m->host_path, "/srv/db");
        m->content = contents[i];
        pb_add(&d->n_mounts, &d->mounts, m);
        report_description(f, d);
        assert_int_equal(known(f)->mounts[0]->content, contents[i]);
    }
}

static Swarm__V1__NodeDescription *with_standalone_endpoints(Swarm__V1__NodeDescription *d,
                                                             unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        Swarm__V1__StandaloneEndpoint *g = pb_new(&swarm__v1__standalone_endpoint__descriptor);

        g->container_id = sw_asprintf("%u", i);
        assert_int_equal(pb_add(&d->n_standalone_endpoints, &d->standalone_endpoints, g), 0);
    }
    return d;
}

static void a_container_does_not_wait_for_its_address(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    for (unsigned i = 0; i <= 30; i++) {
        report_description(f, with_standalone_endpoints(description(0, 880), i));
        assert_int_equal(known(f)->n_standalone_endpoints, i);
    }
    report_description(f, with_standalone_endpoints(description(0, 0), 1025));
    assert_int_equal(known(f)->n_standalone_endpoints, 30);
}

/* Each description is entirely new and has a change that something waits for. */
static void node_writes_are_rate_limited(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    for (unsigned i = 1; i <= 300; i++) {
        report_description(f, with_standalone_endpoints(description(i * 1000, 1000), i));
        heartbeat_for(f, 200);
    }
    assert_int_equal(proposals.attempts, 1 + 6);
}

static void certificate_renewals_are_rate_limited(void **state)
{
    struct fixture *f = *state;
    struct sw_err err;
    struct sw_id id;

    memcpy(id.b, view_node(f->m.view, f->node)->n->meta->id.data, sizeof(id.b));
    dispatcher_start(f->d);
    for (unsigned i = 0; i < 30; i++)
        assert_int_equal(dispatcher_admit_renewal(f->d, &id, &err), 0);
    assert_int_equal(dispatcher_admit_renewal(f->d, &id, &err), SW_E_EXHAUSTED);
    heartbeat_for(f, 5000);
    assert_int_equal(dispatcher_admit_renewal(f->d, &id, &err), 0);
    assert_int_equal(dispatcher_admit_renewal(f->d, &id, &err), SW_E_EXHAUSTED);
}

static void oversized_description_is_truncated_or_ignored(void **state)
{
    struct fixture *f = *state;

    dispatcher_start(f->d);
    describes(f, 2000, 2, 1);
    assert_in_range(protobuf_c_message_get_packed_size(&known(f)->base), 65400, 65536);
    describes(f, 2000, 2, 1);
    describes(f, 0, 70000, 2);
    heartbeat_for(f, 20000);
    assert_int_equal(proposals.attempts, 1);
    assert_int_equal(known(f)->data_port, 1);
}

static void deferred_update_does_not_revive_a_down_node(void **state)
{
    struct fixture *f = *state;

    (void)start_with_node(f);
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
        T(grace_period_doubles_after_an_election),
        T(lease_follows_the_configured_heartbeat_period),
        T(failed_write_is_retried_at_the_next_check),
        T(a_workers_description_is_written_once_in_ten_seconds),
        T(first_write_to_a_bind_mount_is_stored_at_once),
        T(a_container_does_not_wait_for_its_address),
        T(node_writes_are_rate_limited),
        T(certificate_renewals_are_rate_limited),
        T(oversized_description_is_truncated_or_ignored),
        T(deferred_update_does_not_revive_a_down_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
