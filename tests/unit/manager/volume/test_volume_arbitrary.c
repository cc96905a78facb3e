/* SPDX-License-Identifier: Apache-2.0
 * No record, claim, report or manifest makes an assertion about local volumes, their moves or their restores
 * fail. Half of the seeds store only consistent records, which must then stay consistent. */
#include "common/base/macro.h"
#include "manager/backup/cluster_restore/restore.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/migrate/conversions.h"
#include "manager/storage/move/orders.h"
#include "manager/storage/move/volume_move.h"
#include "manager/storage/use/use.h"
#include "manager/view/predicates.h"
#include "manager/volume/edit.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/restored.h"
#include "tests/lib/test_arbitrary.h"
#include "tests/lib/test_rounds.h"
#include "tests/unit/manager/volume/fixture.h"

#define HEX "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

#define PICK(array) (array)[arbitrary_below(&a, SW_ARRAY_LEN(array))]

static const char *const volumes[] = { "data", "wal", "db.image.1" };
static const char *const hostnames[] = { "n0", "n1", "n2" };
static const char *const services[] = { "db", "db", "reader", "job", "removed" };
static uint64_t numbers[] = {
    0, 0, 0, 0, 1, 1, 2, 2, 3, UINT64_MAX
}; /* the first three are times */
static struct arbitrary a = { 0, numbers, SW_ARRAY_LEN(numbers), services, SW_ARRAY_LEN(services) };
static struct volume_moves *moves;
static bool consistent;
static struct sw_err err;

static struct { /* what the seeds have reached */
    unsigned bindings, choices, commits, volume_restores, cluster_restores;
} reached;

static bool flag(void)
{
    return arbitrary_one_in(&a, 2);
}

static uint64_t any_node(void)
{
    return arbitrary_one_in(&a, 8) ? arbitrary_number(&a) : PICK(n);
}

/* Commits @x if @result says that it is complete. */
static bool commit_if(struct txn *x, int result)
{
    if (result == 0)
        model_commit(&m, x);
    else
        txn_free(x);
    return result == 0;
}

/* ---- the stored state ---- */

static void make_consistent(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy)
{
    while (copy->n_users > 0)
        volume_edit_remove_user(copy->users, &copy->n_users, 0);
    while (copy->n_departed > 0)
        volume_edit_remove_user(copy->departed, &copy->n_departed, 0);
    if (volume_copy_on(record, copy->node) != NULL)
        copy->node = 0;
    for (int i = 0; i < 2; i++) {
        const struct volume_slot slot = { PICK(services), arbitrary_below(&a, 3) };

        if (volume_copy_of(record, slot) == NULL && flag())
            volume_edit_bind(NULL, copy, slot);
        else if (flag())
            volume_edit_depart(copy, slot, m.now_ns);
    }
}

/* The code requires of a record only this, and that no home is outdated. */
static void drop_users_without_slots(Swarm__V1__VolumeUser **users, size_t *n_users)
{
    for (size_t i = *n_users; i-- > 0;) {
        if (users[i]->n_slots == 0)
            volume_edit_remove_user(users, n_users, i);
    }
}

static void store_any_record(void)
{
    const char *name = PICK(volumes);
    const Swarm__V1__Volume *stored = volume_record(m.view, name);
    Swarm__V1__Volume *record = pb_new(&swarm__v1__volume__descriptor);
    char object[VOLUME_OBJECT_NAME_BYTES];
    struct txn *x = model_begin(&m);

    volume_object_name(name, object);
    record->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&record->annotations->name, object);
    pb_set_string(&record->name, name);
    record->epoch = arbitrary_number(&a);
    for (uint64_t i = 1 + arbitrary_below(&a, 4); i > 0; i--) {
        Swarm__V1__VolumeCopy *copy = arbitrary_message(&a, &swarm__v1__volume_copy__descriptor);

        copy->node = any_node();
        copy->former_node = any_node();
        copy->successor = any_node();
        pb_set_string(&copy->hostname, PICK(hostnames));
        drop_users_without_slots(copy->users, &copy->n_users);
        drop_users_without_slots(copy->departed, &copy->n_departed);
        if (consistent)
            make_consistent(record, copy);
        copy->outdated &= copy->n_users == 0;
        pb_add(&record->n_copies, &record->copies, copy);
    }
    if (stored != NULL) {
        record->meta = pb_clone(stored->meta);
        txn_update(x, VIEW_VOLUME, record);
    } else {
        (void)txn_create(x, VIEW_VOLUME, record);
    }
    model_commit(&m, x);
}

