/* SPDX-License-Identifier: Apache-2.0
 * The records of leaders below feature level 8. */
#include "tests/unit/manager/volume/fixture.h"

static Swarm__V1__Volume *slot_record(uint64_t node)
{
    Swarm__V1__Volume *old = pb_new(&swarm__v1__volume__descriptor);

    old->annotations = pb_new(&swarm__v1__annotations__descriptor);
    old->annotations->name = sw_strdup("db.1");
    old->service = sw_strdup("db");
    old->node = node;
    pb_add(&old->n_names, &old->names, sw_strdup("data"));
    return old;
}

static void set_manager_level(uint32_t level)
{
    struct txn *x = model_begin(&m);

    txn_edit_node(x, view_node(m.view, n[0]))->role = SWARM__V1__NODE_ROLE__MANAGER;
    describe(x, n[0])->feature_level = level;
    model_commit(&m, x);
}

static void slot_record_is_imported_and_kept_until_all_managers_are_upgraded(void **state)
{
    Swarm__V1__Volume *old = slot_record(n[2]);
    uint64_t db, key;

    (void)state;
    set_manager_level(SW_LEVEL_OPERATIONS);
    report(n[1], "data", IDENTITY(.id = 7));
    report(n[2], "data", IDENTITY(.id = 8));
    key = model_create(&m, VIEW_VOLUME, old);
    model_new_leader(&m);
    db = database("new");
    assert_int_equal(task(db, 1)->node, n[2]);
    set_state(n[2], NODE_STATE(DOWN));
    assert_int_not_equal(task(db, 1)->node, n[2]);
    assert_int_equal(((Swarm__V1__Volume *)view_object(m.view, key)->msg)->node, task(db, 1)->node);
    set_manager_level(SW_LEVEL_DATA);
    run();
    assert_null(view_object(m.view, key));
}

static void record_that_an_earlier_leader_deleted_is_rebuilt_without_a_restart(void **state)
{
    uint64_t db = database("new");
    uint64_t running;

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    set_state(n[0], NODE_STATE(READY));
    running = model_in_slot(&m, db, 1);
    model_delete(&m, volume_record(m.view, "data")->meta->key);
    model_new_leader(&m);
    run();
    assert_int_equal(model_in_slot(&m, db, 1), running);
    assert_string_equal(state_on(n[1]), "current");
}

static void departure_under_an_earlier_leader_is_diverged(void **state)
{
    uint64_t db = database("new");
    Swarm__V1__Volume *old = slot_record(n[1]);
    Swarm__V1__TaskVolume *placed;
    struct txn *x;

    (void)state;
    set_state(n[0], NODE_STATE(DOWN));
    x = model_begin(&m);
    placed = txn_edit_task(x, view_task(m.view, model_in_slot(&m, db, 1)))->volume;
    pb_free(placed->claims[--placed->n_claims]);
    pb_free(sw_steal(describe(x, n[1])->volumes[0]->identity));
    txn_delete(x, VIEW_VOLUME, volume_record(m.view, "data"));
    (void)txn_create(x, VIEW_VOLUME, old);
    model_commit(&m, x);
    model_new_leader(&m);
    run();
    assert_string_equal(state_on(n[0]), "diverged");
    assert_string_equal(use(n[1], NULL), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(slot_record_is_imported_and_kept_until_all_managers_are_upgraded),
        T(record_that_an_earlier_leader_deleted_is_rebuilt_without_a_restart),
        T(departure_under_an_earlier_leader_is_diverged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
