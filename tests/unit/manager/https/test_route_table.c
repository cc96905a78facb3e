/* SPDX-License-Identifier: Apache-2.0
 * From labels to the updates that a node gets, and to the stored status. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/crypto/secret.h"
#include "manager/api/control/https/settings.h"
#include "manager/https/certs/records.h"
#include "manager/https/policy/auth.h"
#include "manager/https/policy/labels.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/https/policy/status.h"
#include "manager/https/policy/traefik.h"
#include "manager/view/https/settings.h"
#include "manager/view/rollout.h"
#include "manager/view/update/attempt.h"
#include "proto/pb.h"
#include "tests/lib/test_arbitrary.h"
#include "tests/lib/test_rounds.h"
#include "tests/sim/model.h"

static struct model m;
static struct proxy_state proxies;
static struct proxy_reader reader;
static struct route_table *table;
static struct backend_failures failures;
static struct route_outcomes outcomes;
static Swarm__V1__HttpsUpdate *update;
static unsigned n_marked;
static int n_wanted; /* hosts for which the leader wants a certificate */

static void watch(void *arg, struct model *model, const struct view_change *c)
{
    (void)arg;
    (void)model;
    (void)route_table_note(table, c);
}

static void want(void *arg, const char *host, bool wanted)
{
    (void)arg;
    (void)host;
    n_wanted += wanted ? 1 : -1;
}

static void mark(void *arg, uint64_t service)
{
    (void)arg;
    (void)service;
    n_marked++;
}

static void start_leader(void)
{
    n_wanted = 0;
    proxy_state_init(&proxies);
    table = route_table_new(&(struct route_table_options){ m.view, &proxies, want, mark, NULL });
    outcomes = (struct route_outcomes){ .view = m.view, .table = table, .changed = mark };
    route_outcomes_load(&outcomes);
    proxy_reader_open(&reader, &proxies);
}

static void stop_leader(void)
{
    proxy_reader_close(&reader);
    route_outcomes_fini(&outcomes);
    route_table_free(table);
    proxy_state_fini(&proxies);
}

static Swarm__V1__HttpsUpdate *receive(void)
{
    while (route_table_work(table))
        continue;
    pb_free(update);
    return update = proxy_reader_next(&reader, 8192);
}

static int setup(void **state)
{
    Swarm__V1__Cluster *c;
    struct txn *x;

    (void)state;
    model_init(&m, 1);
    x = model_begin(&m);
    c = txn_edit(x, view_after(m.view, VIEW_CLUSTER, 0));
    c->https = pb_new(&swarm__v1__https_settings__descriptor);
    c->https->enabled = true;
    model_commit(&m, x);
    failures.changed = mark;
    start_leader();
    m.watch = watch;
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    pb_free(sw_steal(update));
    stop_leader();
    model_fini(&m);
    return 0;
}

static uint64_t create(const char *name, const char *route)
{
    Swarm__V1__Service *s = build_service(name, 1);

    build_label(s, "swarm.route", route);
    return model_create(&m, VIEW_SERVICE, s);
}

static void set_label(uint64_t service, const char *key, const char *value)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    build_label(s, key, value);
    model_update(&m, s);
}

static const Swarm__V1__RouteStatus *store_status(uint64_t service, bool awaits_reports)
{
    int64_t due_ms = INT64_MAX;
    const struct route_status_input in = { m.view,         table, &failures, &outcomes,
                                           awaits_reports, 1000,  &due_ms };
    struct txn *x = model_begin(&m);

    route_status_update(&in, view_service(m.view, service), x);
    model_commit(&m, x);
    return view_service(m.view, service)->s->routes[0];
}

static void a_change_among_many_routes_sends_one(void **state)
{
    uint64_t last = 0;
    size_t n = 0;
    char name[16];

    (void)state;
    for (int i = 0; i < 1000; i++) {
        (void)snprintf(name, sizeof(name), "s%d", i);
        last = create(name, name);
    }
    do {
        assert_int_equal(receive()->complete, n == 0);
        n += update->n_routes;
    } while (update->more);
    assert_int_equal(n, 1000);
    assert_true(update->sequence > 1);
    assert_int_equal(route_table_backends(table), 1000);
    n_marked = 0;
    set_label(last, "swarm.route", "other.test");
    assert_int_equal(receive()->n_routes, 1);
    assert_string_equal(update->removed_routes[0], "s999");
    assert_true(n_marked < 10);
    model_scale(&m, last, 5);
    assert_null(receive());
}

static void the_first_service_keeps_a_route_across_errors_and_elections(void **state)
{
    uint64_t older = create("older", NULL);
    uint64_t owner = create("owner", "a.test");

    (void)state;
    receive();
    set_label(older, "swarm.route", "A.test/");
    assert_null(receive());
    assert_string_equal(store_status(older, false)->cause, "conflict");
    set_label(owner, "swarm.route", "a.test,alow=::1");
    assert_true(receive()->routes[0]->blocked);
    assert_true(store_status(owner, false)->owner);
    stop_leader();
    start_leader();
    assert_int_equal(receive()->routes[0]->service, owner);
    model_delete(&m, owner);
    assert_int_equal(receive()->routes[0]->service, older);
    assert_string_equal(store_status(older, false)->problem, "");
}

