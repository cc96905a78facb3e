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

    switch (model_below(&w.m, 13)) {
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
    default:
        world_repair(&w, n);
    }
}

static bool is_protected(uint64_t db)
{
    return runs_on(db) >= 0 && strncmp(summary("data"), "protected", 9) == 0 &&
           strncmp(summary("wal"), "protected", 9) == 0 && record("data")->move_to == 0;
}

static bool is_healthy(uint64_t db)
{
    return is_protected(db) && record("data")->config->standby == record("wal")->config->standby;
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
    unsigned with_data = 0;
    uint64_t db;

    world_fini(&w);
    world_init(&w, seed);
    w.delay_percent = (unsigned)model_below(&w.m, 60);
    (void)add_mount(s, "wal", true);
    db = model_create(&w.m, VIEW_SERVICE, s);
    for (int i = 0; i < 30; i++) {
        world_run(&w, (unsigned)model_below(&w.m, 6));
        check_no_node_is_ahead(seed);
        random_event(&backup);
        if (model_below(&w.m, 15) == 0)
            w.m.now_ns += MODEL_S(600);
    }
    for (int n = 0; n < DRBD_NODES; n++)
        world_repair(&w, n);
    for (int i = 0; i < 30 && (i == 0 || !is_healthy(db)); i++)
        world_run(&w, 10);
    /* If each volume has failed on the other's standby, they differ until the leader forgets that. */
    if (is_protected(db) && !is_healthy(db)) {
        world_new_leader(&w);
        world_run(&w, 60);
    }
    if (!is_healthy(db)) {
        print_error("wal: %s (%s)\n", summary("wal"), record("wal")->move_error);
        fail_msg("seed %d: data: %s (%s): %s", (int)seed, summary("data"),
                 record("data")->move_error, task(db)->status->err);
    }
    world_run(&w, 5);
    for (const struct world_volume *v = w.volumes; v < w.volumes + w.n_volumes; v++) {
        with_data += v->drbd.has_data;
        if (v->drbd.has_data && v->file_system_bytes != record(v->name)->size_bytes)
            fail_msg("seed %d: %s has not grown", (int)seed, v->name);
    }
    assert_int_equal(with_data, 2); /* neither was replaced by a new volume */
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
