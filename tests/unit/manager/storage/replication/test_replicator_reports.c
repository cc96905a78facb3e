/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_reports.c - reports that no correct node sends. They must not make the leader write
 * without end, which model_settle() asserts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/pb.h"
#include "tests/unit/manager/storage/replication/fixture.h"

#define ID "0123456789abcdef"

static void add_copy(Swarm__V1__ReplicaReports *reports, const char *name,
                     Swarm__V1__ReplicaConfig__State state, uint64_t epoch)
{
    Swarm__V1__ReplicaReport *copy = pb_new(&swarm__v1__replica_report__descriptor);

    pb_set_string(&copy->id, ID);
    pb_set_string(&copy->name, name);
    copy->image_bytes = GIB;
    copy->node = w.nodes[0].key;
    copy->accepted = pb_new(&swarm__v1__replica_config__descriptor);
    copy->accepted->state = state;
    copy->accepted->epoch = epoch;
    copy->accepted->primary = w.nodes[0].key;
    pb_add(&reports->n_copies, &reports->copies, copy);
}

/* Return: reports with one copy of the volume "data", for report(). */
static Swarm__V1__ReplicaReports *reports_with(Swarm__V1__ReplicaConfig__State state,
                                               uint64_t epoch)
{
    Swarm__V1__ReplicaReports *reports = pb_new(&swarm__v1__replica_reports__descriptor);

    add_copy(reports, "data", state, epoch);
    return reports;
}

static void report(int node, Swarm__V1__ReplicaReports *reports)
{
    replicator_report(w.replicator, w.nodes[node].key, reports);
    pb_free(reports);
}

static void create_record(uint64_t promoted_ns)
{
    Swarm__V1__ReplicatedVolume volume = SWARM__V1__REPLICATED_VOLUME__INIT;
    Swarm__V1__ReplicaConfig config = SWARM__V1__REPLICA_CONFIG__INIT;
    struct txn *x = model_begin(&w.m);

    config.promoted_ns = config.confirmed_ns = promoted_ns;
    volume.config = &config;
    (void)resource_create(x, RESOURCE_REPLICATED_VOLUME, "data", &volume);
    model_commit(&w.m, x);
    model_settle(&w.m);
}

static void copy_without_an_epoch_is_not_adopted(void **state)
{
    (void)state;
    report(0, reports_with(REPLICA_STATE(SINGLE), 0));
    create_record(0);
    assert_string_not_equal(record("data")->id, ID);
}

static void copy_is_adopted_whatever_the_pending_record_had(void **state)
{
    (void)state;
    report(0, reports_with(REPLICA_STATE(SINGLE), 4));
    create_record(7);
    assert_string_equal(record("data")->id, ID);
    assert_int_equal(record("data")->config->state, REPLICA_STATE(SINGLE));
}

static void assert_held(void)
{
    assert_string_equal(record("data")->id, ID);
    assert_false(replicated_volume_is_confirmed(w.m.view, record("data")));
}

static void adopted_copy_is_kept_if_another_node_claims_a_later_creation(void **state)
{
    Swarm__V1__ReplicaReports *other = pb_new(&swarm__v1__replica_reports__descriptor);

    (void)state;
    add_copy(other, "logs", REPLICA_STATE(CREATING), 5);
    report(0, reports_with(REPLICA_STATE(SINGLE), 4));
    report(1, other);
    create_record(0);
    assert_held();
}

static void adopted_copy_is_kept_if_its_node_reports_it_twice(void **state)
{
    Swarm__V1__ReplicaReports *reports = reports_with(REPLICA_STATE(CREATING), 1);

    (void)state;
    add_copy(reports, "data", REPLICA_STATE(SINGLE), 4);
    report(0, reports);
    create_record(0);
    assert_held();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(copy_without_an_epoch_is_not_adopted),
        TEST(copy_is_adopted_whatever_the_pending_record_had),
        TEST(adopted_copy_is_kept_if_another_node_claims_a_later_creation),
        TEST(adopted_copy_is_kept_if_its_node_reports_it_twice),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