/* Return: whether "shop.test" is blocked while the service also has the label @key. */
static bool is_closed_by(const char *key, const char *value)
{
    uint64_t service = create("web", "shop.test");
    bool blocked = false;

    set_label(service, key, value);
    receive();
    for (size_t i = 0; i < update->n_routes; i++) {
        if (strcmp(update->routes[i]->host, "shop.test") == 0 && update->routes[i]->path[0] == '\0')
            blocked = update->routes[i]->blocked;
    }
    model_delete(&m, service);
    receive();
    return blocked;
}

static void an_invalid_label_with_auth_or_allow_closes_all_routes(void **state)
{
    static const char *const values[] = { "\"shop.test/admin,allow=::1\"",
                                          "'shop.test/admin,auth=users'",
                                          "\u201cshop.test/admin,auth=users\u201d",
                                          "/admin,auth=users",
                                          "${HOST}/admin,\u00a0auth\u00a0=users\r\n",
                                          "shop.test//admin,allow=::1",
                                          "shop.test/ admin,allow=::1",
                                          "shop.test/admin,auth=",
                                          "shop.test/admin,Auth=users",
                                          "shop.test/admin, \"ALLOW: ::1\"",
                                          "shop.test auth=users" };
    static const char *const keys[] = { "Swarm.Route.admin", "swarm.routes.admin",
                                        "swarm.route_admin", "\u201cswarm.route.admin",
                                        "\ufeffswarm.route.admin" };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(values); i++) {
        if (!is_closed_by("swarm.route.admin", values[i]))
            fail_msg("%s", values[i]);
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(keys); i++) {
        if (!is_closed_by(keys[i], "shop.test/admin,allow=::1"))
            fail_msg("%s", keys[i]);
    }
}

static void other_labels_close_no_other_route(void **state)
{
    static const char *const values[] = {
        "shop.test/admin,allow=::1", "shop.test/admin,auth=missing", "auth.shop.test/auth,port=x",
        "/api,http=allow", "/api,response-header=\"Access-Control-Allow-Headers: A, Authorization\""
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(values); i++) {
        if (is_closed_by("swarm.route.other", values[i]))
            fail_msg("%s", values[i]);
    }
    assert_false(is_closed_by("x-swarm.route.admin", "shop.test/admin,allow=::1"));
    assert_false(is_closed_by("description", "auth=users"));
}

static void a_closed_route_names_the_invalid_label_and_opens_after_the_correction(void **state)
{
    uint64_t service = create("web", "shop.test");

    (void)state;
    set_label(service, "swarm.route.admin", "/admin,allow=::1");
    assert_true(receive()->routes[0]->blocked);
    assert_string_equal(store_status(service, false)->problem,
                        "label swarm.route: the label swarm.route.admin has auth or allow and is "
                        "invalid, which closes all routes of the service: correct it");
    set_label(service, "swarm.route.admin", "shop.test/admin,allow=::1");
    assert_int_equal(receive()->n_routes, 2);
    assert_false(update->routes[0]->blocked || update->routes[1]->blocked);
}

static void of_two_labels_with_one_name_the_restricted_one_is_served(void **state)
{
    (void)state;
    set_label(create("web", "shop.test"), "swarm.route.admin", "shop.test/,allow=::1");
    assert_int_equal(receive()->routes[0]->n_allow, 1);
}

static uint64_t create_in_stack(const char *name, const char *route)
{
    Swarm__V1__Service *s = build_service(name, 1);

    build_label(s, "swarm.route", route);
    build_label(s, "com.docker.stack.namespace", name);
    return model_create(&m, VIEW_SERVICE, s);
}

static void force_update(uint64_t service)
{
    Swarm__V1__Service *s = model_edit(&m, service);

    s->spec->task->force_update++;
    model_update(&m, s);
}

static void only_a_forced_update_takes_the_route_of_a_removed_stack(void **state)
{
    uint64_t prod = create_in_stack("prod", "a.test");
    uint64_t staging = create_in_stack("staging", "a.test");
    struct txn *x;

    (void)state;
    receive();
    force_update(staging); /* too early */
    assert_null(receive());
    (void)store_status(staging, false);
    model_delete(&m, prod);
    assert_true(receive()->routes[0]->blocked);
    x = model_begin(&m);
    rollout_stop(txn_edit(x, view_object(m.view, staging)), m.now_ns);
    model_commit(&m, x);
    assert_null(receive());
    assert_false(store_status(staging, false)->owner);
    set_label(staging, "any", "update");
    assert_null(receive());
    assert_false(store_status(staging, false)->owner);
    force_update(staging);
    stop_leader();
    start_leader();
    assert_false(receive()->routes[0]->blocked);
}

