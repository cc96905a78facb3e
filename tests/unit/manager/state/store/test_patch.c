/* SPDX-License-Identifier: Apache-2.0
 * The size of entries, from the proposer through the log into the store: node updates as patches,
 * and services that are too large. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "manager/leader/proposer.h"
#include "manager/view/patch.h"
#include "manager/view/rollout.h"
#include "proto/pb.h"
#include "tests/lib/test_heap.h"

static struct fixture {
    struct view *view;
    struct store *store;
    struct proposer *proposer;
    uint64_t index;
    uint64_t node;
    struct sw_buf entry; /* the last proposed entry */
    consensus_done_cb *done;
    void *arg;
} f;

int consensus_propose(struct consensus *c, const void *data, size_t len, consensus_done_cb *done,
                      void *arg, struct sw_err *err)
{
    (void)c;
    (void)err;
    sw_buf_clear(&f.entry);
    sw_buf_add(&f.entry, data, len);
    f.done = done;
    f.arg = arg;
    return 0;
}

static void on_done(void *arg, uint64_t index, const struct sw_err *err)
{
    (void)arg;
    (void)index;
    assert_int_equal(err->code, 0);
}

static int apply(void)
{
    struct sw_err result;
    struct sw_err err;

    assert_int_equal(store_apply(f.store, ++f.index, f.entry.data, f.entry.len, &result, &err), 0);
    assert_int_equal(store_verify(f.store, &err), 0);
    return result.code;
}

static struct txn *begin(void)
{
    return txn_new(proposer_keys(f.proposer), 1000, proposer_random());
}

static void commit(struct txn *x)
{
    struct sw_err err;
    int result;

    assert_int_equal(proposer_propose_all(f.proposer, x, on_done, NULL, &err), 0);
    result = apply();
    f.done(f.arg, 0, f.index, result);
}

static void set_images(Swarm__V1__NodeDescription *d, unsigned n, unsigned step, unsigned without)
{
    while (d->n_images > 0)
        sw_free(d->images[--d->n_images]);
    for (unsigned i = 0; i < n; i++) {
        if (i != without)
            assert_int_equal(
                pb_add(&d->n_images, &d->images, sw_asprintf("sha256:%064u", i * step % n)), 0);
    }
}

static void begin_cluster(void)
{
    Swarm__V1__Cluster *c = pb_new(&swarm__v1__cluster__descriptor);
    Swarm__V1__Node *n = pb_new(&swarm__v1__node__descriptor);
    struct sw_err err;
    struct txn *x;

    f = (struct fixture){ .view = view_new() };
    assert_int_equal(store_new(&f.store, f.view, &err), 0);
    f.proposer = proposer_new(f.store, f.view, NULL, NULL);
    proposer_attach(f.proposer, (struct consensus *)&f);
    n->description = pb_new(&swarm__v1__node_description__descriptor);
    n->description->hostname = sw_strdup("a rather long name");
    set_images(n->description, 800, 1, 400);
    x = begin();
    (void)txn_create(x, VIEW_CLUSTER, c);
    f.node = txn_create(x, VIEW_NODE, n);
    commit(x);
}

static int teardown(void **state)
{
    (void)state;
    proposer_free(f.proposer);
    store_free(f.store);
    view_free(f.view);
    sw_buf_fini(&f.entry);
    return 0;
}

static Swarm__V1__Node *copy(void)
{
    return pb_clone(view_node(f.view, f.node)->n);
}

/* Return: the size of the log entry. */
static size_t write_node(Swarm__V1__Node *n)
{
    struct txn *x = begin();

    txn_update(x, VIEW_NODE, pb_clone(n));
    commit(x);
    n->meta->version = f.index;
    assert_true(pb_equal(n, view_node(f.view, f.node)->n));
    return f.entry.len;
}

static void only_what_changed_is_in_the_log(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Node *n = NULL;

    (void)state;
    begin_cluster();
    n = copy();
    set_images(n->description, 800, 1, 800); /* one more, in the middle */
    assert_in_range(write_node(n), 73, 200);
    set_images(n->description, 800, 1, 0);
    assert_in_range(write_node(n), 1, 100);
    n->data_epoch = 7;
    assert_in_range(write_node(n), 1, 100);
    n->data_epoch = 0;
    set_images(n->description, 800, 7, 0); /* another order */
    assert_in_range(write_node(n), 1, 10000);
    set_images(n->description, 0, 1, 0);
    assert_int_equal(pb_set_string(&n->description->hostname, ""), 0);
    assert_in_range(write_node(n), 1, 100);
}

static void unknown_fields_are_preserved(void **state)
{
    static const uint8_t later[] = "\xa2\x06\x08"
                                   "abcdefgh"
                                   "\x99\x06"
                                   "12345678"
                                   "\xa2\x06\x08"
                                   "ijklmnop"; /* fields 100, 99, 100 */
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Node *n = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    const Swarm__V1__NodeDescription *d;
    struct sw_err err;

    (void)state;
    begin_cluster();
    n = copy();
    assert_int_equal(pb_pack(n->description, &bytes), 0);
    sw_buf_add(&bytes, later, sizeof(later) - 1);
    pb_free(n->description);
    assert_int_equal(pb_unpack(&swarm__v1__node_description__descriptor, bytes.data, bytes.len,
                               &n->description, &err),
                     0);
    for (uint32_t i = 1; i <= 2; i++) {
        struct txn *x = begin();

        n->description->data_port = i;
        n->meta->version = f.index;
        txn_update(x, VIEW_NODE, pb_clone(n));
        commit(x);
        d = view_node(f.view, f.node)->n->description;
        assert_int_equal(d->base.n_unknown_fields, 3);
        assert_memory_equal(d->base.unknown_fields[2].data + 1, "ijklmnop", 8);
        assert_in_range(f.entry.len, 1, 150);
    }
}

