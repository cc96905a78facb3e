/* SPDX-License-Identifier: Apache-2.0
 * Requests against a cluster: what is refused, what gets in between, what two at once do. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "proto/pb.h"
#include "tests/unit/manager/api/control/fake.h"

#define ARG       "rpc error: code = InvalidArgument desc = "
#define PRE       "rpc error: code = FailedPrecondition desc = "
#define NEW(type) pb_new(&swarm__v1__##type##__descriptor)
#define GIB       (1ll << 30)
#define CPU       1000000000ll

/* ---- nodes ---- */

static uint64_t node(const char *name, bool manager)
{
    uint64_t key = model_node(&f.m, name, 1000 * CPU, 1000 * GIB);
    struct txn *x = model_begin(&f.m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(f.m.view, key));

    n->spec_base = 1; /* as registration does */
    n->spec->desired_role = manager ? SWARM__V1__NODE_ROLE__MANAGER : SWARM__V1__NODE_ROLE__WORKER;
    model_commit(&f.m, x);
    return key;
}

static Swarm__V1__NodeSpec *node_spec(bool manager, Swarm__V1__NodeAvailability a)
{
    Swarm__V1__NodeSpec *s = NEW(node_spec);

    s->annotations = NEW(annotations);
    s->availability = a;
    s->desired_role = manager ? SWARM__V1__NODE_ROLE__MANAGER : SWARM__V1__NODE_ROLE__WORKER;
    return s;
}

#define ACTIVE SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE
#define DRAIN  SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN

static void a_status_that_gets_in_between_does_not_fail_an_update_of_a_node(void **state)
{
    uint64_t n = node("n1", false);
    struct outcome o = { 0 };
    struct sw_err err;

    (void)state;
    assert_int_equal(control_node_update(&f.c, id_of(n), version_of(n), node_spec(false, DRAIN),
                                         on_done, &o, &err),
                     0);
    model_node_state(&f.m, n, NODE_STATE(DOWN));
    decide();
    assert_int_equal(o.fired, 0); /* proposed again, over the new version */
    assert_int_equal(f.n, 1);
    decide();
    assert_int_equal(o.fired, 1);
    assert_int_equal(o.err.code, 0);
    assert_string_equal(o.id, id_of(n));
    assert_int_equal(view_node(f.m.view, n)->n->spec->availability, DRAIN);
    assert_int_equal(view_node(f.m.view, n)->n->status->state, NODE_STATE(DOWN));
}

static void another_update_that_gets_in_between_does(void **state)
{
    uint64_t n = node("n1", false);
    uint64_t seen = version_of(n);
    struct outcome a = { 0 };
    struct outcome b = { 0 };
    struct sw_err err;

    (void)state;
    assert_int_equal(
        control_node_update(&f.c, id_of(n), seen, node_spec(false, DRAIN), on_done, &a, &err), 0);
    assert_int_equal(
        control_node_update(&f.c, id_of(n), seen, node_spec(true, ACTIVE), on_done, &b, &err), 0);
    decide();
    decide();
    assert_int_equal(a.err.code, 0);
    assert_int_equal(b.fired, 1);
    assert_int_equal(b.err.code, SW_E_SEQUENCE);
    assert_string_equal(b.err.msg, "rpc error: code = Unknown desc = update out of sequence");
    assert_int_equal(view_node(f.m.view, n)->n->spec->desired_role, SWARM__V1__NODE_ROLE__WORKER);
}

