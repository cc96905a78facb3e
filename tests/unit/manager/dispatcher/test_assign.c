/* SPDX-License-Identifier: Apache-2.0
 * An assignment carries every field of its task. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "manager/dispatcher/assign.h"
#include "proto/pb.h"
#include "tests/sim/model.h"
#include "tests/unit/manager/dispatcher/expected.h"

#define GIB (1ll << 30)
#define CPU 1000000000ll

static void assignment_has_every_field_of_the_task(void **state)
{
    struct model m;
    Swarm__V1__Service *s = build_service("web", 1);
    Swarm__V1__Label label = SWARM__V1__LABEL__INIT;
    Swarm__V1__AssignedTask *a;
    const struct view_task *t;
    uint64_t node, net, web;
    struct txn *x;
    char name[64];

    (void)state;
    model_init(&m, 3);
    node = model_node(&m, "n0", 4 * CPU, 8 * GIB);
    net = model_network(&m, "front", "10.5.0.0/24");
    label.key = (char[]){ "tier" };
    label.value = (char[]){ "1" };
    assert_int_equal(
        pb_add(&s->spec->annotations->n_labels, &s->spec->annotations->labels, pb_clone(&label)),
        0);
    build_network(s, net);
    build_publish(s, 8080, 80, true);
    web = model_create(&m, VIEW_SERVICE, s);
    model_run(&m);
    t = view_task(m.view, model_in_slot(&m, web, 1));
    x = model_begin(&m);
    ((Swarm__V1__Task *)txn_edit(x, t->o))->in_place = true;
    model_commit(&m, x);

    a = expected_task(t);
    (void)snprintf(name, sizeof(name), "web.1.%s", t->o->id);
    assert_int_equal(a->key, t->o->key);
    assert_string_equal(a->id, t->o->id);
    assert_string_equal(a->name, name);
    assert_string_equal(a->service_name, "web");
    assert_string_equal(a->service_id, view_object(m.view, web)->id);
    assert_string_equal(a->node_id, view_object(m.view, node)->id);
    assert_int_equal(a->service, web);
    assert_int_equal(a->slot, 1);
    assert_int_equal(a->spec_version, 1);
    assert_int_equal(a->desired, TASK_STATE(RUNNING));
    assert_int_equal(a->state, TASK_STATE(RUNNING));
    assert_true(a->in_place);
    assert_string_equal(a->spec->container->image, "nginx:1");
    assert_int_equal(a->n_networks, 1);
    assert_int_equal(a->networks[0]->network, net);
    assert_int_equal(a->networks[0]->addr >> 8, 0x0a0500);
    assert_int_equal(a->n_ports, 1);
    assert_int_equal(a->ports[0]->published, 8080);
    assert_int_equal(a->ports[0]->target, 80);
    assert_int_equal(a->n_service_labels, 1);
    assert_string_equal(a->service_labels[0]->value, "1");
    pb_free(a);
    model_fini(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(assignment_has_every_field_of_the_task) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
