/* SPDX-License-Identifier: Apache-2.0
 * The order and the number of commands. tests/integration/test_haproxy.py checks their effect. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "agent/https/proxy/model/plan.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "proto/pb.h"

struct fixture {
    struct proxy_desired desired;
    struct proxy_plan plan;
    int64_t now_ns;
    struct sw_buf log; /* the commands of the last settle() */
};

static void on_change(void *arg, enum proxy_kind kind, const char *key)
{
    proxy_plan_mark(arg, kind, key);
}

/* Return: the number of commands. */
static size_t settle(struct fixture *f)
{
    size_t commands = 0;

    sw_buf_clear(&f->log);
    for (int batches = 0; batches < 100; batches++) {
        SW_CLEANUP(proxy_batch_fini) struct proxy_batch b = { 0 };

        (void)proxy_plan_next(&f->plan, true, f->now_ns, &b);
        if (proxy_batch_is_empty(&b))
            return commands;
        for (size_t i = 0; i < b.allowed.n; i++)
            sw_buf_printf(&f->log, "allow %s\n", b.allowed.v[i]);
        for (size_t i = 0; i < b.n; i++) {
            sw_buf_puts(&f->log, b.commands[i].text);
            b.commands[i].reply =
                sw_strdup(b.commands[i].expected == PROXY_REPLY_CERTIFICATE ? "Success!\n" : "\n");
        }
        for (size_t i = 0; i < b.forbidden.n; i++)
            sw_buf_printf(&f->log, "forbid %s\n", b.forbidden.v[i]);
        commands += b.n;
        assert_true(proxy_plan_done(&f->plan, &b, f->now_ns));
    }
    fail_msg("the plan does not settle");
    return 0;
}

/* Return: the rest of the log. */
static const char *expect_in_order(struct fixture *f, const char *const *texts)
{
    const char *at;

    (void)settle(f);
    at = sw_buf_str(&f->log);
    for (; *texts != NULL && strstr(at, *texts) != NULL; texts++)
        at = strstr(at, *texts) + strlen(*texts);
    if (*texts != NULL)
        fail_msg("no \"%s\" at its place in:\n%s", *texts, sw_buf_str(&f->log));
    return at;
}
#define EXPECT(f, ...) expect_in_order(f, (const char *const[]){ __VA_ARGS__, NULL })

static void route(struct fixture *f, const char *host, const char *path, uint32_t port)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__HttpsUpdate *u = pb_new(&swarm__v1__https_update__descriptor);
    Swarm__V1__HttpsRoute *r = pb_new(&swarm__v1__https_route__descriptor);

    pb_set_string(&r->host, host);
    pb_set_string(&r->path, path);
    r->service = 7;
    r->port = port;
    if (strcmp(path, "/admin") == 0)
        pb_add(&r->n_allow, &r->allow, sw_strdup("192.0.2.0/23"));
    pb_add(&u->n_routes, &u->routes, r);
    assert_int_equal(proxy_desired_update(&f->desired, u), 0);
}

static void certificates(struct fixture *f, int count, const char *key)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__HttpsUpdate *u = pb_new(&swarm__v1__https_update__descriptor);

    for (int i = 0; i < count; i++) {
        Swarm__V1__HttpsCertificate *c = pb_new(&swarm__v1__https_certificate__descriptor);

        c->name = sw_asprintf("h%d.test", i);
        pb_add(&c->n_hosts, &c->hosts, sw_strdup(c->name));
        pb_set_string(&c->chain, "-----BEGIN CERTIFICATE-----AAAA-----END CERTIFICATE-----");
        c->key =
            sw_asprintf("-----BEGIN %s-----%s-----END %s-----", "PRIVATE KEY", key, "PRIVATE KEY");
        pb_add(&u->n_certificates, &u->certificates, c);
    }
    assert_int_equal(proxy_desired_update(&f->desired, u), 0);
}