static void two_demotions_at_once_leave_a_manager(void **state)
{
    uint64_t n1 = node("n1", true);
    uint64_t n2 = node("n2", true);
    struct outcome a = { 0 };
    struct outcome b = { 0 };
    struct sw_err err;

    (void)state;
    assert_int_equal(control_node_update(&f.c, id_of(n1), version_of(n1), node_spec(false, ACTIVE),
                                         on_done, &a, &err),
                     0);
    assert_int_equal(control_node_update(&f.c, id_of(n2), version_of(n2), node_spec(false, ACTIVE),
                                         on_done, &b, &err),
                     0);
    decide();
    decide();
    assert_int_equal(a.err.code, 0);
    assert_int_equal(b.fired, 1);
    assert_int_equal(b.err.code, SW_E_PRECONDITION);
    assert_string_equal(b.err.msg, PRE "attempting to demote the last manager of the swarm");
    assert_int_equal(view_node(f.m.view, n2)->n->spec->desired_role, SWARM__V1__NODE_ROLE__MANAGER);
}

static void updates_of_nodes_that_are_refused(void **state)
{
    uint64_t n = node("n1", true);
    Swarm__V1__NodeSpec *s = node_spec(true, ACTIVE);
    struct outcome o = { 0 };
    struct sw_err err;

    (void)state;
    is_refused(control_node_update(&f.c, "nosuch", 1, node_spec(true, DRAIN), on_done, &o, &err),
               &err, SW_E_NOT_FOUND, "node nosuch not found");
    is_refused(control_node_update(&f.c, id_of(n), version_of(n) + 1, node_spec(true, DRAIN),
                                   on_done, &o, &err),
               &err, SW_E_SEQUENCE, "rpc error: code = Unknown desc = update out of sequence");
    is_refused(control_node_update(&f.c, id_of(n), version_of(n), node_spec(false, ACTIVE), on_done,
                                   &o, &err),
               &err, SW_E_PRECONDITION, PRE "attempting to demote the last manager of the swarm");
    assert_int_equal(pb_set_string(&s->annotations->name, "a b"), 0);
    is_refused(control_node_update(&f.c, id_of(n), version_of(n), s, on_done, &o, &err), &err,
               SW_E_INVALID, ARG "name must be valid as a DNS name component");
    assert_int_equal(o.fired, 0);
}

static void a_node_with_thousands_of_tasks_can_be_removed(void **state)
{
    uint64_t n = node("n1", false);
    uint64_t web = model_create(&f.m, VIEW_SERVICE, build_service("web", 1000));
    char text[200];
    struct outcome o = { 0 };
    struct sw_err err;

    (void)state;
    model_run(&f.m);
    assert_int_equal(view_node(f.m.view, n)->n_tasks, 1000);
    (void)snprintf(text, sizeof(text), PRE "node %s is not down and can't be removed", id_of(n));
    is_refused(control_node_remove(&f.c, id_of(n), false, on_done, &o, &err), &err,
               SW_E_PRECONDITION, text);
    assert_int_equal(control_node_remove(&f.c, id_of(n), true, on_done, &o, &err), 0);
    decide();
    assert_int_equal(o.fired, 1);
    assert_int_equal(o.err.code, 0);
    assert_true(f.transactions >= 5);
    assert_in_range(f.most_changes, 1, TXN_MAX_CHANGES);
    assert_null(view_node(f.m.view, n));
    assert_int_equal(model_count(&f.m, web, TASK_STATE(RUNNING), TASK_STATE(ORPHANED)), 1000);
}

static void a_manager_is_demoted_before_it_is_removed(void **state)
{
    uint64_t n = node("n1", true);
    struct outcome o = { 0 };
    struct sw_err err;
    char text[256];

    (void)state;
    (void)snprintf(text, sizeof(text),
                   PRE "node %s is a cluster manager and is a member of the raft cluster. It must "
                       "be demoted to worker before removal",
                   id_of(n));
    is_refused(control_node_remove(&f.c, id_of(n), true, on_done, &o, &err), &err,
               SW_E_PRECONDITION, text);
}

/* ---- services ---- */

static void a_service_without_a_name_gets_one(void **state)
{
    struct outcome o = { 0 };
    struct view_object *made;
    struct sw_err err;

    (void)state;
    assert_int_equal(create_anonymously(&f.c, spec_of(build_service("", 1)), on_done, &o, &err), 0);
    decide();
    assert_int_equal(o.err.code, 0);
    assert_int_equal(view_find(f.m.view, VIEW_SERVICE, o.id, &made, &err), 0);
    assert_non_null(strchr(made->name, '_'));
}

