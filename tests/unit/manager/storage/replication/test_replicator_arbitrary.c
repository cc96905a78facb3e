/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_arbitrary.c - no record, report, order or observation makes an assertion of the
 * replication protocol fail, however inconsistent it is. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "proto/pb.h"
#include "tests/lib/test_arbitrary.h"
#include "tests/lib/test_rounds.h"
#include "tests/unit/manager/storage/replication/fixture.h"

#define ID "0123456789abcdef"

static const char *const strings[] = { "", ID, "data" };
static struct arbitrary a = { .strings = strings, .n_strings = SW_ARRAY_LEN(strings) };

/* What the seeds have reached. */
static unsigned transitions[REPLICA_STATE(REMOVING)];
static uint32_t steps, statuses;
static unsigned n_changed_configs;

static void begin(uint64_t seed)
{
    static const uint64_t numbers[] = { 0, 1, 1, 1, 2, 2, UINT64_MAX };

    a.state = seed;
    a.numbers = numbers;
    a.n_numbers = SW_ARRAY_LEN(numbers);
}

static bool flag(void)
{
    return arbitrary_one_in(&a, 2);
}

static bool rarely(void)
{
    return arbitrary_one_in(&a, 6);
}

static Swarm__V1__ReplicaConfig *any_config(void)
{
    Swarm__V1__ReplicaConfig *c = arbitrary_message(&a, &swarm__v1__replica_config__descriptor);

    if (!rarely())
        c->proof_epoch = c->epoch;
    c->hold_standby &= rarely();
    c->disconnect &= flag();
    return c;
}

/* Most are of the epoch of @c, because the leader ignores the others. */
static Swarm__V1__ReplicaReport *any_report(const Swarm__V1__ReplicaConfig *c)
{
    Swarm__V1__ReplicaReport *r = arbitrary_message(&a, &swarm__v1__replica_report__descriptor);

    pb_free(r->accepted);
    r->accepted = rarely() ? any_config() : pb_clone(c);
    if (rarely()) /* a diverged copy with the same epoch */
        r->accepted->promoted_ns = arbitrary_number(&a);
    if (flag())
        r->status = flag() ? REPLICA_STATUS(READY) : REPLICA_STATUS(EXAMINED);
    return r;
}

/* ---- the leader's state machine ---- */

static void run_protocol(uint64_t seed)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicaConfig *c = (begin(seed), any_config());
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicaReport *primary = rarely() ? NULL : any_report(c);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicaReport *standby = rarely() ? NULL : any_report(c);
    struct replica_input in = { .primary = primary, .standby = standby };
    bool *const flags[] = { &in.timed_out,    &in.may_pair,     &in.recreate_standby,
                            &in.wants_switch, &in.wants_verify, &in.may_repair,
                            &in.only_written };
    Swarm__V1__ReplicaConfig next = *c;

    for (size_t i = 0; i < SW_ARRAY_LEN(flags); i++)
        *flags[i] = flag();
    in.primary_down = rarely();
    in.standby_down = rarely();
    in.wanted_primary = arbitrary_number(&a);
    in.wanted_standby = rarely() ? arbitrary_number(&a) : c->standby;
    if (replica_advance(&next, &in) && next.state != c->state)
        transitions[c->state] |= SW_BIT(next.state);
    next = *c;
    if (primary != NULL)
        (void)replica_catch_up(&next, primary);
    (void)replica_confirm(&next, &in, flag());
    replica_force(c, arbitrary_number(&a));
}

static void report_of_a_diverged_copy_with_the_same_epoch_is_ignored(void **state)
{
    Swarm__V1__ReplicaConfig c = SWARM__V1__REPLICA_CONFIG__INIT, stored, diverged;
    Swarm__V1__ReplicaReport primary = SWARM__V1__REPLICA_REPORT__INIT, standby = primary;
    const struct replica_input in = {
        .primary = &primary, .standby = &standby, .wanted_primary = 1, .wanted_standby = 2
    };

    (void)state;
    c.state = REPLICA_STATE(RECOVERING);
    c.epoch = 7;
    c.primary = 1;
    c.standby = 2;
    stored = diverged = c;
    diverged.promoted_ns = 1;
    primary.accepted = &diverged;
    primary.status = REPLICA_STATUS(CURRENT);
    primary.closed = 5;
    standby.accepted = &stored;
    standby.status = REPLICA_STATUS(STALE);
    assert_true(replica_advance(&c, &in));
    assert_int_equal(c.min_closed, 0);
}

