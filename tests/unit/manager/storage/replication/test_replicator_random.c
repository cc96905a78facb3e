/* SPDX-License-Identifier: Apache-2.0
 * test_replicator_random.c - seeded random schedules of faults and requests. No acknowledged write may be
 * lost, and the volumes must be protected again once the faults have ended. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/parse.h"
#include "proto/pb.h"
#include "tests/lib/test_rounds.h"
#include "tests/unit/manager/storage/replication/fixture.h"

static void random_event(Swarm__V1__ReplicatedVolume **backup)
{
    int n = (int)model_below(&w.m, DRBD_NODES);

    switch (model_below(&w.m, 14)) {
    case 0:
        world_power(&w, n, false);
        break;
    case 1:
        world_isolate(&w, n, true);
        break;
    case 2:
        world_fail_disk(&w, n);
        break;
    case 3:
        drbd_break_link(&w.volumes[n % 2].drbd, n);
        break;
    case 4:
        world_new_leader(&w);
        break;
    case 5:
        (void)request(REPLICATOR_MOVE, "data", n, 0);
        break;
    case 6:
        model_node_availability(&w.m, w.nodes[n].key, DRAIN);
        break;
    case 7:
        if (*backup != NULL)
            world_restore(&w, "data", *backup);
        else if (record("data") != NULL)
            *backup = pb_clone(record("data"));
        break;
    case 8:
        if (record("data") != NULL)
            (void)request(REPLICATOR_RESIZE, "data", -1, record("data")->size_bytes + GIB);
        break;
    case 9:
        w.volumes[n].used_bytes = SW_MIN(w.volumes[n].file_system_bytes / 4 * 3, 12 * GIB);
        break;
    default:
        world_repair(&w, n);
    }
}

/* The service "db" mounts the first two, and "web" the last two. */
static const char *const group[] = { "data", "wal", "files" };

static size_t count_in_state(const char *state)
{
    size_t n = 0;

    for (size_t i = 0; i < SW_ARRAY_LEN(group); i++)
        n += record(group[i]) != NULL &&
             strcmp(replicated_volume_state(w.m.view, record(group[i])), state) == 0;
    return n;
}

static bool is_healthy(uint64_t db)
{
    return runs_on(db) >= 0 && count_in_state("protected") == SW_ARRAY_LEN(group) &&
           record("data")->move_to == 0;
}

static void run_and_check_group(uint64_t seed, unsigned seconds)
{
    for (unsigned tick = 0; tick < 4 * seconds; tick++) {
        world_tick(&w);
        for (size_t i = 1;
             count_in_state("protected") == SW_ARRAY_LEN(group) && i < SW_ARRAY_LEN(group); i++) {
            const Swarm__V1__ReplicaConfig *c = record(group[i])->config;

            if (!replicated_volume_is_member(record("data"), c->primary) ||
                !replicated_volume_is_member(record("data"), c->standby))
                fail_msg("seed %d: all are protected, but %s is on other nodes", (int)seed,
                         group[i]);
        }
    }
}

/* Such a node would ignore its orders, and the next restore would take its configuration for the newest. */
static void check_no_node_is_ahead(uint64_t seed)
{
    for (const struct world_volume *v = w.volumes; v < w.volumes + w.n_volumes; v++) {
        const Swarm__V1__ReplicatedVolume *r = record(v->name);

        if (r == NULL || strcmp(r->id, v->id) != 0 || !replicated_volume_is_confirmed(w.m.view, r))
            continue;
        for (int n = 0; n < DRBD_NODES; n++) {
            if (v->drbd.files[n].accepted.epoch > r->config->epoch)
                fail_msg("seed %d: n%d has a higher epoch than %s", (int)seed, n, v->name);
        }
    }
}

static void run_seed(uint64_t seed)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *backup = NULL;
    Swarm__V1__Service *s = service_with("db", "data");
    Swarm__V1__Service *second = service_with("web", "wal");
    unsigned with_data = 0;
    uint64_t db, web;
    int primary;

    world_fini(&w);
    world_init(&w, seed);
    w.delay_percent = (unsigned)model_below(&w.m, 60);
    (void)add_mount(s, "wal", true);
    db = model_create(&w.m, VIEW_SERVICE, s);
    (void)add_mount(second, "files", true);
    web = model_create(&w.m, VIEW_SERVICE, second);
    for (int i = 0; i < 30; i++) {
        run_and_check_group(seed, (unsigned)model_below(&w.m, 6));
        check_no_node_is_ahead(seed);
        random_event(&backup);
        if (model_below(&w.m, 15) == 0)
            w.m.now_ns += MODEL_S(600);
    }
    for (int n = 0; n < DRBD_NODES; n++)
        world_repair(&w, n);
    for (int i = 0; i < 30 && (i == 0 || !is_healthy(db)); i++)
        run_and_check_group(seed, 10);
    /* If each volume has failed on the other's standby, they differ until the leader forgets that. */
    if (count_in_state("pinned") == SW_ARRAY_LEN(group)) {
        world_new_leader(&w);
        world_run(&w, 60);
    }
    if (!is_healthy(db)) {
        for (size_t i = 1; i < SW_ARRAY_LEN(group); i++)
            print_error("%s: %s (%s)\n", group[i], summary(group[i]), record(group[i])->move_error);
        fail_msg("seed %d: data: %s (%s): %s", (int)seed, summary("data"),
                 record("data")->move_error, task(db)->status->err);
    }
    world_run(&w, 5);
    for (const struct world_volume *v = w.volumes; v < w.volumes + w.n_volumes; v++) {
        with_data += v->drbd.has_data;
        if (v->drbd.has_data && v->file_system_bytes != record(v->name)->size_bytes)
            fail_msg("seed %d: %s has not grown", (int)seed, v->name);
        if (v->drbd.has_data && v->used_bytes > v->file_system_bytes / 3 * 2)
            fail_msg("seed %d: %s has too little room", (int)seed, v->name);
    }
    assert_int_equal(with_data, 3); /* none was replaced by a new volume */

    /* No resynchronization can end, and the tasks must not need one. */
    for (int i = 0; i < 30 && !is_healthy(db); i++)
        world_run(&w, 10);
    primary = runs_on(db);
    for (int n = 0; n < DRBD_NODES; n++)
        w.nodes[n].stuck = REPLICA_CONNECT;
    power(primary, false, 30);
    if (runs_on(db) < 0 || runs_on(db) == primary || runs_on(web) != runs_on(db))
        fail_msg("seed %d: the group has not failed over: %s", (int)seed, task(db)->status->err);
}

static void random_faults_lose_no_write_and_heal(void **state)
{
    uint64_t first = sw_uint_or(getenv("REPLICATOR_FIRST_SEED"), 1);

    (void)state;
    for (uint64_t i = 0; i < sw_uint_or(getenv("REPLICATOR_SEEDS"), TEST_ROUNDS(30)); i++)
        run_seed(first + i);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(random_faults_lose_no_write_and_heal),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