static void a_removed_stack_gets_its_route_back(void **state)
{
    uint64_t prod = create_in_stack("prod", "a.test");
    uint64_t staging = create_in_stack("staging", "a.test");

    (void)state;
    receive();
    (void)store_status(staging, false);
    model_delete(&m, prod);
    assert_true(receive()->routes[0]->blocked);
    assert_false(store_status(staging, false)->owner);
    stop_leader();
    start_leader();
    assert_true(receive()->routes[0]->blocked);
    assert_non_null(strstr(store_status(staging, false)->problem, "update --force staging"));
    prod = create_in_stack("prod", "a.test");
    assert_int_equal(receive()->routes[0]->service, prod);
    assert_non_null(strstr(store_status(staging, false)->problem, "prod already has"));
    model_delete(&m, prod);
    assert_true(receive()->routes[0]->blocked);
    force_update(staging);
    assert_false(receive()->routes[0]->blocked);
    assert_true(store_status(staging, false)->owner);
    prod = create_in_stack("prod", "a.test");
    assert_null(receive());
    set_label(staging, "swarm.route", NULL); /* a route that is given up passes on at once */
    assert_int_equal(receive()->routes[0]->service, prod);
    assert_false(update->routes[0]->blocked);
}

static bool loops(uint64_t service)
{
    while (receive() != NULL)
        continue;
    return strcmp(store_status(service, false)->cause, "redirect") == 0;
}

static void a_redirect_that_leads_back_to_its_route_is_blocked(void **state)
{
    uint64_t a = create("a", "a.test,redirect=a.test/admin");
    uint64_t b, c, d;

    (void)state;
    assert_true(receive()->routes[0]->blocked);
    assert_true(loops(a));
    assert_int_equal(n_wanted, 1); /* clients get the 503, not a TLS error */
    b = create("b", "a.test/admin");
    assert_false(loops(a));
    model_delete(&m, b);
    assert_true(loops(a));

    set_label(a, "swarm.route", "a.test/x,redirect=b.test");
    b = create("b", "b.test,redirect=c.test");
    d = create("d", "d.test,redirect=a.test/x");
    assert_false(loops(a));
    c = create("c", "c.test,redirect=a.test");
    assert_true(loops(a));
    assert_false(loops(b) || loops(c) || loops(d)); /* only the path /x loops */
    set_label(c, "swarm.route", "c.test,redirect=a.test/x");
    assert_true(loops(a) && loops(b) && loops(c));
    set_label(b, "swarm.route", "b.test,redirect=elsewhere.test");
    assert_false(loops(a) || loops(b) || loops(c));
    set_label(a, "swarm.route", "a.test/x,strip,redirect=a.test");
    assert_false(loops(a));

    set_label(a, "swarm.route", "*,redirect=e.test");
    assert_false(loops(a));
    set_label(d, "swarm.route", "e.test/api");
    assert_true(loops(a));
    model_delete(&m, d);
    assert_false(loops(a));
}

static void a_route_is_sent_with_its_headers(void **state)
{
    uint64_t s = create("s", "a.test,request-header=X-User:,response-header=A: b");
    const Swarm__V1__HttpsRoute *r = receive()->routes[0];

    (void)state;
    assert_false(r->blocked);
    assert_string_equal(r->request_headers[0]->name, "x-user");
    assert_string_equal(r->response_headers[0]->value, "b");
    set_label(s, "swarm.route", "a.test,request-header=X-User:,auth=missing");
    assert_true(receive()->routes[0]->blocked);
}

/* Checks the warnings for @next, which is owned. @part is in the only one, or NULL if there is none. */
static void check_warning(Swarm__V1__Service *next, const Swarm__V1__ServiceSpec *was,
                          const char *part)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };

    route_labels_warn(m.view, next->spec, was, (struct route_request){ 0 }, &found);
    pb_free(next);
    if (found.n != (part != NULL) || (part != NULL && strstr(found.v[0], part) == NULL))
        fail_msg("%zu warnings instead of \"%s\": %s", found.n, part != NULL ? part : "",
                 found.n > 0 ? found.v[0] : "");
}

static void a_change_that_old_tasks_may_not_expect_gets_a_warning(void **state)
{
    static const char *const cases[][4] = {
        /* before, after, the warning if tasks are replaced, and if none is */
        { "a.test,auth=users", "a.test", "a.test loses its option auth at once",
          "auth, so it requires no login" },
        { "a.test/admin,allow=::1", "a.test", "a.test/admin loses its option allow at once",
          "allow, so it admits every address" },
        { "a.test,auth=users", "*", "a.test loses its option auth at once", "requires no login" },
        { "b.a.test/admin,allow=::1", "*.a.test", "loses its option allow at once",
          "admits every address" },
        { "a.test", "a.test,port=81", "uses port 81" },
        { "a.test", "a.test,protocol=h2c", "the new protocol" },
        { "a.test,auth=users", "b.test", NULL },
        { "a.test", "a.test,hsts", NULL },
    };

    (void)state;
    for (size_t i = 0; i < 2 * SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *was = build_service("s", 2);
        Swarm__V1__Service *next = build_service("s", 2);

        build_label(was, "swarm.route", cases[i / 2][0]);
        build_label(next, "swarm.route", cases[i / 2][1]);
        next->spec->task->force_update = i % 2;
        check_warning(next, was->spec, cases[i / 2][i % 2 != 0 ? 2 : 3]);
    }
}

