/* SPDX-License-Identifier: Apache-2.0
 * Which node a hostname means when several have it, and which the name of a volume means. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "manager/api/api_priv.h"
#include "manager/api/volume/resolve.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

/* Return: the node's key; 0 if the name is ambiguous. */
static uint64_t find(const struct model *m)
{
    struct view_object *o = NULL;
    struct sw_err err;

    if (api_find_node(m->view, "twin", false, &o, &err) == 0)
        return o->key;
    assert_string_equal(err.msg, "node twin is ambiguous (2 matches found)");
    return 0;
}

static void hostname_means_the_only_node_that_is_not_down(void **state)
{
    struct model m;
    uint64_t old, new;

    (void)state;
    model_init(&m, 1);
    old = model_node(&m, "twin", 1, 1);
    model_node_state(&m, old, NODE_STATE(DOWN));
    assert_int_equal(find(&m), old);
    new = model_node(&m, "twin", 1, 1);
    assert_int_equal(find(&m), new);
    model_node_state(&m, old, NODE_STATE(READY));
    assert_int_equal(find(&m), 0);
    model_node_state(&m, new, NODE_STATE(DOWN));
    assert_int_equal(find(&m), old);
    model_node_state(&m, old, NODE_STATE(DOWN));
    assert_int_equal(find(&m), 0);
    model_fini(&m);
}

static void manager_that_is_down_keeps_its_hostname_ambiguous(void **state)
{
    struct model m;
    Swarm__V1__Node *edit;
    struct txn *x;
    uint64_t old;

    (void)state;
    model_init(&m, 1);
    old = model_node(&m, "twin", 1, 1);
    model_node_state(&m, old, NODE_STATE(DOWN));
    x = model_begin(&m);
    edit = txn_edit_node(x, view_node(m.view, old));
    assert_non_null(edit);
    edit->spec->desired_role = SWARM__V1__NODE_ROLE__MANAGER;
    model_commit(&m, x);
    assert_int_equal(find(&m), old);
    (void)model_node(&m, "twin", 1, 1);
    assert_int_equal(find(&m), 0);
    model_fini(&m);
}

static void report_volume(struct model *m, uint64_t node, const char *name)
{
    struct txn *x = model_begin(m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(m->view, node))->description;
    Swarm__V1__NodeVolume *v = pb_new(&swarm__v1__node_volume__descriptor);

    assert_int_equal(pb_set_string(&v->name, name), 0);
    assert_int_equal(pb_add(&d->n_volumes, &d->volumes, v), 0);
    model_commit(m, x);
}

static uint64_t holder(const struct model *m, const char *ref)
{
    struct resolved_volume found;
    struct sw_err err;

    assert_int_equal(volume_resolve(m->view, ref, &found, &err), 0);
    assert_string_equal(found.name, "data");
    return found.node->o->key;
}

static void assert_refused(const struct model *m, const char *ref, int code, const char *message)
{
    struct resolved_volume found;
    struct sw_err err;

    assert_int_equal(volume_resolve(m->view, ref, &found, &err), code);
    assert_string_equal(err.msg, message);
}

static void volume_name_must_be_qualified_unless_one_node_has_it(void **state)
{
    struct model m;
    uint64_t a, b;

    (void)state;
    model_init(&m, 1);
    a = model_node(&m, "alpha", 1, 1);
    b = model_node(&m, "beta", 1, 1);
    assert_refused(&m, "data", SW_E_NOT_FOUND, "no node has a volume named data");
    assert_int_equal(holder(&m, "beta/data"), b);
    model_node_state(&m, b, NODE_STATE(DOWN));
    assert_refused(&m, "data", SW_E_CONFLICT,
                   "volume data was not found, but may be on a node that is down or cannot report "
                   "all its volumes (beta): specify the node as NODE/data");
    report_volume(&m, a, "data");
    assert_int_equal(holder(&m, "data"), a);
    report_volume(&m, b, "data"); /* the last list of a node that is down still counts */
    assert_refused(
        &m, "data", SW_E_CONFLICT,
        "volume data exists on several nodes (alpha, beta): specify the node as NODE/data");
    assert_int_equal(holder(&m, "alpha/data"), a);
    assert_refused(&m, "gamma-1/data", SW_E_NOT_FOUND, "node gamma-1 not found");
    assert_refused(&m, "/data", SW_E_INVALID,
                   "invalid volume \"/data\": expected NAME or NODE/NAME");
    model_fini(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hostname_means_the_only_node_that_is_not_down),
        cmocka_unit_test(manager_that_is_down_keeps_its_hostname_ambiguous),
        cmocka_unit_test(volume_name_must_be_qualified_unless_one_node_has_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
