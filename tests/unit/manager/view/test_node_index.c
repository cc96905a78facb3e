/* SPDX-License-Identifier: Apache-2.0
 * The view's indexes of managers and of node addresses. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "manager/view/node_index.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

static struct model m;

static int setup(void **state)
{
    (void)state;
    model_init(&m, 1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    model_fini(&m);
    return 0;
}

static void edit(uint64_t key, bool manager, const char *address)
{
    struct txn *x = model_begin(&m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(m.view, key));

    n->spec->desired_role = manager ? SWARM__V1__NODE_ROLE__MANAGER : SWARM__V1__NODE_ROLE__WORKER;
    assert_int_equal(pb_set_string(&n->status->addr, address), 0);
    model_commit(&m, x);
}

static void remove_node(uint64_t key)
{
    struct txn *x = model_begin(&m);

    txn_delete(x, VIEW_NODE, view_node(m.view, key)->n);
    model_commit(&m, x);
}

/* The first letter of each manager's host name. */
static const char *managers(void)
{
    static char names[8];
    size_t n = 0;

    sw_list_each(l, view_managers(m.view))
    {
        assert_true(n < sizeof(names) - 1);
        names[n++] = sw_list_entry(l, struct view_node, of_managers)->n->description->hostname[0];
    }
    names[n] = '\0';
    return names;
}

static void managers_follow_promotion_demotion_and_removal(void **state)
{
    uint64_t a = model_node(&m, "a", 1, 1);
    uint64_t b = model_node(&m, "b", 1, 1);
    uint64_t c = model_node(&m, "c", 1, 1);

    (void)state;
    assert_string_equal(managers(), "");
    edit(c, true, "10.0.0.3");
    edit(a, true, "10.0.0.1");
    edit(b, true, "10.0.0.2");
    edit(a, true, "10.0.0.4");
    assert_string_equal(managers(), "abc");
    edit(b, false, "10.0.0.2");
    assert_string_equal(managers(), "ac");
    remove_node(a);
    assert_string_equal(managers(), "c");
    view_clear(m.view);
    assert_string_equal(managers(), "");
    assert_false(view_has_node_at(m.view, "10.0.0.3"));
}

static void managers_move_with_a_swap(void **state)
{
    struct view *other = view_new();

    (void)state;
    edit(model_node(&m, "a", 1, 1), true, "10.0.0.1");
    view_swap(m.view, other);
    assert_true(sw_list_empty(view_managers(m.view)));
    assert_ptr_equal(view_managers(other)->next->next, view_managers(other));
    view_swap(m.view, other);
    assert_string_equal(managers(), "a");
    view_free(other);
}

static void shared_address_is_known_until_its_last_node_leaves(void **state)
{
    uint64_t a = model_node(&m, "a", 1, 1);
    uint64_t b = model_node(&m, "b", 1, 1);

    (void)state;
    assert_false(view_has_node_at(m.view, "192.0.2.1"));
    edit(a, false, "192.0.2.1");
    edit(b, false, "192.0.2.1");
    edit(a, false, "192.0.2.2");
    assert_true(view_has_node_at(m.view, "192.0.2.1"));
    remove_node(b);
    assert_false(view_has_node_at(m.view, "192.0.2.1"));
    assert_true(view_has_node_at(m.view, "192.0.2.2"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(managers_follow_promotion_demotion_and_removal, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(managers_move_with_a_swap, setup, teardown),
        cmocka_unit_test_setup_teardown(shared_address_is_known_until_its_last_node_leaves, setup,
                                        teardown),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