static void names_of_services_are_unique(void **state)
{
    struct outcome a = { 0 };
    struct outcome b = { 0 };
    struct sw_err err;

    (void)state;
    assert_int_equal(create_anonymously(&f.c, spec_of(build_service("web", 1)), on_done, &a, &err),
                     0);
    assert_int_equal(create_anonymously(&f.c, spec_of(build_service("WEB", 1)), on_done, &b, &err),
                     0);
    decide();
    decide();
    assert_int_equal(a.err.code, 0);
    assert_int_equal(b.err.code, SW_E_CONFLICT);
    assert_string_equal(b.err.msg, "rpc error: code = AlreadyExists desc = name conflicts with an "
                                   "existing object: service WEB already exists");
}

static void updates_of_services_that_are_refused(void **state)
{
    uint64_t web = model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    struct control_service_update u = { .what = "web", .version = version_of(web) };
    struct outcome o = { 0 };
    struct sw_err err;
    char text[128];

    (void)state;
    u.spec = spec_of(build_service("other", 1));
    is_refused(control_service_update(&f.c, &u, on_done, &o, &err), &err, SW_E_UNSUPPORTED,
               "rpc error: code = Unimplemented desc = renaming services is not supported");
    u.spec = spec_of(build_global("web"));
    is_refused(control_service_update(&f.c, &u, on_done, &o, &err), &err, SW_E_UNSUPPORTED,
               "rpc error: code = Unimplemented desc = service mode change is not allowed");
    u.spec = NULL;
    u.rollback = true;
    (void)snprintf(text, sizeof(text), PRE "service %s does not have a previous spec", id_of(web));
    is_refused(control_service_update(&f.c, &u, on_done, &o, &err), &err, SW_E_PRECONDITION, text);
    u.rollback = false;
    u.version++;
    u.spec = spec_of(build_service("web", 2));
    is_refused(control_service_update(&f.c, &u, on_done, &o, &err), &err, SW_E_SEQUENCE,
               "rpc error: code = Unknown desc = update out of sequence");
}

/* The allocator, the update loop and others change services all the time. */
static void what_the_system_changes_in_between_fails_no_request(void **state)
{
    Swarm__V1__Service *s = build_service("web", 1);
    uint64_t net = model_network(&f.m, "inner", NULL);
    struct control_service_update u = { .what = "web" };
    struct outcome scaled = { 0 };
    struct outcome removed[2] = { { 0 } };
    struct sw_err err;
    uint64_t web;

    (void)state;
    s->spec_base = 1; /* as with those that users create */
    web = model_create(&f.m, VIEW_SERVICE, s);
    u.version = version_of(web);
    u.spec = spec_of(build_service("web", 5));
    assert_int_equal(control_service_update(&f.c, &u, on_done, &scaled, &err), 0);
    touch(web);
    decide();
    assert_int_equal(scaled.fired, 0);
    decide();
    assert_int_equal(scaled.err.code, 0);
    assert_int_equal(view_service(f.m.view, web)->s->spec->replicated->replicas, 5);

    assert_int_equal(control_service_remove(&f.c, "web", on_done, &removed[0], &err), 0);
    assert_int_equal(control_network_remove(&f.c, "inner", on_done, &removed[1], &err), 0);
    touch(web);
    touch(net);
    for (unsigned i = 0; i < 4; i++)
        decide();
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(removed[i].fired, 1);
        assert_int_equal(removed[i].err.code, 0);
    }
    assert_null(view_object(f.m.view, web));
    assert_null(view_object(f.m.view, net));
}

