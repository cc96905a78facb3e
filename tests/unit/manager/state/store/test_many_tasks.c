/* SPDX-License-Identifier: Apache-2.0
 * The store with many tasks: removal in steps, snapshots during writes, and failing allocations. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>
#include <sqlite3.h>

#include "common/base/alloc.h"
#include "manager/state/store/snapshot.h"
#include "manager/view/node_index.h"
#include "manager/view/status.h"
#include "manager/view/txn.h"
#include "proto/pb.h"
#include "tests/lib/test_heap.h"
#include "tests/unit/manager/state/store/take_snapshot.h"

#define STATE(name) SWARM__V1__TASK_STATE__TASK_##name
#define NETWORK     77

static struct {
    struct test_heap heap;
    struct view *view;
    struct store *store;
    struct sw_err err;
    struct sw_err result;
    struct sw_buf entry;
    uint64_t random;
    uint64_t service;
    uint64_t node;
    uint64_t first; /* key of the first task; the others follow */
} f;

static void fill(void *arg, void *out, size_t n)
{
    (void)arg;
    for (size_t i = 0; i < n; i++)
        ((uint8_t *)out)[i] = (uint8_t)sw_hash_u64(++f.random);
}

static int setup(void **state)
{
    (void)state;
    memset(&f, 0, sizeof(f));
    test_heap_init(&f.heap);
    f.view = view_new();
    assert_int_equal(store_new(&f.store, f.view, &f.err), 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    sw_buf_fini(&f.entry);
    store_free(f.store);
    view_free(f.view);
    test_heap_check(&f.heap);
    test_heap_fini(&f.heap);
    return 0;
}

static struct txn *begin(void)
{
    static const struct txn_random rnd = { fill, NULL };

    return txn_new(view_next_key(f.view), 1000 + (int64_t)view_index(f.view), &rnd);
}

static void encode(struct txn *x)
{
    Swarm__V1__Transaction *t = NULL;

    sw_buf_clear(&f.entry);
    assert_int_equal(txn_take(x, &t), 0);
    assert_int_equal(pb_pack(t, &f.entry), 0);
    pb_free(t);
    txn_free(x);
}

static int apply_step(void)
{
    return store_apply_step(f.store, view_index(f.view) + 1, f.entry.data, f.entry.len, &f.result,
                            &f.err);
}

/* Return: the code of the refusal, or 0. */
static int commit(struct txn *x)
{
    encode(x);
    assert_int_equal(
        store_apply(f.store, view_index(f.view) + 1, f.entry.data, f.entry.len, &f.result, &f.err),
        0);
    return f.result.code;
}

static Swarm__V1__Task *new_task(uint32_t addr)
{
    Swarm__V1__Task *t = pb_new(&swarm__v1__task__descriptor);
    Swarm__V1__NetworkAttachment *a = pb_new(&swarm__v1__network_attachment__descriptor);

    t->service = f.service;
    t->node = f.node;
    a->network = NETWORK;
    a->addr = addr;
    assert_int_equal(pb_add(&t->n_networks, &t->networks, a), 0);
    status_write(t, STATE(ASSIGNED), 1, "assigned", "");
    return t;
}

/* One service with a specification of 1,000 bytes, one node, and @n tasks with addresses 1 to @n. */
static void populate(uint32_t n)
{
    Swarm__V1__Service *s = pb_new(&swarm__v1__service__descriptor);
    struct txn *x = begin();
    char image[1001] = { 0 };

    memset(image, 'i', sizeof(image) - 1);
    s->spec = pb_new(&swarm__v1__service_spec__descriptor);
    s->spec->task = pb_new(&swarm__v1__task_spec__descriptor);
    s->spec->task->container = pb_new(&swarm__v1__container_spec__descriptor);
    assert_int_equal(pb_set_string(&s->spec->task->container->image, image), 0);
    f.service = txn_create(x, VIEW_SERVICE, s);
    f.node = txn_create(x, VIEW_NODE, pb_new(&swarm__v1__node__descriptor));
    f.first = txn_next_key(x);
    for (uint32_t i = 1; i <= n; i++)
        (void)txn_create(x, VIEW_TASK, new_task(i));
    assert_int_equal(commit(x), 0);
}

static void report(struct txn *x, uint64_t task, Swarm__V1__TaskState state)
{
    Swarm__V1__TaskStatus *s = pb_new(&swarm__v1__task_status__descriptor);

    s->state = state;
    txn_task_status(x, task, s);
}

static struct txn *deletion_of(uint64_t key)
{
    const struct view_object *o = view_object(f.view, key);
    struct txn *x = begin();

    txn_delete(x, o->kind, o->msg);
    return x;
}

/* A hash of all objects and of the position. */
static uint64_t digest(const struct view *v)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    for (unsigned k = 0; k < VIEW_KINDS; k++) {
        sw_list_each(l, view_list(v, (enum view_kind)k))
            assert_int_equal(pb_pack(sw_list_entry(l, struct view_object, link)->msg, &b), 0);
    }
    return sw_hash_bytes(b.data, b.len) ^ sw_hash_u64(view_index(v) << 32 | view_next_key(v));
}