static void store_any_move(void)
{
    Swarm__V1__VolumeMove *move = arbitrary_message(&a, &swarm__v1__volume_move__descriptor);
    struct txn *x = model_begin(&m);
    Swarm__V1__Cluster *c = edit_cluster(x);

    while (c->n_volume_moves > 0)
        pb_free(c->volume_moves[--c->n_volume_moves]);
    if (move->n_volumes == 0)
        pb_add(&move->n_volumes, &move->volumes, sw_strdup(""));
    for (size_t i = 0; i < move->n_volumes; i++)
        pb_set_string(&move->volumes[i], volumes[i % 2]);
    move->source = any_node();
    move->target = any_node();
    if (flag()) {
        move->stage = MOVE_STAGE(FINISHING);
        move->stopped_ns = m.now_ns;
        move->pause_limit_ns = MODEL_S(1000);
    }
    pb_add(&c->n_volume_moves, &c->volume_moves, move);
    model_commit(&m, x);
}

static void restore_store(void)
{
    struct txn *x = model_begin(&m);

    edit_cluster(x)->restored_ns = m.now_ns - (flag() ? MODEL_S(100) : 0);
    volume_restored_renew(m.view, m.now_ns, x);
    model_commit(&m, x);
}

static void elect_leader(void)
{
    struct txn *x = model_begin(&m);

    convert_volume_records(m.view, m.now_ns, x);
    model_commit(&m, x);
    volume_moves_free(moves);
    model_new_leader(&m);
    moves = volume_moves_new(m.sched);
}

/* ---- nodes ---- */

static void report_any_volumes(void)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__NodeDescription *d = describe(x, PICK(n));

    d->machine_id = arbitrary_number(&a);
    while (d->n_volumes > 0)
        pb_free(d->volumes[--d->n_volumes]);
    for (size_t i = 0; i < SW_ARRAY_LEN(volumes); i++) {
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

        pb_set_string(&v->name, volumes[i]);
        v->mounted = arbitrary_one_in(&a, 20);
        v->content = arbitrary_below(&a, 5);
        if (!arbitrary_one_in(&a, 8))
            v->identity = arbitrary_message(&a, &swarm__v1__volume_identity__descriptor);
        if (v->identity != NULL && flag())
            pb_set_string(&v->identity->target, "/image");
        if (!arbitrary_one_in(&a, 4))
            pb_add(&d->n_volumes, &d->volumes, sw_steal(v));
    }
    model_commit(&m, x);
}

static void report_with_any_data(uint64_t key, Swarm__V1__TaskState state)
{
    static const char *const paths[] = { "/image", "/", "", "relative", "/image/../data" };
    Swarm__V1__TaskStatus *status;
    struct txn *x;

    model_report(&m, key, state);
    status = pb_clone(model_task(&m, key)->status);
    status->reason = arbitrary_below(&a, 12);
    pb_free(status->data);
    status->data = pb_new(&swarm__v1__task_data__descriptor);
    pb_add(&status->data->n_image_volumes, &status->data->image_volumes, sw_strdup(PICK(paths)));
    pb_add(&status->data->n_written, &status->data->written, sw_strdup(PICK(paths)));
    if (status->state != state || flag()) {
        pb_free(status);
        return;
    }
    txn_task_status(x = model_begin(&m), key, status);
    model_commit(&m, x);
}

static void report_any_task_states(void)
{
    static const Swarm__V1__TaskState states[] = { TASK_STATE(READY),    TASK_STATE(RUNNING),
                                                   TASK_STATE(RUNNING),  TASK_STATE(FAILED),
                                                   TASK_STATE(REJECTED), TASK_STATE(SHUTDOWN) };

    for (uint64_t key = 1; key < m.next_key; key++) {
        const Swarm__V1__Task *t = model_task(&m, key);

        if (t == NULL || t->node == 0 || flag())
            continue;
        if (t->volume != NULL && t->volume->n_claims > 0 && arbitrary_one_in(&a, 4)) {
            struct txn *x = model_begin(&m);
            Swarm__V1__VolumeClaim **claims =
                txn_edit_task(x, view_task(m.view, key))->volume->claims;

            pb_free(claims[0]);
            claims[0] = arbitrary_message(&a, &swarm__v1__volume_claim__descriptor);
            pb_set_string(&claims[0]->name, "data");
            model_commit(&m, x);
        }
        report_with_any_data(key, PICK(states));
    }
}