/* Somebody else's update is another matter, and so is somebody who never stops. */
static void a_request_is_not_repeated_for_ever(void **state)
{
    uint64_t web = model_create(&f.m, VIEW_SERVICE, build_service("web", 1));
    struct outcome o = { 0 };
    struct sw_err err;
    unsigned n = 0;

    (void)state;
    assert_int_equal(control_service_remove(&f.c, "web", on_done, &o, &err), 0);
    for (; o.fired == 0 && n < 100; n++) {
        touch(web);
        decide();
    }
    assert_in_range(n, 2, 20);
    assert_int_equal(o.err.code, SW_E_SEQUENCE);
    assert_string_equal(o.err.msg, "rpc error: code = Unknown desc = update out of sequence");
    assert_non_null(view_object(f.m.view, web));
}

/* The digest that came with a bare name holds until a new name or a forced update. */
static void a_bare_image_name_keeps_its_meaning(void **state)
{
    static const struct {
        const char *image, *digest;
        uint64_t force;
        const char *want;
    } rows[] = {
        { "web:1", "sha256:new", 0, "sha256:old" }, /* scaled, say */
        { "web:1", "", 0, "sha256:old" },
        { "web:2", "sha256:new", 0, "sha256:new" },
        { "web:2", "sha256:newer", 1, "sha256:newer" },
    };
    Swarm__V1__Service *s = build_service("web", 1);
    struct control_service_update u = { .what = "web" };
    struct sw_err err;
    uint64_t key;

    (void)state;
    (void)pb_set_string(&s->spec->task->container->image, "web:1");
    (void)pb_set_string(&s->spec->task->container->image_digest, "sha256:old");
    key = model_create(&f.m, VIEW_SERVICE, s);
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        struct outcome done = { 0 };
        const Swarm__V1__Service *now;

        u.version = version_of(key);
        u.spec = spec_of(build_service("web", 1));
        (void)pb_set_string(&u.spec->task->container->image, rows[i].image);
        (void)pb_set_string(&u.spec->task->container->image_digest, rows[i].digest);
        u.spec->task->force_update = rows[i].force;
        assert_int_equal(control_service_update(&f.c, &u, on_done, &done, &err), 0);
        decide();
        now = view_service(f.m.view, key)->s;
        assert_string_equal(now->spec->task->container->image_digest, rows[i].want);
    }
}

/* ---- networks ---- */

static Swarm__V1__NetworkSpec *net_spec(const char *name, const char *subnet, const char *gateway)
{
    Swarm__V1__NetworkSpec *s = NEW(network_spec);

    s->annotations = NEW(annotations);
    (void)pb_set_string(&s->annotations->name, name);
    (void)pb_set_string(&s->driver, "overlay");
    if (subnet != NULL) {
        Swarm__V1__IpamConfig *c = NEW(ipam_config);

        (void)pb_set_string(&c->subnet, subnet);
        (void)pb_set_string(&c->gateway, gateway);
        s->ipam = NEW(ipam_options);
        (void)pb_add(&s->ipam->n_configs, &s->ipam->configs, c);
    }
    return s;
}

