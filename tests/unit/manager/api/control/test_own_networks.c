/* SPDX-License-Identifier: Apache-2.0
 * Services on the predefined node-local networks: bridge, host and none. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "common/rules/predefined.h"
#include "manager/leader/predefined.h"
#include "proto/pb.h"
#include "tests/unit/manager/api/control/fake.h"

#define ARG  "rpc error: code = InvalidArgument desc = "
#define HOST ARG "container cannot be disconnected from host network or connected to host network: "

static int setup(void **state)
{
    int r = fake_setup(state);
    struct txn *x = model_begin(&f.m);

    predefined_step(f.m.view, x);
    assert_int_equal(txn_len(x), SW_PREDEFINED_MAX);
    model_commit(&f.m, x);
    return r;
}

static const Swarm__V1__Network *named(const char *name)
{
    return view_by_name(f.m.view, VIEW_NETWORK, name)->msg;
}

static void on(Swarm__V1__Service *s, const char *target)
{
    Swarm__V1__NetworkAttachmentSpec *a = pb_new(&swarm__v1__network_attachment_spec__descriptor);

    assert_int_equal(pb_set_string(&a->target, target), 0);
    assert_int_equal(pb_add(&s->spec->task->n_networks, &s->spec->task->networks, a), 0);
}

static void predefined_networks_are_created_once(void **state)
{
    struct txn *x = model_begin(&f.m);

    (void)state;
    predefined_step(f.m.view, x);
    assert_int_equal(txn_len(x), 0);
    txn_free(x);
    assert_string_equal(named("none")->spec->driver, "null");
    assert_string_equal(named("host")->spec->annotations->labels[0]->key,
                        "com.docker.swarm.predefined");
}

static void service_finds_them_by_name_or_node_local_id(void **state)
{
    static const char *const names[] = { "host", "HOST", NULL, "none", "bridge" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        Swarm__V1__Service *s = build_service("agent", 1);
        struct outcome o = { 0 };
        struct sw_err err = { 0 };

        on(s, names[i] != NULL ? names[i] : sw_predefined_find("host")->id);
        build_publish(s, 9100, 9100, true); /* host mode, so conflicts are left to the scheduler */
        assert_int_equal(create_anonymously(&f.c, spec_of(s), on_done, &o, &err), 0);
        decide();
        assert_int_equal(o.err.code, 0);
        model_delete(&f.m, view_by_name(f.m.view, VIEW_SERVICE, "agent")->key);
    }
}

static void host_and_none_exclude_other_networks(void **state)
{
    static const struct {
        const char *first, *second; /* NULL: publish a port instead */
        const char *text;           /* the expected error; NULL if accepted */
    } rows[] = {
        { "host", "front", HOST "the service has another network, too" },
        { "front", "host", HOST "the service has another network, too" },
        { "host", NULL, HOST "the service has a port published in ingress mode, too" },
        { "none", "front",
          ARG "container cannot be connected to multiple networks with one of the networks in "
              "private (none) mode: the service has another network, too" },
        { "bridge", "front", NULL },
        { "bridge", NULL, NULL },
    };

    (void)state;
    (void)model_network(&f.m, "front", NULL);
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        Swarm__V1__Service *s = build_service("agent", 1);
        struct outcome o = { 0 };
        struct sw_err err = { 0 };
        int r;

        on(s, rows[i].first);
        if (rows[i].second != NULL)
            on(s, rows[i].second);
        else
            build_publish(s, 8080, 80, false);
        r = create_anonymously(&f.c, spec_of(s), on_done, &o, &err);
        if (rows[i].text != NULL) {
            is_refused(r, &err, SW_E_INVALID, rows[i].text);
            continue;
        }
        assert_int_equal(r, 0);
        decide();
        model_delete(&f.m, view_by_name(f.m.view, VIEW_SERVICE, "agent")->key);
    }
}

static void predefined_networks_cannot_be_removed(void **state)
{
    struct outcome o = { 0 };
    struct sw_err err = { 0 };
    char text[200];

    (void)state;
    (void)snprintf(text, sizeof(text),
                   "rpc error: code = FailedPrecondition desc = network host (%s) is a swarm "
                   "predefined network and cannot be removed",
                   id_of(named("host")->meta->key));
    is_refused(control_network_remove(&f.c, "host", on_done, &o, &err), &err, SW_E_PRECONDITION,
               text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(x) cmocka_unit_test_setup_teardown(x, setup, fake_teardown)
        T(predefined_networks_are_created_once),
        T(service_finds_them_by_name_or_node_local_id),
        T(host_and_none_exclude_other_networks),
        T(predefined_networks_cannot_be_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