static void an_invalid_label_does_not_lose_its_protection(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *was = build_service("s", 2);
    Swarm__V1__Service *next = build_service("s", 2);

    (void)state;
    build_label(was, "swarm.route", "a.test/admin,auth=users");
    build_label(next, "swarm.route", "a.test/admin,auht=users");
    build_label(next, "swarm.route.2", "a.test");
    check_warning(next, was->spec, NULL);
}

static void a_route_that_was_just_removed_is_not_reported_as_taken(void **state)
{
    const uint64_t old = create("old", "a.test");

    (void)state;
    receive();
    assert_true(store_status(old, false)->owner);
    for (int removed = 0; removed < 2; removed++) {
        Swarm__V1__Service *next = build_service("new", 2);

        build_label(next, "swarm.route", "a.test");
        check_warning(next, NULL, removed ? NULL : "the service old already has it");
        set_label(old, "swarm.route", "b.test");
    }
}

static void a_route_that_bypasses_a_protection_of_traefik_is_refused(void **state)
{
    static const char *const cases[][4] = {
        /* the route, the router's middlewares, the type of "m", the refusal */
        { "a.test", "m", "forwardAuth.address", "\"m\", so it would require no login" },
        { "a.test,allow=::1", NULL, "forwardauth.address", "require no login" },
        { "a.test", "zip@file, m@swarm", "ipallowlist.sourcerange", "admit every address" },
        { "a.test", "m,sso@file", "compress", "\"sso@file\", which may protect" },
        { "a.test,allow=::1", "m", "ipallowlist.sourcerange", NULL },
        { "a.test,allow=0.0.0.0/0,allow=::/0", "m,sso@file", "compress", NULL },
        { "a.test", "m", "stripprefix.prefixes", NULL },
        { "a.test,redirect=b.test", "m", "forwardauth.address", NULL },
    };

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        SW_CLEANUP(sw_free_ptr)
        char *key = sw_asprintf("traefik.http.middlewares.m.%s", cases[i][2]);
        SW_CLEANUP(pb_free_ptr) Swarm__V1__Service *s = build_service("s", 2);
        struct sw_err why;

        build_label(s, "swarm.route", cases[i][0]);
        build_label(s, "traefik.http.routers.r.middlewares", cases[i][1]);
        build_label(s, key, "value");
        assert_int_equal(traefik_check(s->spec, &why), cases[i][3] != NULL ? SW_E_INVALID : 0);
        assert_true(cases[i][3] == NULL || strstr(why.msg, cases[i][3]) != NULL);
    }
}

static void put_record(const Swarm__V1__TlsName *record)
{
    struct txn *x = model_begin(&m);

    cert_record_put(m.view, x, record);
    model_commit(&m, x);
}

static void a_key_is_sent_only_while_a_route_needs_it(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsName *record = pb_new(&swarm__v1__tls_name__descriptor);
    uint64_t covered = create("covered", "x.a.test");

    (void)state;
    (void)create("deeper", "y.x.a.test");
    receive();
    pb_set_string(&record->name, "*.a.test");
    record->added = pb_new(&swarm__v1__tls_key_pair__descriptor);
    put_record(record);
    assert_int_equal(receive()->n_certificates, 1);
    assert_string_equal(update->certificates[0]->hosts[0], "x.a.test");
    model_delete(&m, covered);
    assert_string_equal(receive()->removed_certificates[0], "x.a.test");
}