static void creation_begins_again_if_a_copy_was_set_back(void **state)
{
    (void)state;
    for (int n = 0; n < 2; n++) {
        Swarm__V1__ReplicaConfig c = SWARM__V1__REPLICA_CONFIG__INIT;
        Swarm__V1__ReplicaReport r[2] = { SWARM__V1__REPLICA_REPORT__INIT,
                                          SWARM__V1__REPLICA_REPORT__INIT };
        const struct replica_input in = { .primary = &r[0], .standby = &r[1] };

        c.state = REPLICA_STATE(CREATING);
        c.epoch = c.pairing = r[n].set_back_pairing = 7;
        c.primary = 1;
        c.standby = 2;
        r[0].accepted = r[1].accepted = &c;
        r[0].status = REPLICA_STATUS(READY);
        assert_true(replica_advance(&c, &in));
        assert_int_equal(c.state, REPLICA_STATE(PENDING));
    }
}

static void leader_accepts_any_configuration_and_reports(void **state)
{
    int n = 0;

    (void)state;
    arbitrary_seeds(50000, run_protocol);
    for (size_t i = 0; i < SW_ARRAY_LEN(transitions); i++)
        n += __builtin_popcount(transitions[i]);
    assert_int_equal(n, 15); /* all of the table in rules.c */
}

/* ---- the node's state machine ---- */

/* Most facts agree with the order, because the later steps need that. */
static struct replica_facts any_facts(const Swarm__V1__ReplicaOrder *o)
{
    struct replica_facts f = { 0 };
    uint64_t *const numbers[] = { &f.promoted_ns,      &f.confirmed_ns, &f.accepted, &f.created,
                                  &f.paired,           &f.closed,       &f.kept,     &f.copied_out,
                                  &f.connection,       &f.verify,       &f.examined, &f.image_bytes,
                                  &f.file_system_bytes };
    bool *const flags[] = {
        &f.formatted, &f.sealed, &f.primary, &f.verifying, &f.mounted, &f.in_use
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(numbers); i++)
        *numbers[i] = arbitrary_number(&a);
    for (size_t i = 0; i < SW_ARRAY_LEN(flags); i++)
        *flags[i] = flag();
    if (!rarely()) {
        f.accepted = o->config->epoch;
        f.promoted_ns = o->config->promoted_ns;
    }
    if (flag())
        f.paired = f.connection = o->config->pairing;
    f.up = !rarely();
    f.suspended = rarely();
    f.fs_error = rarely();
    f.busy = rarely();
    f.link = arbitrary_below(&a, REPLICA_CONNECTED + 1);
    f.disk = flag() ? REPLICA_DISK_UP_TO_DATE : arbitrary_below(&a, REPLICA_DISK_UP_TO_DATE);
    f.peer_disk = flag() ? REPLICA_DISK_UP_TO_DATE : arbitrary_below(&a, REPLICA_DISK_UP_TO_DATE);
    return f;
}

static void run_decision(uint64_t seed)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicaOrder *o =
        (begin(seed), arbitrary_message(&a, &swarm__v1__replica_order__descriptor));

    pb_free(o->config);
    o->config = any_config();
    o->hold &= rarely();
    if (flag())
        o->node = o->config->primary;
    for (int i = 0; i < 100; i++) {
        const struct replica_facts f = any_facts(o);
        const struct replica_decision d = replica_decide(i > 0 ? o : NULL, &f);

        steps |= SW_BIT(d.step);
        statuses |= SW_BIT(d.status);
    }
}

