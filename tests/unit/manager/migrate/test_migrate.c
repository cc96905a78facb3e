/* SPDX-License-Identifier: Apache-2.0
 * The leader's migration of stored state. */
#include <stdio.h>

#include "manager/migrate/migrate.h"
#include "manager/volume/node_mounts.h"
#include "tests/unit/manager/volume/defaults.h"
#include "tests/unit/manager/volume/fixture.h"

/* Each step is interrupted after its first transaction. Return: the number of transactions. */
static unsigned migrate(void)
{
    for (unsigned count = 0;; count++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__Transaction *first = NULL;
        struct txn *x = model_begin(&m);
        const bool is_old = migrate_step(m.view, m.now_ns, x);
        const bool is_done = txn_take(x, &first) != 0;

        txn_free(x);
        assert_in_range(count, 0, 1000);
        assert_true(is_old || view_cluster(m.view)->release >= 16);
        if (is_done) {
            assert_false(is_old);
            model_new_leader(&m);
            return count;
        }
        model_apply(&m, first);
    }
}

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

static void set_release(uint64_t node, uint32_t release)
{
    struct txn *x = model_begin(&m);

    describe(x, node)->release = release;
    model_commit(&m, x);
}

static void number_rises_to_16_at_once_and_to_17_with_the_last_node(void **state)
{
    (void)state;
    set_cluster_default(&m, "swarm-initial-drain-volume", "move");
    set_cluster_default(&m, "room", "cellar");
    set_release(n[2], 16);
    assert_int_equal(migrate(), 1);
    assert_int_equal(view_cluster(m.view)->release, 16);
    assert_int_equal(view_cluster(m.view)->spec->annotations->n_labels, 1);
    assert_string_equal(view_label(view_cluster(m.view)->spec->annotations, "room"), "cellar");
    assert_int_equal(migrate(), 0);
    set_release(n[2], 17);
    assert_int_equal(migrate(), 1);
    assert_int_equal(view_cluster(m.view)->release, 17);
    assert_false(migrate_is_needed(m.view));
}

static void slot_record_chooses_among_the_copies(void **state)
{
    uint64_t key;

    (void)state;
    report(n[1], "data", IDENTITY(.id = 7));
    report(n[2], "data", IDENTITY(.id = 8));
    key = model_create(&m, VIEW_VOLUME, slot_record(n[2]));
    (void)migrate();
    assert_null(view_object(m.view, key));
    assert_int_equal(task(database("new"), 1)->node, n[2]);
}

static void many_slot_records_survive_interruptions(void **state)
{
    char name[16];

    (void)state;
    for (unsigned i = 0; i < 600; i++) {
        Swarm__V1__Volume *old = slot_record(n[i % 3]);

        (void)snprintf(name, sizeof(name), "v%u.1", i);
        pb_set_string(&old->annotations->name, name);
        pb_set_string(&old->names[0], name);
        report(old->node, name, IDENTITY(.id = i + 1));
        (void)model_create(&m, VIEW_VOLUME, old);
    }
    assert_true(migrate() > 4);
    assert_int_equal(view_count(m.view, VIEW_VOLUME), 600);
    for (unsigned i = 0; i < 600; i++) {
        (void)snprintf(name, sizeof(name), "v%u.1", i);
        assert_int_equal(
            volume_copy_of(volume_record(m.view, name), (struct volume_slot){ "db", 1 })->node,
            n[i % 3]);
    }
}

static void store_that_it_has_left(uint64_t node)
{
    struct txn *x = model_begin(&m);

    pb_set_string(&txn_edit_node(x, view_node(m.view, node))->status->message,
                  "has left the swarm");
    model_commit(&m, x);
}

static void node_that_has_left_gets_its_reason_code(void **)
{
    store_that_it_has_left(n[0]);
    (void)migrate();
    assert_int_equal(view_node(m.view, n[0])->n->status->reason,
                     SWARM__V1__NODE_STATUS__REASON__LEFT);
    assert_false(migrate_is_needed(m.view));
}

static void texts_of_a_state_with_the_number_16_are_not_interpreted(void **)
{
    set_release(n[2], 16);
    (void)migrate();
    store_that_it_has_left(n[0]);
    assert_true(migrate_is_needed(m.view));
    assert_int_equal(migrate(), 0);
}

static void node_that_listed_no_mounts_may_have_some(void **state)
{
    (void)state;
    set_release(n[0], 11);
    set_release(n[1], 12);
    (void)migrate();
    assert_true(node_mounts_are_truncated(view_node(m.view, n[0])->n));
    assert_false(node_mounts_are_truncated(view_node(m.view, n[1])->n));
}

static void image_names_of_the_first_release_precede_their_digest(void **state)
{
    static const char *const images[] = { "v0", "docker.io/library/web:1", "v1", "v2" };
    struct txn *x = model_begin(&m);
    Swarm__V1__Node *node = txn_edit_node(x, view_node(m.view, n[0]));
    const Swarm__V1__ImageName *row;

    (void)state;
    node->role = node->spec->desired_role = SWARM__V1__NODE_ROLE__MANAGER;
    node->description->release = 0;
    node->description->ports_at_start = false;
    for (size_t i = 0; i < SW_ARRAY_LEN(images); i++)
        pb_add(&node->description->n_images, &node->description->images, sw_strdup(images[i]));
    model_commit(&m, x);
    (void)migrate();
    assert_int_equal(view_count(m.view, VIEW_IMAGE_NAME), 1);
    row = view_after(m.view, VIEW_IMAGE_NAME, 0)->msg;
    assert_string_equal(row->name, images[1]);
    assert_string_equal(row->claims[0]->digest, "v1");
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
    (void)migrate();
    run();
    assert_string_equal(state_on(n[0]), "diverged");
    assert_string_equal(use(n[1], NULL), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(number_rises_to_16_at_once_and_to_17_with_the_last_node),
        T(slot_record_chooses_among_the_copies),
        T(many_slot_records_survive_interruptions),
        T(node_that_has_left_gets_its_reason_code),
        T(texts_of_a_state_with_the_number_16_are_not_interpreted),
        T(node_that_listed_no_mounts_may_have_some),
        T(image_names_of_the_first_release_precede_their_digest),
        T(record_that_an_earlier_leader_deleted_is_rebuilt_without_a_restart),
        T(departure_under_an_earlier_leader_is_diverged),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