static void the_default_certificate_is_always_sent_and_added_ones_for_any_host(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsName *record = pb_new(&swarm__v1__tls_name__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsIssuers *issuers = pb_clone(cert_issuers(m.view));
    struct txn *x = model_begin(&m);
    uint64_t any;

    (void)state;
    issuers->default_pair = pb_new(&swarm__v1__tls_key_pair__descriptor);
    cert_issuers_put(m.view, x, issuers);
    model_commit(&m, x);
    pb_set_string(&record->name, "*.a.test");
    record->added = pb_new(&swarm__v1__tls_key_pair__descriptor);
    put_record(record);
    assert_int_equal(receive()->n_certificates, 1);
    assert_string_equal(update->certificates[0]->name, "*");
    assert_int_equal(update->certificates[0]->n_hosts, 0);

    any = create("any", "*");
    assert_int_equal(receive()->n_certificates, 1);
    assert_string_equal(update->certificates[0]->hosts[0], "*.a.test");
    pb_set_string(&record->name, "b.test");
    put_record(record);
    assert_string_equal(receive()->certificates[0]->hosts[0], "b.test");
    record->added->removed_ms = 1;
    put_record(record);
    stop_leader();
    start_leader();
    assert_int_equal(receive()->n_certificates, 3);
    model_delete(&m, any);
    assert_int_equal(receive()->n_removed_certificates, 2);
}

static void an_invalid_route_gets_renewals_but_no_first_certificate(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsName *record = pb_new(&swarm__v1__tls_name__descriptor);
    uint64_t s = create("s", "a.test,alow=::1");

    (void)state;
    receive();
    assert_int_equal(n_wanted, 0);
    pb_set_string(&record->name, "a.test");
    record->issued = pb_new(&swarm__v1__tls_key_pair__descriptor);
    put_record(record); /* from an order that began while the label was valid */
    receive();
    assert_int_equal(n_wanted, 1);
    set_label(s, "swarm.route", "a.test");
    receive();
    set_label(s, "swarm.route", "a.test,auth=missing");
    assert_true(receive()->routes[0]->blocked);
    assert_int_equal(n_wanted, 1);
    stop_leader();
    start_leader();
    receive();
    assert_int_equal(n_wanted, 1);
    model_delete(&m, s);
    receive();
    assert_int_equal(n_wanted, 0);
}

static void a_new_leader_serves_the_pending_challenge(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsName *record = pb_new(&swarm__v1__tls_name__descriptor);

    (void)state;
    pb_set_string(&record->name, "a.test");
    record->order = pb_new(&swarm__v1__acme_order__descriptor);
    pb_set_string(&record->order->token, "token");
    pb_set_string(&record->order->key_authorization, "token.thumbprint");
    put_record(record);
    stop_leader();
    start_leader();
    assert_string_equal(receive()->challenges[0]->key_authorization, "token.thumbprint");
    pb_free(sw_steal(record->order));
    put_record(record);
    assert_string_equal(receive()->removed_challenges[0], "token");
}

#define REQUESTS(...) ((Swarm__V1__HttpsRequests){ __VA_ARGS__ })

static uint64_t start_site(void)
{
    uint64_t s = create("s", "a.test,http=only");

    (void)model_node(&m, "n", 0, 0);
    model_run(&m);
    receive();
    return s;
}

static void report_requests(Swarm__V1__HttpsRequests r)
{
    Swarm__V1__HttpsRequests *list = &r;
    char name[] = "a.test";

    r.route = name;
    route_outcomes_add(&outcomes, &(Swarm__V1__HttpsReport){ .n_requests = 1, .requests = &list });
}

static bool fails_after(uint64_t service, unsigned intervals, Swarm__V1__HttpsRequests each)
{
    receive();
    while (intervals-- > 0) {
        report_requests(each);
        route_outcomes_evaluate(&outcomes);
    }
    return strcmp(store_status(service, false)->cause, "requests") == 0;
}

static void failing_requests_are_a_problem_until_they_succeed(void **state)
{
    uint64_t s = start_site();

    (void)state;
    n_marked = 0;
    assert_false(fails_after(s, 4, REQUESTS(.failed = 95, .succeeded = 5)));
    assert_true(fails_after(s, 1, REQUESTS(.failed = 95, .succeeded = 5)));
    assert_true(fails_after(s, 1000, REQUESTS(.failed = UINT32_MAX)));
    assert_false(fails_after(s, 1, REQUESTS(.failed = 5, .succeeded = 5)));
    assert_int_equal(n_marked, 2);
    assert_false(fails_after(s, 9, REQUESTS(.unanswered = 1)));
    assert_true(fails_after(s, 1, REQUESTS(.unanswered = 1)));
    assert_non_null(strstr(store_status(s, false)->problem, "no response"));
    assert_false(fails_after(s, 1, REQUESTS(.succeeded = 1)));
}

static void bots_bursts_and_broken_pages_are_no_problem(void **state)
{
    uint64_t s = start_site();

    (void)state;
    assert_false(fails_after(s, 100, REQUESTS(.other = 20, .failed = 2)));
    assert_false(fails_after(s, 100, REQUESTS(.failed = 80, .succeeded = 20)));
    assert_false(fails_after(s, 1, REQUESTS(.failed = 1000)));
    assert_false(fails_after(s, 30, REQUESTS(.failed = 0)));
    for (int i = 0; i < 100; i++) {
        report_requests(REQUESTS(.succeeded = 20)); /* of another proxy */
        assert_false(fails_after(s, 1, REQUESTS(.failed = 20)));
    }
}

static void failing_route_is_kept_by_a_new_leader_until_it_is_idle(void **state)
{
    uint64_t s = start_site();

    (void)state;
    assert_true(fails_after(s, 5, REQUESTS(.failed = 5)));
    stop_leader();
    start_leader();
    assert_true(fails_after(s, 59, REQUESTS(.failed = 0)));
    assert_false(fails_after(s, 1, REQUESTS(.failed = 0)));
}

static void failures_are_forgotten_after_an_update_and_without_tasks(void **state)
{
    uint64_t s = start_site();

    (void)state;
    assert_true(fails_after(s, 5, REQUESTS(.unanswered = 5)));
    set_label(s, "swarm.expected-status", "499");
    assert_false(fails_after(s, 10, REQUESTS(.unanswered = 5)));
    assert_true(fails_after(s, 5, REQUESTS(.failed = 5)));
    model_scale(&m, s, 0);
    model_run(&m);
    assert_false(fails_after(s, 10, REQUESTS(.failed = 5)));
    report_requests(REQUESTS(.failed = 5));
    model_delete(&m, s);
    report_requests(REQUESTS(.failed = 5));
    receive();
    route_outcomes_evaluate(&outcomes);
    assert_int_equal(outcomes.by_name.len, 0);
}

static void failures_during_an_update_count_afterwards_only_if_they_continue(void **state)
{
    uint64_t s = start_site();

    (void)state;
    for (uint32_t continues = 0; continues < 2; continues++) {
        Swarm__V1__Service *edited = model_edit(&m, s);

        build_image(edited, continues ? "web:3" : "web:2");
        model_update(&m, edited);
        model_run(&m);
        assert_true(fails_after(s, 6, REQUESTS(.failed = 5)));
        model_advance(&m, MODEL_S(60)); /* the monitoring period ends */
        assert_true(fails_after(s, 1, REQUESTS(.failed = 5)));
        assert_int_equal(fails_after(s, 5, REQUESTS(.failed = continues)), continues);
    }
    assert_true(fails_after(s, 5, REQUESTS(.failed = 0)));
}

static void a_closed_port_is_a_problem_after_the_grace_period(void **state)
{
    uint64_t s = create("s", "a.test,http=only");
    Swarm__V1__HttpsBackendFailure *failure =
        &(Swarm__V1__HttpsBackendFailure){ .service = s, .port = 80 };
    const Swarm__V1__HttpsReport report = { .n_failures = 1, .failures = &failure };

    (void)state;
    receive();
    backend_failures_replace(&failures, NULL, &report, 0);
    backend_failures_replace(&failures, &report, &report, 2000);
    assert_true(backend_failures_confirm(&failures, 4999));
    assert_true(backend_failures_has(&failures, s, 80));
    assert_false(backend_failures_has(&failures, s, 81));
    assert_string_equal(store_status(s, false)->cause, "");
    assert_false(backend_failures_confirm(&failures, 5000));
    assert_string_equal(store_status(s, false)->cause, "port");
    backend_failures_replace(&failures, &report, NULL, 6000);
    assert_false(backend_failures_has(&failures, s, 80));
    assert_string_equal(store_status(s, true)->cause, "port");
    assert_string_equal(store_status(s, false)->cause, "");
}

static uint64_t add_node(const char *name, const char *label)
{
    uint64_t node = model_node(&m, name, 0, 0);

    model_node_label(&m, node, "swarm.https", label);
    return node;
}

static void the_proxy_runs_only_on_workers_with_the_label(void **state)
{
    Swarm__V1__Service *s = build_global("unused");
    uint64_t node = add_node("labelled", "true");

    (void)state;
    (void)add_node("invalid", "maybe");
    pb_free(s->spec);
    s->spec = proxy_service_spec(https_settings(m.view), NULL, 0);
    (void)model_create(&m, VIEW_SERVICE, s);
    model_run(&m);
    assert_int_equal(proxy_service_condition(m.view, 0).live, 1);
    assert_int_equal(proxy_service_condition(m.view, node).serving, 1);
    model_node_label(&m, node, "swarm.https", "false");
    model_run(&m);
    assert_int_equal(proxy_service_condition(m.view, 0).live, 0);
}

static void no_rollback_undoes_the_attachment(void **state)
{
    const struct view_service *s = view_service(m.view, create("s", "a.test"));
    struct txn *x = model_begin(&m);

    (void)state;
    control_https_attach(m.view, s, x);
    model_commit(&m, x);
    assert_true(route_labels_are_attached(s->s->spec));
    assert_true(route_labels_are_attached(update_attempt_target(s->s)));
}

static void the_attachment_leaves_the_previous_version_as_it_was(void **state)
{
    const uint64_t key = create("s", "a.test");
    const struct view_service *s = view_service(m.view, key);
    struct txn *x;

    (void)state;
    set_label(key, "version", "2");
    control_https_attach(m.view, s, x = model_begin(&m));
    model_commit(&m, x);
    assert_null(view_label(s->s->previous_spec->annotations, "version"));
    assert_true(route_labels_are_attached(s->s->previous_spec));
    assert_string_equal(view_label(update_attempt_target(s->s)->annotations, "version"), "2");
}

/* The credentials are those of RFC 7617, section 2. */
static void a_password_file_may_be_saved_in_any_usual_way(void **state)
{
    static const char *const files[] = { "Aladdin:open sesame",
                                         "\xef\xbb\xbf# staff\r\n\r\nAladdin:open sesame\r\n",
                                         "\"Aladdin:open sesame\" \r\n" };
    static const char salted[] = "saltQWxhZGRpbjpvcGVuIHNlc2FtZQ==";
    uint8_t digest[SW_SHA256_BYTES];
    struct sw_err err;

    (void)state;
    sw_sha256(salted, strlen(salted), digest);
    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++) {
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__HttpsRoute *r = pb_new(&swarm__v1__https_route__descriptor);

        pb_set_string(&r->auth_salt, "salt");
        assert_int_equal(route_auth_parse((const uint8_t *)files[i], strlen(files[i]), r, &err), 0);
        assert_int_equal(r->n_auth_digests, 1);
        assert_memory_equal(r->auth_digests[0].data, digest, sizeof(digest));
    }
}