static void count_change(void *arg, const struct view *v, const struct view_change *c)
{
    (void)v;
    (void)c;
    ++*(size_t *)arg;
}

/* ---- removal --------------------------------------------------------------------------------- */

static void a_large_service_is_removed_in_bounded_steps(void **state)
{
    size_t changes = 0;
    struct view_observer observer = { .on_change = count_change, .arg = &changes };
    struct store_snapshot *snap = NULL;
    size_t bytes;

    (void)state;
    populate(3500);
    encode(deletion_of(f.service));
    view_observe(f.view, &observer);
    bytes = f.heap.bytes;
    for (size_t step = 1; step <= 3; step++) {
        assert_int_equal(apply_step(), STORE_AGAIN);
        assert_int_equal(changes, step * 1000);
        assert_int_equal(view_index(f.view), 1);
        assert_int_equal(store_snapshot_begin(&snap, f.store, &f.err), SW_E_UNAVAILABLE);
    }
    assert_int_equal(apply_step(), 0);
    view_unobserve(&observer);
    assert_int_equal(changes, 3501);
    assert_null(view_service(f.view, f.service));
    assert_true(f.heap.bytes < bytes + 10000); /* one copy of the specification, not 3,500 */
    for (uint64_t i = 0; i < 3500; i++) {
        const struct view_task *t = view_task(f.view, f.first + i);

        /* Earlier builds derive the same version, time and origin from this entry. */
        assert_null(t->service);
        assert_int_equal(t->t->meta->version, 2);
        assert_int_equal(t->t->meta->updated_ns, 1001);
        assert_int_equal(strlen(t->t->origin->spec->container->image), 1000);
    }
    assert_int_equal(store_verify(f.store, &f.err), 0);
}

static void a_node_with_many_tasks_is_removed_in_steps(void **state)
{
    (void)state;
    populate(1500);
    encode(deletion_of(f.node));
    assert_int_equal(apply_step(), STORE_AGAIN);
    assert_int_equal(view_node(f.view, f.node)->n_tasks, 500);
    assert_int_equal(apply_step(), 0);
    assert_null(view_task(f.view, f.first + 1499)->node);
    assert_int_equal(view_task(f.view, f.first + 1499)->t->meta->version, 1);
}

static void origins_stay_shared_after_updates_and_a_restore(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf snap = SW_BUF_INIT;
    struct txn *x;

    (void)state;
    populate(2);
    assert_int_equal(commit(deletion_of(f.service)), 0);
    x = begin();
    txn_edit_task(x, view_task(f.view, f.first))->desired = STATE(REMOVE);
    assert_int_equal(commit(x), 0);
    for (int round = 0; round < 2; round++) {
        assert_non_null(view_task(f.view, f.first)->t->origin);
        assert_ptr_equal(view_task(f.view, f.first)->t->origin,
                         view_task(f.view, f.first + 1)->t->origin);
        sw_buf_clear(&snap);
        assert_int_equal(take_snapshot(f.store, &snap, &f.err), 0);
        assert_int_equal(store_restore(f.store, snap.data, snap.len, &f.err), 0);
    }
}

static void a_restore_replaces_a_partly_applied_entry(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf snap = SW_BUF_INIT;
    uint64_t before;

    (void)state;
    populate(1500);
    before = digest(f.view);
    assert_int_equal(take_snapshot(f.store, &snap, &f.err), 0);
    encode(deletion_of(f.service));
    assert_int_equal(apply_step(), STORE_AGAIN);
    assert_int_equal(store_restore(f.store, snap.data, snap.len, &f.err), 0);
    assert_false(store_is_applying(f.store));
    assert_int_equal(digest(f.view), before);
}

/* ---- constraints ----------------------------------------------------------------------------- */