static void node_accepts_any_order_and_facts(void **state)
{
    (void)state;
    arbitrary_seeds(5000, run_decision);
    assert_int_equal(steps, (SW_BIT(REPLICA_STEPS) - 1) & ~SW_BIT(REPLICA_REMOUNT));
    assert_int_equal(statuses, SW_BIT(REPLICA_STATUS(SET_BACK) + 1) - 1);
}

/* ---- the control loop ---- */

static uint64_t any_node(void)
{
    return rarely() ? arbitrary_number(&a) : w.nodes[arbitrary_below(&a, DRBD_NODES)].key;
}

static void store_any_record(void)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicatedVolume *r =
        arbitrary_message(&a, &swarm__v1__replicated_volume__descriptor);
    struct txn *x = model_begin(&w.m);

    pb_free(r->config);
    r->config = any_config();
    r->config->primary = any_node();
    r->config->standby = any_node();
    for (size_t i = 0; i < r->n_former; i++)
        r->former[i] = any_node();
    if (!rarely()) {
        pb_set_string(&r->id, ID);
        r->config->confirmed_ns = r->config->promoted_ns;
    }
    if (flag())
        r->restored_ns = view_cluster(w.m.view)->restored_ns;
    resource_put(x, w.m.view, RESOURCE_REPLICATED_VOLUME, "data", r);
    model_commit(&w.m, x);
}

static void send_any_report(uint64_t node)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicaReports *reports = pb_new(&swarm__v1__replica_reports__descriptor);
    Swarm__V1__ReplicaReport *copy = any_report(record("data")->config);

    pb_set_string(&copy->id, ID);
    pb_set_string(&copy->name, "data");
    copy->node = rarely() ? any_node() : node;
    if (!rarely()) { /* otherwise the report is probably dropped as invalid */
        copy->image_bytes = GIB;
        copy->used_bytes = copy->total_bytes = 0;
        copy->marked_blocks &= 1;
    }
    reports->free_bytes = 100 * GIB;
    pb_add(&reports->n_copies, &reports->copies, copy);
    replicator_report(w.replicator, node, reports);
}

static void run_loop(uint64_t seed)
{
    begin(seed);
    world_fini(&w);
    world_init(&w, seed);
    (void)model_create(&w.m, VIEW_SERVICE, service_with("db", "data"));
    for (int i = 0; i < 40; i++) {
        const int n = (int)arbitrary_below(&a, DRBD_NODES);
        uint64_t epoch;

        if (record("data") == NULL || rarely())
            store_any_record();
        epoch = record("data")->config->epoch;
        for (int k = 0; k < DRBD_NODES; k++)
            send_any_report(w.nodes[k].key);
        if (rarely())
            model_node_state(&w.m, w.nodes[n].key, flag() ? NODE_STATE(DOWN) : NODE_STATE(READY));
        if (rarely())
            (void)request(flag() ? REPLICATOR_PROMOTE : arbitrary_below(&a, REPLICATOR_REPAIR + 1),
                          "data", n, 0);
        w.m.now_ns += rarely() ? MODEL_S(600) : MODEL_S(1);
        (void)model_round(&w.m);
        for (int k = 0; k < DRBD_NODES; k++)
            pb_free(replicator_orders(w.replicator, w.nodes[k].key));
        n_changed_configs += record("data") != NULL && record("data")->config->epoch != epoch;
    }
}

static void loop_accepts_any_record_and_reports(void **state)
{
    (void)state;
    arbitrary_seeds(TEST_ROUNDS(300), run_loop);
    if (TEST_ALL_ROUNDS)
        assert_true(n_changed_configs > 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(creation_begins_again_if_a_copy_was_set_back),
        cmocka_unit_test(leader_accepts_any_configuration_and_reports),
        cmocka_unit_test(report_of_a_diverged_copy_with_the_same_epoch_is_ignored),
        cmocka_unit_test(node_accepts_any_order_and_facts),
        TEST(loop_accepts_any_record_and_reports),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