/* Replaces the table by one task of service 7, at 10.0.0.<task>. */
static void only_task(struct fixture *f, uint32_t task)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NetworkTableDiff *d = pb_new(&swarm__v1__network_table_diff__descriptor);
    Swarm__V1__NetworkEndpoint *e = pb_new(&swarm__v1__network_endpoint__descriptor);

    e->task_id = sw_asprintf("t%u", task);
    e->task = task;
    e->service = 7;
    e->addr = 0x0a000000 + task;
    e->serving = d->complete = true;
    pb_add(&d->n_endpoints, &d->endpoints, e);
    proxy_desired_on_table(&f->desired, d);
}

static void specific_routes_are_added_first_and_removed_last(void **state)
{
    Swarm__V1__HttpsUpdate empty = SWARM__V1__HTTPS_UPDATE__INIT;
    struct fixture *f = *state;

    route(f, "*", "", 80);
    route(f, "*.a.test", "", 80);
    route(f, "0.a.test", "", 80);
    route(f, "0.a.test", "/admin", 80);
    EXPECT(f, "allow 10.0.0.5 . 80\n", "add map backends 7-80-0 b0\n", "enable server b0/5-",
           ":8:C00003 1\n", ":8:C00002 1\n", "add map protected 0.a.test/admin/ 1006\n",
           "routes 0.a.test/admin/ ", "routes 0.a.test/ ", "routes *.a.test/ ", "routes */ ",
           "values ready");
    empty.complete = true;
    (void)proxy_desired_update(&f->desired, &empty);
    EXPECT(f, "del map routes */\n", "routes *.a.test/\n", "routes 0.a.test/\n",
           "routes 0.a.test/admin/\n", "del map protected", "del map allowed", "disable server",
           "forbid 10.0.0.5 . 80\n");
}

static void new_task_is_enabled_before_the_old_one_is_disabled(void **state)
{
    struct fixture *f = *state;

    route(f, "a.test", "", 80);
    (void)settle(f);
    only_task(f, 6);
    EXPECT(f, "allow 10.0.0.6", "enable server b0/6-", "disable server b0/5-", "show stat b0");
}

/* Replaces the table by service 7 without a task. */
static void no_task(struct fixture *f, bool replacing, int64_t wall_s)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NetworkTableDiff *d = pb_new(&swarm__v1__network_table_diff__descriptor);
    Swarm__V1__NetworkService *s = pb_new(&swarm__v1__network_service__descriptor);

    s->key = 7;
    s->replacing = replacing;
    d->complete = true;
    pb_add(&d->n_services, &d->services, s);
    f->desired.servers.wall_s = wall_s;
    proxy_desired_on_table(&f->desired, d);
}

static void requests_wait_from_before_the_old_task_goes_until_the_new_one_serves(void **state)
{
    struct fixture *f = *state;

    route(f, "a.test", "", 80);
    (void)settle(f);
    no_task(f, true, 1000);
    EXPECT(f, "add map values 7-80-0 1060\n", "show fd 0\n", "disable server b0/5-");
    no_task(f, true, 1030); /* the copy from a new leader does not extend the wait */
    assert_int_equal(settle(f), 0);
    only_task(f, 6);
    EXPECT(f, "enable server b0/6-", "del map values 7-80-0\n");
    no_task(f, true, 2000);
    EXPECT(f, "add map values 7-80-0 2060\n");
    no_task(f, false, 2001);
    EXPECT(f, "del map values 7-80-0\n");
}

static void wait_begins_again_when_the_old_task_has_stopped(void **state)
{
    struct fixture *f = *state;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__NetworkTableDiff *d = pb_new(&swarm__v1__network_table_diff__descriptor);
    Swarm__V1__NetworkEndpoint *e = pb_new(&swarm__v1__network_endpoint__descriptor);

    route(f, "a.test", "", 80);
    no_task(f, true, 1000);
    pb_set_string(&e->task_id, "old");
    e->service = 7;
    e->addr = 0x0a000009;
    e->stop_s = 120;
    pb_add(&d->n_endpoints, &d->endpoints, e);
    proxy_desired_on_table(&f->desired, d);
    (void)settle(f);
    assert_string_equal(proxy_items_get(&f->desired.items, PROXY_VALUE, "7-80-0"), "1180");
    no_task(f, true, 1100);
    EXPECT(f, "set map values 7-80-0 1160\n");
}

