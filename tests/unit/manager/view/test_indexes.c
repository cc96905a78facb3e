/* SPDX-License-Identifier: Apache-2.0
 * The ordered indexes of the view, compared with a search of all objects. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "manager/view/sorted.h"
#include "manager/view/txn.h"
#include "proto/pb.h"

#define TASKS 3000

static struct view *view;
static uint64_t service;
static uint64_t node;
static uint64_t first; /* key of the first task; the others follow */

static uint64_t draw(void)
{
    static uint64_t counter;

    return sw_hash_u64(++counter);
}

static void fill(void *arg, void *out, size_t n)
{
    (void)arg;
    for (size_t i = 0; i < n; i++)
        ((uint8_t *)out)[i] = (uint8_t)draw();
}

static struct txn *begin(void)
{
    static const struct txn_random rnd = { fill, NULL };

    return txn_new(view_next_key(view), 1, &rnd);
}

static void commit(struct txn *x)
{
    Swarm__V1__Transaction *t = NULL;

    assert_int_equal(txn_take(x, &t), 0);
    assert_int_equal(view_apply(view, t, view_index(view) + 1), 0);
    pb_free(t);
    txn_free(x);
}

static int setup(void **state)
{
    struct txn *x;

    (void)state;
    view = view_new();
    x = begin();
    service = txn_create(x, VIEW_SERVICE, pb_new(&swarm__v1__service__descriptor));
    node = txn_create(x, VIEW_NODE, pb_new(&swarm__v1__node__descriptor));
    first = txn_next_key(x);
    for (size_t i = 0; i < TASKS; i++) {
        Swarm__V1__Task *t = pb_new(&swarm__v1__task__descriptor);

        t->service = service;
        (void)txn_create(x, VIEW_TASK, t);
    }
    commit(x);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    view_free(view);
    return 0;
}

static void the_index_agrees_with_an_array_after_random_changes(void **state)
{
    static bool present[6000]; /* entry i has the key i / 3 */
    struct sorted s = { 0 };

    (void)state;
    for (unsigned round = 0; round < 6; round++) {
        struct sorted_position at;
        const struct sorted_entry *e;
        uint64_t last = 0;
        size_t n = 0;

        for (unsigned k = 0; k < 20000; k++) {
            size_t i = draw() % SW_ARRAY_LEN(present);

            if (round % 2 != 0)
                sorted_remove(&s, i / 3, &present[i]);
            else if (!present[i])
                assert_int_equal(sorted_add(&s, i / 3, &present[i]), 0);
            present[i] = round % 2 == 0;
        }
        for (size_t i = 0; i < SW_ARRAY_LEN(present); i += 3) {
            size_t here = present[i] + present[i + 1] + present[i + 2];

            assert_int_equal(sorted_get(&s, i / 3) != NULL, here > 0);
            n += here;
        }
        assert_true(s.n_blocks <= n / 32 + 1); /* nearly empty blocks are merged */
        for (at = sorted_seek(&s, 0); (e = sorted_next(&s, &at)) != NULL; last = e->key, n--)
            assert_true(*(bool *)e->value && e->key >= last);
        assert_int_equal(n, 0);
    }
    sorted_fini(&s);
}

static void a_walk_continues_after_a_deleted_key(void **state)
{
    struct txn *x = begin();

    (void)state;
    for (uint64_t i = 1000; i < 2000; i++)
        txn_delete(x, VIEW_TASK, view_task(view, first + i)->t);
    commit(x);
    assert_int_equal(view_after(view, VIEW_TASK, 0)->key, first);
    assert_int_equal(view_after(view, VIEW_TASK, first + 1500)->key, first + 2000);
    assert_null(view_after(view, VIEW_TASK, first + TASKS - 1));
    assert_null(view_after(view, VIEW_TASK, UINT64_MAX));
}

static void a_prefix_finds_exactly_the_ids_that_start_with_it(void **state)
{
    static struct view_object *found[TASKS];
    struct sw_err err;

    (void)state;
    for (size_t len = 0; len <= SW_ID_CHARS; len++) {
        const struct view_object *o = view_object(view, first + len);
        char prefix[SW_ID_CHARS + 1] = { 0 };
        size_t n = 0;

        memcpy(prefix, o->id, len);
        sw_list_each(l, view_list(view, VIEW_TASK)) n +=
            strncmp(sw_list_entry(l, struct view_object, link)->id, prefix, len) == 0;
        assert_int_equal(view_by_prefix(view, VIEW_TASK, prefix, found, TASKS), n);
        assert_int_equal(view_by_prefix(view, VIEW_TASK, prefix, found, 1), 1);
        assert_memory_equal(found[0]->id, prefix, len);
        if (len == 0)
            continue;
        assert_int_equal(view_find(view, VIEW_TASK, prefix, found, &err), n > 1 ? SW_E_INVALID : 0);
        prefix[len - 1] = prefix[len - 1] == 'z' ? 'y' : 'z';
        if (len > 8) /* from 14 characters on, the index alone cannot tell these ids apart */
            assert_int_equal(view_find(view, VIEW_TASK, prefix, found, &err), SW_E_NOT_FOUND);
    }
    assert_int_equal(view_by_prefix(view, VIEW_TASK, "web.1", found, 1), 0);
    assert_int_equal(view_by_prefix(view, VIEW_TASK, "z", found, 1), 0); /* beyond 128 bits */
}

static void tasks_of_a_node_stay_ordered_through_assignment_and_a_rename(void **state)
{
    struct txn *x = begin();
    uint64_t key = first;
    Swarm__V1__Node *n;

    (void)state;
    for (uint64_t i = 0; i < TASKS; i++)
        txn_edit_task(x, view_task(view, first + i * 1237 % TASKS))->node = node;
    n = txn_edit_node(x, view_node(view, node));
    n->spec = pb_new(&swarm__v1__node_spec__descriptor);
    n->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    assert_int_equal(pb_set_string(&n->spec->annotations->name, "renamed"), 0);
    commit(x);
    sw_list_each(l, &view_node(view, node)->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        assert_int_equal(t->o->key, key++);
        assert_ptr_equal(t->node->o, view_by_name(view, VIEW_NODE, "renamed"));
    }
    assert_int_equal(key, first + TASKS);
    assert_int_equal(view_service(view, service)->n_tasks, TASKS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
        cmocka_unit_test(the_index_agrees_with_an_array_after_random_changes),
        T(a_walk_continues_after_a_deleted_key),
        T(a_prefix_finds_exactly_the_ids_that_start_with_it),
        T(tasks_of_a_node_stay_ordered_through_assignment_and_a_rename),
    };

    return cmocka_run_group_tests_name("view_indexes", tests, NULL, NULL);
}