#define APR1 "$apr1$saltSALT$QvIMw70iRswg4Z.57siJ21"

static void a_hash_never_becomes_the_password(void **state)
{
    static const char *const files[] = { "ann:" APR1,
                                         "ann:" APR1 ":Ann, from sales",
                                         "ann:$$apr1$$saltSALT$$QvIMw70iRswg4Z.57siJ21",
                                         "ann:\"" APR1 "\"",
                                         "'ann: " APR1 "'",
                                         "ann:\u201c" APR1 "\u201d",
                                         "ann:\u2018" APR1 "\u2019\r\n",
                                         "ann:\u00ab\u202f" APR1 "\u202f\u00bb",
                                         "ann:\u00a0" APR1,
                                         "ann:\ufeff" APR1,
                                         "ann:\\$apr1\\$saltSALT\\$QvIMw70iRswg4Z.57siJ21" };
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(files); i++) {
        SW_CLEANUP(pb_free_ptr)
        Swarm__V1__HttpsRoute *r = pb_new(&swarm__v1__https_route__descriptor);

        assert_int_equal(route_auth_parse((const uint8_t *)files[i], strlen(files[i]), r, &err), 0);
        assert_int_equal(r->n_auth_digests, 0);
        assert_int_equal(r->n_auth_hashes, 2);
        assert_string_equal(r->auth_hashes[0]->user, "ann");
        assert_string_equal(r->auth_hashes[0]->hash, APR1);
        assert_string_equal(r->auth_hashes[1]->user, "");
        assert_string_equal(r->auth_hashes[1]->hash, "!" APR1);
    }
}