static void report_any_move_steps(void)
{
    const Swarm__V1__VolumeMove *move = moving_volume_at(m.view, 0);

    for (size_t i = 0; move != NULL && i < SW_ARRAY_LEN(n); i++) {
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__VolumeMoveOrders *orders = volume_move_orders(m.view, n[i]);
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__VolumeMoveReport *r =
            arbitrary_message(&a, &swarm__v1__volume_move_report__descriptor);

        r->id = move->id;
        if (orders->n_moves > 0 && !arbitrary_one_in(&a, 4)) {
            r->reached = orders->moves[0]->step;
            pb_set_string(&r->error, "");
        }
        (void)volume_moves_report(moves, m.view, n[i], r);
    }
}

static void change_any_node(void)
{
    const size_t i = arbitrary_below(&a, SW_ARRAY_LEN(n));

    model_node_state(&m, n[i], flag() ? NODE_STATE(DOWN) : NODE_STATE(READY));
    if (!arbitrary_one_in(&a, 4))
        return;
    if (flag())
        model_node_remove(&m, n[i]);
    n[i] = join(hostnames[i]);
}

/* ---- users ---- */

static void choose_any_copy(void)
{
    const struct volume_use_request request = { PICK(volumes), any_node(),
                                                flag() ? PICK(hostnames) : NULL, m.now_ns, flag() };
    struct txn *x = model_begin(&m);

    reached.choices += commit_if(x, volume_use(m.view, &request, x, NULL, &err));
}

static void cancel_move(void)
{
    const Swarm__V1__VolumeMove *move = moving_volume_at(m.view, 0);
    struct txn *x = model_begin(&m);

    (void)commit_if(x, volume_moves_cancel(m.view, move != NULL ? move->id : 0, m.now_ns, x, &err));
}

static void restore_any_volume(void)
{
    static const char *const states[] = {
        "", "current", "current", "diverged", "outdated", "unused"
    };
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__VolumeRestore *r = arbitrary_message(&a, &swarm__v1__volume_restore__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *decoded = NULL;
    json_auto_t *manifest = json_pack("{s:[]}", "Volumes");
    struct txn *x;

    for (int i = 0; i < 3; i++) {
        const struct view_node *node = view_node(m.view, PICK(n));

        json_array_append_new(json_object_get(manifest, "Volumes"),
                              json_pack("{s:s,s:s,s:s,s:s,s:s,s:s,s:s,s:i}", "Name", PICK(volumes),
                                        "NodeID", node->o->id, "Hostname", view_node_name(node),
                                        "CopyState", PICK(states), "Snapshot", HEX, "SHA256", HEX,
                                        "File", "/data.tar", "Size", 1024));
    }
    if (r->n_references == 0) /* volume_restore_of() requires one */
        return;
    for (size_t i = 0; i < r->n_references; i++)
        pb_set_string(&r->references[i], PICK(volumes));
    if (!arbitrary_one_in(&a, 4))
        pb_set_string(&r->new_name, "");
    pb_set_string(&r->lost_node,
                  arbitrary_one_in(&a, 5) ? view_node_name(view_node(m.view, PICK(n))) : "");
    r->node = flag() ? any_node() : 0;
    assert_int_equal(codec_decode(&manifest_codec, manifest, &decoded, &err), 0);
    if (volume_restore_plan(m.view, decoded, NULL, r, &err) < 0)
        return;
    reached.volume_restores++;
    volume_restore_committed(r, NULL);
    x = model_begin(&m);
    (void)commit_if(x, volume_restore_activate(m.view, r, m.now_ns, x, &err));
}

static void restore_cluster(void)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Restore *manifest = pb_new(&swarm__v1__restore__descriptor);
    struct txn *x;

    for (int i = 0; i < 6; i++) {
        Swarm__V1__RestoreVolume *entry =
            arbitrary_message(&a, &swarm__v1__restore_volume__descriptor);

        pb_set_string(&entry->name, PICK(volumes));
        if (!arbitrary_one_in(&a, 8))
            pb_set_string(&entry->node_id, view_object(m.view, PICK(n))->id);
        if (flag())
            entry->state = RESTORE_VOLUME(SAVED);
        pb_add(&manifest->n_volumes, &manifest->volumes, entry);
    }
    restore_convert(m.view, "backup", m.now_ns, x = model_begin(&m));
    model_commit(&m, x);
    for (uint64_t i = 1 + arbitrary_below(&a, 3); i > 0; i--)
        (void)join(PICK(hostnames));
    x = model_begin(&m);
    if (!commit_if(x, restore_plan(m.view, manifest, x, &err)))
        return;
    x = model_begin(&m);
    reached.cluster_restores += commit_if(x, restore_finish(m.view, 1, m.now_ns, x, &err));
}