static void networks_that_are_refused(void **state)
{
    static const struct {
        const char *name, *subnet, *gateway;
        int code;
        const char *text;
    } rows[] = {
        { "", NULL, "", SW_E_INVALID, ARG "meta: name must be provided" },
        { "a b", NULL, "", SW_E_INVALID,
          ARG "network name \"a b\" must be letters, digits, '-', '_' or '.'" },
        { "INGRESS", NULL, "", SW_E_CONFLICT, "network with name INGRESS already exists" },
        { "n", "10.1.0.0", "", SW_E_INVALID,
          ARG "invalid subnet \"10.1.0.0\": an IPv4 prefix of 8 to 29 bits is wanted" },
        { "n", "10.1.0.0/30", "", SW_E_INVALID,
          ARG "invalid subnet \"10.1.0.0/30\": an IPv4 prefix of 8 to 29 bits is wanted" },
        { "n", "10.1.0.1/24", "", SW_E_INVALID,
          ARG "invalid subnet \"10.1.0.1/24\": it has host bits set" },
        { "n", "10.1.0.0/24", "10.2.0.1", SW_E_INVALID,
          ARG "gateway \"10.2.0.1\" is not an address of subnet 10.1.0.0/24" },
        { "n", "10.1.0.0/24", "10.1.0.0", SW_E_INVALID,
          ARG "gateway \"10.1.0.0\" is not an address of subnet 10.1.0.0/24" },
        { "n", "172.20.5.0/26", "", SW_E_INVALID,
          ARG "subnet 172.20.5.0/26 overlaps with network taken" },
        { "n", "172.21.9.0/24", "", SW_E_INVALID,
          ARG "subnet 172.21.9.0/24 overlaps with network wanted" },
    };
    struct outcome o = { 0 };
    struct sw_err err;

    (void)state;
    (void)model_network(&f.m, "taken", "172.20.0.0/16");
    model_settle(&f.m);
    (void)model_network(&f.m, "wanted", "172.21.0.0/16"); /* not allocated yet */
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++)
        is_refused(control_network_create(&f.c,
                                          net_spec(rows[i].name, rows[i].subnet, rows[i].gateway),
                                          on_done, &o, &err),
                   &err, rows[i].code, rows[i].text);
    assert_int_equal(
        control_network_create(&f.c, net_spec("n", "10.1.0.0/24", "10.1.0.9"), on_done, &o, &err),
        0);
    decide();
    assert_int_equal(o.err.code, 0);
}

static uint64_t service_on(const char *name, uint64_t network)
{
    Swarm__V1__Service *s = build_service(name, 1);

    build_network(s, network);
    return model_create(&f.m, VIEW_SERVICE, s);
}

static void a_network_is_held_by_services_not_by_what_they_leave_behind(void **state)
{
    uint64_t net = model_network(&f.m, "inner", NULL);
    uint64_t web = service_on("web", net);
    struct outcome o = { 0 };
    struct sw_err err;
    char text[160];

    (void)state;
    (void)node("n1", false);
    model_run(&f.m);
    (void)snprintf(text, sizeof(text), PRE "network %s is in use by service %s", id_of(net),
                   id_of(web));
    is_refused(control_network_remove(&f.c, "inner", on_done, &o, &err), &err, SW_E_PRECONDITION,
               text);
    model_delete(&f.m, web); /* its task runs on for a while */
    assert_int_equal(control_network_remove(&f.c, "inner", on_done, &o, &err), 0);
    decide();
    assert_int_equal(o.err.code, 0);
    model_run(&f.m); /* no loop stumbles over the missing network */
    assert_null(view_object(f.m.view, net));
}

/* ---- secrets, and references under way ---- */

static Swarm__V1__SecretSpec *secret_spec(const char *name, size_t len)
{
    Swarm__V1__SecretSpec *s = NEW(secret_spec);

    s->annotations = NEW(annotations);
    (void)pb_set_string(&s->annotations->name, name);
    s->data.data = sw_calloc(1, len + 1);
    s->data.len = len;
    return s;
}

static void secrets_that_are_refused(void **state)
{
    static const struct {
        const char *name;
        size_t len;
        int code;
        const char *text;
    } rows[] = {
        { "", 1, SW_E_INVALID,
          ARG "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end "
              "character must be [a-zA-Z0-9]" },
        { "a/b", 1, SW_E_INVALID,
          ARG "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end "
              "character must be [a-zA-Z0-9]" },
        { "a", 0, SW_E_INVALID,
          ARG "secret data must be larger than 0 and less than 512000 bytes" },
        { "a", 512000, SW_E_INVALID,
          ARG "secret data must be larger than 0 and less than 512000 bytes" },
    };
    struct outcome o = { 0 };
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++)
        is_refused(
            control_secret_create(&f.c, secret_spec(rows[i].name, rows[i].len), on_done, &o, &err),
            &err, rows[i].code, rows[i].text);
    assert_int_equal(control_secret_create(&f.c, secret_spec("a", 511999), on_done, &o, &err), 0);
    decide();
    assert_int_equal(o.err.code, 0);
    is_refused(control_secret_create(&f.c, secret_spec("A", 1), on_done, &o, &err), &err,
               SW_E_CONFLICT, "rpc error: code = AlreadyExists desc = secret A already exists");
}