static void a_patch_of_another_version_is_refused(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Node *n = NULL;

    (void)state;
    begin_cluster();
    n = copy();
    set_images(n->description, 800, 1, 3);
    (void)write_node(n);
    assert_int_equal(apply(), SW_E_SEQUENCE);
    assert_true(pb_equal(n, view_node(f.view, f.node)->n));
}

/* The other managers apply the entry, so a manager that skipped it would diverge permanently. */
static void out_of_memory_fails_the_apply_instead_of_skipping_it(void **state)
{
    static struct test_heap heap;
    bool starved = true;

    for (size_t nth = 1; starved; nth++) {
        struct sw_err result;
        struct sw_err err;
        struct txn *x;
        int r;

        test_heap_init(&heap);
        begin_cluster();
        x = begin();
        txn_edit_node(x, view_node(f.view, f.node))->data_epoch = 7;
        assert_int_equal(proposer_propose_all(f.proposer, x, on_done, NULL, &err), 0);
        test_heap_fail_nth(&heap, nth);
        r = store_apply(f.store, ++f.index, f.entry.data, f.entry.len, &result, &err);
        starved = heap.failures > 0;
        test_heap_fail_nth(&heap, 0);
        assert_true(r < 0 ? starved : view_node(f.view, f.node)->n->data_epoch == 7);
        f.done(f.arg, 0, f.index, 0);
        teardown(state);
        test_heap_check(&heap);
        test_heap_fini(&heap);
        nth += nth > 60 && nth < 800 ? 100 : 0; /* the allocations for images are all alike */
    }
}

static void patches_of_one_entry_expand_to_a_bounded_size(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Transaction *t = NULL;
    struct sw_err err;
    struct txn *x;

    (void)state;
    begin_cluster();
    x = begin();
    txn_edit_node(x, view_node(f.view, f.node))->data_epoch = 7;
    assert_int_equal(txn_take(x, &t), 0);
    txn_free(x);
    patch_shrink(f.view, t);
    while (t->n_changes < 400) /* each expands to 58 kB */
        pb_add(&t->n_changes, &t->changes, pb_clone(t->changes[0]));
    assert_int_equal(patch_restore(f.view, t, &err), SW_E_PROTOCOL);
    assert_int_equal(t->changes[399]->object_case, SWARM__V1__CHANGE__OBJECT_NODE_PATCH);
}

static uint64_t create_service(int bytes)
{
    Swarm__V1__Service *s = pb_new(&swarm__v1__service__descriptor);
    Swarm__V1__ContainerSpec *c = pb_new(&swarm__v1__container_spec__descriptor);
    struct txn *x = begin();
    uint64_t key;

    pb_add(&c->n_env, &c->env, sw_asprintf("A=%*s", bytes, ""));
    s->spec = pb_new(&swarm__v1__service_spec__descriptor);
    s->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    s->spec->annotations->name = sw_strdup("web");
    s->spec->task = pb_new(&swarm__v1__task_spec__descriptor);
    s->spec->task->container = c;
    key = txn_create(x, VIEW_SERVICE, s);
    commit(x);
    return key;
}

static void update_of_a_large_service_names_the_limit_and_removal_works(void **state)
{
    const struct view_service *web;
    Swarm__V1__Service *edit;
    struct sw_err err;
    struct txn *x;

    (void)state;
    begin_cluster();
    web = view_service(f.view, create_service(900000));
    x = begin();
    edit = txn_edit_service(x, web);
    rollout_keep_version(edit);
    edit->previous_spec = pb_clone(edit->spec);
    assert_int_equal(proposer_propose_all(f.proposer, x, on_done, NULL, &err), SW_E_INVALID);
    assert_non_null(strstr(err.msg, "service web is too large"));
    assert_non_null(strstr(err.msg, "the limit is 2 MiB, including its previous specification"));
    assert_non_null(strstr(err.msg, "to configs"));
    x = begin();
    txn_delete(x, VIEW_SERVICE, web->s);
    commit(x);
    assert_int_equal(view_count(f.view, VIEW_SERVICE), 0);
}

static void control_loops_can_add_a_status_to_the_largest_service(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Transaction *t = NULL;
    const struct view_service *web;
    struct sw_err err;
    struct txn *x;

    (void)state;
    begin_cluster();
    web = view_service(f.view, create_service((2 << 20) - 100));
    x = begin();
    txn_edit_service(x, web)->allocation_error = sw_asprintf("%500s", "");
    assert_int_equal(txn_take(x, &t), 0);
    txn_free(x);
    assert_int_equal(proposer_propose(f.proposer, t, on_done, NULL, &err), 0);
    assert_true(f.entry.len > 2 << 20);
    assert_int_equal(apply(), 0);
    f.done(f.arg, 0, f.index, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_teardown(x, teardown)
        T(only_what_changed_is_in_the_log),
        T(unknown_fields_are_preserved),
        T(a_patch_of_another_version_is_refused),
        cmocka_unit_test(out_of_memory_fails_the_apply_instead_of_skipping_it),
        T(patches_of_one_entry_expand_to_a_bounded_size),
        T(update_of_a_large_service_names_the_limit_and_removal_works),
        T(control_loops_can_add_a_status_to_the_largest_service),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