/* ---- a seed ---- */

static int64_t step(void *arg, struct model *model, struct txn *x)
{
    (void)arg;
    return volume_moves_step(moves, model->view, model->now_ns, x);
}

static void watch(void *arg, struct model *model, const struct view_change *c)
{
    const Swarm__V1__Cluster *cluster = c->kind == VIEW_CLUSTER ? c->after : NULL;

    (void)arg;
    volume_moves_note(moves, c);
    if (c->kind == VIEW_VOLUME && consistent)
        assert_true(volume_record_is_consistent(c->after));
    reached.bindings += c->kind == VIEW_VOLUME;
    reached.commits += cluster != NULL && cluster->n_volume_moves > 0 &&
                       cluster->volume_moves[0]->stage == MOVE_STAGE(COMMITTED) &&
                       cluster->volume_moves[0]->stage_ns == (uint64_t)model->now_ns;
}

static void create_services(void)
{
    static const char *const policies[] = { NULL, "new", "new", "wait" };
    Swarm__V1__Service *all[] = { mounting(mounting(build_service("db", 2), "data"), "wal"),
                                  reader(), mounting(build_job("job", 1, 1000), "data") };

    for (size_t i = 0; i < SW_ARRAY_LEN(all); i++) {
        build_label(all[i], "swarm.lost-volume", PICK(policies));
        build_placement(all[i])->max_replicas = arbitrary_one_in(&a, 3);
        if (arbitrary_one_in(&a, 4))
            pb_free(all[i]);
        else
            (void)model_create(&m, VIEW_SERVICE, all[i]);
    }
}

static void run_seed(uint64_t seed)
{
    static void (*const events[])(void) = {
        store_any_record,       store_any_move,
        restore_store,          elect_leader,
        report_any_volumes,     report_any_volumes,
        report_any_volumes,     report_any_task_states,
        report_any_task_states, report_any_task_states,
        report_any_move_steps,  report_any_move_steps,
        change_any_node,        change_any_node,
        choose_any_copy,        cancel_move,
        restore_any_volume,
    };

    a.state = seed;
    consistent = seed % 2 == 0;
    model_init(&m, seed);
    m.orchestrator_first = true;
    moves = volume_moves_new(m.sched);
    m.step = step;
    m.watch = watch;
    for (size_t i = 0; i < SW_ARRAY_LEN(n); i++)
        n[i] = join(hostnames[i]);
    create_services();
    for (int i = 0; i < 100; i++) {
        m.now_ns += arbitrary_one_in(&a, 10) ? MODEL_S(700) : MODEL_S(6);
        numbers[0] = m.now_ns;
        numbers[1] = m.now_ns / MODEL_MS(1);
        numbers[2] = numbers[1] - 100000;
        PICK(events)();
        if (flag())
            (void)model_round(&m);
    }
    restore_cluster();
    model_fini(&m);
    volume_moves_free(moves);
}

static void volumes_accept_any_record_and_report(void **state)
{
    (void)state;
    arbitrary_seeds(TEST_ROUNDS(200), run_seed);
    if (TEST_ALL_ROUNDS)
        assert_true(reached.bindings > 500 && reached.choices > 50 && reached.commits > 3 &&
                    reached.volume_restores > 20 && reached.cluster_restores > 50);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(volumes_accept_any_record_and_report) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