static Swarm__V1__ServiceSpec *with_secret(const char *id, const char *name)
{
    Swarm__V1__Service *s = build_service("web", 1);
    Swarm__V1__SecretReference *r = NEW(secret_reference);

    (void)pb_set_string(&r->id, id);
    (void)pb_set_string(&r->name, name);
    (void)pb_add(&s->spec->task->container->n_secrets, &s->spec->task->container->secrets, r);
    return spec_of(s);
}

static void a_secret_cannot_go_while_a_service_that_uses_it_comes(void **state)
{
    struct outcome secret = { 0 };
    struct outcome a = { 0 };
    struct outcome b = { 0 };
    struct sw_err err;
    char text[128];

    (void)state;
    assert_int_equal(control_secret_create(&f.c, secret_spec("s", 1), on_done, &secret, &err), 0);
    decide();
    assert_int_equal(create_anonymously(&f.c, with_secret(secret.id, "s"), on_done, &a, &err), 0);
    assert_int_equal(control_data_remove(&f.c, VIEW_SECRET, "s", on_done, &b, &err), 0);
    decide();
    decide();
    assert_int_equal(a.err.code, 0);
    assert_int_equal(b.err.code, SW_E_PRECONDITION);
    (void)snprintf(text, sizeof(text), PRE "secret %s is in use by service %s", secret.id, a.id);
    assert_string_equal(b.err.msg, text);
    is_refused(control_data_remove(&f.c, VIEW_SECRET, "s", on_done, &b, &err), &err, SW_E_INVALID,
               ARG "secret 's' is in use by the following service: web");
}

static void a_service_cannot_come_when_its_secret_goes_first(void **state)
{
    struct outcome secret = { 0 };
    struct outcome a = { 0 };
    struct outcome b = { 0 };
    struct sw_err err;

    (void)state;
    assert_int_equal(control_secret_create(&f.c, secret_spec("s", 1), on_done, &secret, &err), 0);
    decide();
    assert_int_equal(control_data_remove(&f.c, VIEW_SECRET, "s", on_done, &b, &err), 0);
    assert_int_equal(create_anonymously(&f.c, with_secret(secret.id, "s"), on_done, &a, &err), 0);
    decide();
    decide();
    assert_int_equal(b.err.code, 0);
    assert_int_equal(a.err.code, SW_E_NOT_FOUND);
    assert_string_equal(a.err.msg, "secret s not found");
    is_refused(create_anonymously(&f.c, with_secret(secret.id, "s"), on_done, &a, &err), &err,
               SW_E_INVALID, ARG "secret not found: s");
}

#define T(fn) cmocka_unit_test_setup_teardown(fn, fake_setup, fake_teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(a_status_that_gets_in_between_does_not_fail_an_update_of_a_node),
        T(another_update_that_gets_in_between_does),
        T(two_demotions_at_once_leave_a_manager),
        T(updates_of_nodes_that_are_refused),
        T(a_node_with_thousands_of_tasks_can_be_removed),
        T(a_manager_is_demoted_before_it_is_removed),
        T(a_service_without_a_name_gets_one),
        T(names_of_services_are_unique),
        T(updates_of_services_that_are_refused),
        T(what_the_system_changes_in_between_fails_no_request),
        T(a_request_is_not_repeated_for_ever),
        T(a_bare_image_name_keeps_its_meaning),
        T(networks_that_are_refused),
        T(a_network_is_held_by_services_not_by_what_they_leave_behind),
        T(secrets_that_are_refused),
        T(a_secret_cannot_go_while_a_service_that_uses_it_comes),
        T(a_service_cannot_come_when_its_secret_goes_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