static void addresses_follow_the_order_of_changes_in_a_transaction(void **state)
{
    struct txn *x;

    (void)state;
    populate(2);
    x = begin(); /* the update takes back the address that the status has released */
    report(x, f.first, STATE(FAILED));
    txn_edit_task(x, view_task(f.view, f.first))->slot = 9;
    (void)txn_create(x, VIEW_TASK, new_task(1));
    assert_int_equal(commit(x), SW_E_CONFLICT);
    x = begin();
    report(x, f.first, STATE(FAILED));
    txn_edit_task(x, view_task(f.view, f.first + 1))->networks[0]->addr = 1;
    (void)txn_create(x, VIEW_TASK, new_task(2));
    assert_int_equal(commit(x), 0);
    assert_int_equal(store_verify(f.store, &f.err), 0);
}

static void two_tasks_never_share_an_id(void **state)
{
    uint64_t random;
    struct txn *x;

    (void)state;
    populate(0);
    random = f.random;
    x = begin();
    (void)txn_create(x, VIEW_TASK, new_task(1));
    f.random = random;
    (void)txn_create(x, VIEW_TASK, new_task(2));
    assert_int_equal(commit(x), SW_E_CONFLICT);
    for (uint32_t i = 1; i <= 2; i++) {
        x = begin();
        f.random = random;
        (void)txn_create(x, VIEW_TASK, new_task(i));
        assert_int_equal(commit(x), i == 1 ? 0 : SW_E_CONFLICT);
    }
    assert_string_equal(f.result.msg, "task is already in use");
}

/* ---- snapshots ------------------------------------------------------------------------------- */

/* Changes tasks before and after the snapshot's position in the list, and the other objects. */
static void write_everywhere(uint32_t round, uint32_t n)
{
    struct txn *x = begin();

    for (uint64_t i = (uint64_t)round * 3; i + 2 < n; i += 300) {
        report(x, f.first + i, round % 2 != 0 ? STATE(RUNNING) : STATE(FAILED));
        txn_edit_task(x, view_task(f.view, f.first + i + 1))->slot++;
        txn_delete(x, VIEW_TASK, view_task(f.view, f.first + i + 2)->t);
    }
    txn_edit_task(x, view_task(f.view, f.first + n - 1))->slot++;
    txn_edit_node(x, view_node(f.view, f.node))->data_epoch++;
    (void)txn_create(x, VIEW_TASK, new_task(n + 1 + round));
    assert_int_equal(commit(x), 0);
}

static void a_snapshot_holds_the_state_at_its_start_while_writes_continue(void **state)
{
    const uint32_t n = 4 * STORE_SNAPSHOT_STEP_TASKS + 100;
    struct store_snapshot *snap = NULL;
    uint32_t steps = 0;
    uint64_t before;
    uint8_t *data;
    size_t len;
    int r;

    (void)state;
    populate(n);
    before = digest(f.view);
    assert_int_equal(store_snapshot_begin(&snap, f.store, &f.err), 0);
    while ((r = store_snapshot_step(snap, &f.err)) > 0) {
        write_everywhere(steps++, n);
        if (steps == 3)
            assert_int_equal(commit(deletion_of(f.service)), 0);
        assert_int_equal(store_snapshot_work(snap, &f.err), 0);
    }
    assert_int_equal(r, 0);
    assert_int_equal(steps, 5);
    assert_int_equal(store_verify(f.store, &f.err), 0);
    data = store_snapshot_data(snap, &len);
    assert_int_equal(store_check(data, len, &f.err), 0);
    assert_int_equal(store_restore(f.store, data, len, &f.err), 0);
    store_snapshot_free(snap);
    assert_int_equal(digest(f.view), before);
    assert_int_equal(store_verify(f.store, &f.err), 0);
}

static void the_list_of_managers_is_valid_after_a_restore(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf snap = SW_BUF_INIT;
    const struct sw_list *head = view_managers(f.view);
    struct txn *x;

    (void)state;
    populate(0);
    x = begin();
    txn_edit_node(x, view_node(f.view, f.node))->role = SWARM__V1__NODE_ROLE__MANAGER;
    assert_int_equal(commit(x), 0);
    assert_int_equal(take_snapshot(f.store, &snap, &f.err), 0);
    assert_int_equal(store_restore(f.store, snap.data, snap.len, &f.err), 0);
    assert_ptr_equal(head->next, &view_node(f.view, f.node)->of_managers);
    assert_ptr_equal(head->next->next, head);
}

static void a_restore_ends_a_snapshot_in_progress(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf other = SW_BUF_INIT;
    struct store_snapshot *snap = NULL;

    (void)state;
    populate(2);
    assert_int_equal(take_snapshot(f.store, &other, &f.err), 0);
    assert_int_equal(store_snapshot_begin(&snap, f.store, &f.err), 0);
    assert_int_equal(store_restore(f.store, other.data, other.len, &f.err), 0);
    assert_int_equal(store_snapshot_step(snap, &f.err), SW_E_UNAVAILABLE);
    store_snapshot_free(snap);
}