static void backend_is_reused_only_after_a_minute(void **state)
{
    struct fixture *f = *state;

    for (uint32_t port = 80; port < 83; port++) {
        route(f, "a.test", "", port);
        (void)settle(f);
    }
    assert_true(f->plan.out_of_backends);
    f->now_ns += 59 * SW_NS_PER_S;
    assert_int_equal(settle(f), 0);
    f->now_ns += SW_NS_PER_S;
    EXPECT(f, "del server b0/5-", "add map backends 7-82-0 b0\n", " 10.0.0.5:82 ");
    assert_false(f->plan.out_of_backends);
}

static void commands_do_not_grow_with_the_number_of_routes(void **state)
{
    struct fixture *f = *state;
    char host[32];

    for (int i = 0; i < 1000; i++) {
        (void)snprintf(host, sizeof(host), "h%d.test", i);
        route(f, host, "", 80);
    }
    (void)settle(f);
    route(f, "h1.test", "", 80);
    assert_int_equal(settle(f), 0);
    route(f, "new.test", "", 80);
    assert_int_equal(settle(f), 1);
    only_task(f, 6);
    assert_int_equal(settle(f), 4);
}

static void all_uploads_precede_readiness_and_the_removal_of_certificates(void **state)
{
    struct fixture *f = *state;

    certificates(f, 20, "AAAA");
    assert_string_equal(EXPECT(f, "add map values ready 1\n"), "");
    certificates(f, 20, "BBBB");
    assert_null(strstr(EXPECT(f, "BBBB", "del ssl crt-list"), "add ssl crt-list"));
    assert_int_equal(f->plan.actual.entries[PROXY_CERTIFICATE].len, 20);
}

static void malformed_listings_are_refused(void **state)
{
    static const char *const cases[][2] = {
        { "map routes", "0x1 a.test/;help x\n" },
        { "map routes", "Unknown map identifier.\n" },
        { "map backends", "0x1 7-80-0 b2\n" },
        { "map backends", "0x1 7-80-9 b0\n" },
        { "map backends", "0x1 7-80-0 b0\n0x2 7-81-0 b0\n" },
        { "servers state", "1\n3 b1 1 5-ab 10.0.0.5 2 0\n" },
        { "ssl cert", "a;help\n" },
    };
    struct fixture *f = *state;

    for (size_t c = 0; c < SW_ARRAY_LEN(cases); c++) {
        SW_CLEANUP(proxy_batch_fini) struct proxy_batch b = { 0 };

        proxy_plan_reset(&f->plan);
        (void)proxy_plan_next(&f->plan, true, 0, &b);
        for (size_t i = 0; i < b.n; i++)
            b.commands[i].reply =
                sw_strdup(strstr(b.commands[i].text, cases[c][0]) != NULL ? cases[c][1] : "\n");
        assert_false(proxy_plan_done(&f->plan, &b, 0));
    }
}

static int setup(void **state)
{
    struct fixture *f = *state = sw_calloc(1, sizeof(*f));

    proxy_desired_init(&f->desired, on_change, &f->plan);
    proxy_plan_init(&f->plan, &f->desired, 2);
    only_task(f, 5);
    return 0;
}

static int teardown(void **state)
{
    struct fixture *f = *state;

    proxy_desired_fini(&f->desired);
    proxy_plan_fini(&f->plan);
    sw_buf_fini(&f->log);
    sw_free(f);
    return 0;
}

#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T(specific_routes_are_added_first_and_removed_last),
        T(new_task_is_enabled_before_the_old_one_is_disabled),
        T(requests_wait_from_before_the_old_task_goes_until_the_new_one_serves),
        T(wait_begins_again_when_the_old_task_has_stopped),
        T(backend_is_reused_only_after_a_minute),
        T(commands_do_not_grow_with_the_number_of_routes),
        T(all_uploads_precede_readiness_and_the_removal_of_certificates),
        T(malformed_listings_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