#define NOT_A_NAME                                                                                 \
    "the name has a part of a list or a label: write only user:hash, with one user on each line"

#define TEXT_BEFORE_HASH                                                                           \
    "there is other text before the hash: write only user:hash, with one user on each line"

static void a_bad_password_file_is_refused_without_quoting_it(void **state)
{
    static const char *const cases[][2] = {
        { "\n", "it has no line user:password" },
        { "a:b\nhunter2", "line 2: expected user:password" },
        { "a:", "line 1: expected user:password" },
        { "a:'$argon2id$v=19$m=65536,t=2,p=1$c29tZXNhbHQ$RdescudvJCsgt3ub+b+dWRWJTmaaJObG'",
          "line 1: the method of the hash is not supported: make a bcrypt hash with \"htpasswd -nB "
          "USER\"" },
        { "a:" APR1 ",b:" APR1, "line 1: the apr1 hash is damaged: give each user a line, and let "
                                "no shell expand \"$\"" },
        { "# staff\n  - \"a:$$apr1$$saltSALT$$QvIMw70iRswg4Z.57siJ21\"", "line 2: " NOT_A_NAME },
        { "\u201ca:" APR1 "\u201d", "line 1: " NOT_A_NAME },
        { "a:<" APR1 ">", "line 1: " TEXT_BEFORE_HASH },
        { "a::" APR1, "line 1: " TEXT_BEFORE_HASH },
        { "a:a:$$apr1$$saltSALT$$QvIMw70iRswg4Z.57siJ21", "line 1: " TEXT_BEFORE_HASH },
        { "a:secret,b:" APR1, "line 1: " TEXT_BEFORE_HASH },
        { "a:\u300c" APR1 "\u300d", "line 1: " TEXT_BEFORE_HASH },
        { "a:({sha}W6ph5Mm5Pz8GgiULbPgzG37mj9g=)", "line 1: " TEXT_BEFORE_HASH },
        { "- a:" APR1, "line 1: " NOT_A_NAME },
        { "'a:" APR1 "',", "line 1: " NOT_A_NAME },
        { "users = [\"a:" APR1 "\"]", "line 1: " NOT_A_NAME },
        { "traefik.http.middlewares.x.basicauth.users=a:" APR1, "line 1: " NOT_A_NAME },
        { "traefik.http.middlewares.x.basicauth.users=a:" APR1 ",b:" APR1, "line 1: " NOT_A_NAME },
        { "a:" APR1 "\na:" APR1, "line 2: the user has a hash on an earlier line too" },
    };
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < SW_ARRAY_LEN(cases); i++) {
        assert_int_equal(
            route_auth_parse((const uint8_t *)cases[i][0], strlen(cases[i][0]), NULL, &err),
            SW_E_INVALID);
        assert_string_equal(err.msg, cases[i][1]);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static unsigned n_blocked;

static void change_any_routes(uint64_t seed)
{
    static const char *const labels[] = { "a.test",
                                          "a.test",
                                          "a.test/x",
                                          "a.test,auth=none",
                                          "a.test,port=x",
                                          NULL,
                                          "a.test,redirect=a.test/x" };
    static const char *const names[] = { "s0", "s1", "s2" };
    struct arbitrary a = { .state = seed };
    uint64_t services[3];

    (void)setup(NULL);
    for (size_t i = 0; i < SW_ARRAY_LEN(services); i++)
        services[i] = create_in_stack(names[i], "a.test");
    for (int i = 0; i < 40; i++) {
        const size_t other = arbitrary_below(&a, SW_ARRAY_LEN(services));
        const uint64_t key = services[arbitrary_below(&a, SW_ARRAY_LEN(services))];
        int64_t due_ms = INT64_MAX;
        Swarm__V1__Service *s;
        struct txn *x;

        set_label(key, arbitrary_one_in(&a, 2) ? "swarm.route" : "swarm.route.b",
                  labels[arbitrary_below(&a, SW_ARRAY_LEN(labels))]);
        if (services[other] != key && arbitrary_one_in(&a, 3)) {
            model_delete(&m, services[other]);
            services[other] = create_in_stack(names[other], NULL);
        }
        for (size_t k = 0; receive() != NULL && k < update->n_routes; k++)
            n_blocked += update->routes[k]->blocked;
        route_status_update(&(struct route_status_input){ m.view, table, &failures, &outcomes,
                                                          false, 1000, &due_ms },
                            view_service(m.view, key), x = model_begin(&m));
        s = txn_edit_service(x, view_service(m.view, key));
        for (size_t k = 0; k < s->n_routes; k++)
            s->routes[k]->owner = arbitrary_one_in(&a, 2);
        model_commit(&m, x);
        if (arbitrary_one_in(&a, 3)) {
            stop_leader();
            start_leader();
        }
    }
    (void)teardown(NULL);
}

static void no_labels_or_stored_owners_make_an_assertion_fail(void **state)
{
    (void)state;
    arbitrary_seeds(TEST_ROUNDS(100), change_any_routes);
    assert_true(n_blocked > 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_change_among_many_routes_sends_one),
        TEST(the_first_service_keeps_a_route_across_errors_and_elections),
        TEST(an_invalid_label_with_auth_or_allow_closes_all_routes),
        TEST(other_labels_close_no_other_route),
        TEST(a_closed_route_names_the_invalid_label_and_opens_after_the_correction),
        TEST(of_two_labels_with_one_name_the_restricted_one_is_served),
        TEST(a_removed_stack_gets_its_route_back),
        TEST(only_a_forced_update_takes_the_route_of_a_removed_stack),
        TEST(a_redirect_that_leads_back_to_its_route_is_blocked),
        TEST(a_route_is_sent_with_its_headers),
        TEST(a_change_that_old_tasks_may_not_expect_gets_a_warning),
        TEST(an_invalid_label_does_not_lose_its_protection),
        TEST(a_route_that_was_just_removed_is_not_reported_as_taken),
        TEST(a_route_that_bypasses_a_protection_of_traefik_is_refused),
        TEST(a_key_is_sent_only_while_a_route_needs_it),
        TEST(the_default_certificate_is_always_sent_and_added_ones_for_any_host),
        TEST(an_invalid_route_gets_renewals_but_no_first_certificate),
        TEST(a_new_leader_serves_the_pending_challenge),
        TEST(failing_requests_are_a_problem_until_they_succeed),
        TEST(bots_bursts_and_broken_pages_are_no_problem),
        TEST(failing_route_is_kept_by_a_new_leader_until_it_is_idle),
        TEST(failures_are_forgotten_after_an_update_and_without_tasks),
        TEST(failures_during_an_update_count_afterwards_only_if_they_continue),
        TEST(a_closed_port_is_a_problem_after_the_grace_period),
        TEST(the_proxy_runs_only_on_workers_with_the_label),
        TEST(no_rollback_undoes_the_attachment),
        TEST(the_attachment_leaves_the_previous_version_as_it_was),
        TEST(a_password_file_may_be_saved_in_any_usual_way),
        TEST(a_hash_never_becomes_the_password),
        TEST(a_bad_password_file_is_refused_without_quoting_it),
        cmocka_unit_test(no_labels_or_stored_owners_make_an_assertion_fail),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