static int64_t query(sqlite3 *db, const char *sql)
{
    sqlite3_stmt *s = NULL;
    int64_t value;

    assert_int_equal(sqlite3_prepare_v2(db, sql, -1, &s, NULL), SQLITE_OK);
    assert_int_equal(sqlite3_step(s), SQLITE_ROW);
    value = sqlite3_column_int64(s, 0);
    assert_int_equal(sqlite3_finalize(s), SQLITE_OK);
    return value;
}

/* The previous release reads it too. */
static void a_snapshot_is_a_complete_database_of_format_1(void **state)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf snap = SW_BUF_INIT;
    sqlite3 *db = NULL;

    (void)state;
    populate(300);
    assert_int_equal(commit(deletion_of(f.service)), 0);
    assert_int_equal(take_snapshot(f.store, &snap, &f.err), 0);
    assert_int_equal(sqlite3_open(":memory:", &db), SQLITE_OK);
    assert_int_equal(sqlite3_deserialize(db, "main", snap.data, snap.len, snap.len, 0), SQLITE_OK);
    assert_int_equal(query(db, "SELECT integrity_check = 'ok' FROM pragma_integrity_check"), 1);
    assert_int_equal(query(db, "PRAGMA user_version"), 1);
    assert_int_equal(query(db, "SELECT idx FROM position"), 2);
    assert_int_equal(query(db, "SELECT next_key FROM position"), 303);
    assert_int_equal(query(db, "SELECT count(*) FROM tasks JOIN addrs ON owner = key WHERE version "
                               "= 2 AND length(data) > 1000 AND status IS NOT NULL"),
                     300);
    assert_int_equal(sqlite3_close(db), SQLITE_OK);
}

/* ---- failing allocations --------------------------------------------------------------------- */

static void a_failed_snapshot_or_restore_leaves_the_store_unchanged(void **state)
{
    uint64_t before;
    size_t failures;
    size_t nth = 0;

    (void)state;
    populate(5);
    assert_int_equal(commit(deletion_of(f.service)), 0);
    before = digest(f.view);
    do {
        SW_CLEANUP(sw_buf_fini) struct sw_buf snap = SW_BUF_INIT;
        size_t allocations = f.heap.total;
        int r;

        failures = f.heap.failures;
        test_heap_fail_nth(&f.heap, ++nth);
        r = take_snapshot(f.store, &snap, &f.err);
        if (r == 0)
            r = store_restore(f.store, snap.data, snap.len, &f.err);
        /* Only sw_try_*() counts down. Any other allocation could end the process. */
        if (f.heap.failures == failures)
            assert_int_equal(f.heap.total - allocations, nth - f.heap.fail_in);
        test_heap_fail_nth(&f.heap, 0);
        assert_true(r == 0 || f.heap.failures > failures);
        assert_int_equal(digest(f.view), before);
        assert_int_equal(store_verify(f.store, &f.err), 0);
    } while (f.heap.failures > failures);
    assert_true(nth > 50);
}

static void running_out_of_memory_during_a_removal_is_fatal_and_leaks_nothing(void **state)
{
    bool failed = true;

    for (size_t nth = 1; failed; nth++) {
        struct txn *x;
        int r;

        populate(3);
        x = deletion_of(f.service);
        txn_edit_task(x, view_task(f.view, f.first))->desired = STATE(REMOVE);
        (void)txn_create(x, VIEW_TASK, new_task(9));
        encode(x);
        test_heap_fail_nth(&f.heap, nth);
        r = apply_step();
        failed = f.heap.failures > 0;
        assert_true(r < 0 ? failed : view_task(f.view, f.first + 2)->t->origin != NULL);
        (void)teardown(state);
        (void)setup(state);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        T(a_large_service_is_removed_in_bounded_steps),
        T(a_node_with_many_tasks_is_removed_in_steps),
        T(origins_stay_shared_after_updates_and_a_restore),
        T(a_restore_replaces_a_partly_applied_entry),
        T(addresses_follow_the_order_of_changes_in_a_transaction),
        T(two_tasks_never_share_an_id),
        T(a_snapshot_holds_the_state_at_its_start_while_writes_continue),
        T(the_list_of_managers_is_valid_after_a_restore),
        T(a_restore_ends_a_snapshot_in_progress),
        T(a_snapshot_is_a_complete_database_of_format_1),
        T(a_failed_snapshot_or_restore_leaves_the_store_unchanged),
        T(running_out_of_memory_during_a_removal_is_fatal_and_leaks_nothing),
    };

    return cmocka_run_group_tests_name("store_scale", tests, NULL, NULL);
}
