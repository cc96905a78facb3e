/* SPDX-License-Identifier: Apache-2.0
 * From responses and the ingress table to the state that a node reports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "agent/https/health/proxies.h"
#include "agent/https/health/response.h"
#include "agent/https/health/verdict.h"

#define INTERVAL_MS 10000

static struct health_verdict v;
static int64_t now_ms;

static int setup(void **state)
{
    (void)state;
    v = (struct health_verdict){ 0 };
    now_ms = 1000;
    return 0;
}

/* Return: the number of reports. */
static unsigned check(struct health_result r, unsigned times)
{
    unsigned reports = 0;

    for (unsigned i = 0; i < times; i++) {
        reports += health_verdict_add(&v, &r, now_ms);
        now_ms += (int64_t)health_verdict_pause_ms(&v, INTERVAL_MS, now_ms);
    }
    return reports;
}

static const struct health_result serving = { .state = HEALTH_STATE(SERVING) };
static const struct health_result no_proxy = { .state = HEALTH_STATE(NO_PROXY) };
static const struct health_result refused = { .state = HEALTH_STATE(FAILING), .error = "refused" };
static const struct health_result timeout = { .state = HEALTH_STATE(FAILING), .error = "timeout" };
static const struct health_result taken = { HEALTH_STATE(FAILING), "taken", true };

static void start_of_the_proxies_is_one_report(void **state)
{
    (void)state;
    assert_int_equal(check(no_proxy, 3) + check(refused, 3), 0);
    assert_int_equal(check(serving, 100), 1);
    assert_int_equal(v.reported.state, HEALTH_STATE(SERVING));
}

static void failures_of_less_than_six_seconds_are_not_reported(void **state)
{
    (void)state;
    (void)check(serving, 1);
    for (int i = 0; i < 10; i++)
        assert_int_equal(check(timeout, 2) + check(taken, 1) + check(serving, 1), 0);
}

static void lasting_failure_is_reported_once_and_ends_with_two_successes(void **state)
{
    unsigned reports = 0;

    (void)state;
    (void)check(serving, 1);
    assert_int_equal(check(refused, 4), 1);
    for (int i = 0; i < 5; i++)
        reports += check(timeout, 1) + check(refused, 1) + check(serving, 1);
    assert_int_equal(reports, 0);
    assert_string_equal(v.reported.error, "refused");
    assert_int_equal(check(serving, 1), 1);
}

static void taken_port_is_reported_by_the_first_check(void **state)
{
    (void)state;
    assert_int_equal(check(taken, 1), 1);
    assert_int_equal(check(taken, 100), 0);
    assert_int_equal(health_verdict_pause_ms(&v, INTERVAL_MS, now_ms), INTERVAL_MS);
}

static void result_for_earlier_addresses_is_not_reported(void **state)
{
    (void)state;
    (void)check(serving, 1);
    health_verdict_forget(&v);
    assert_int_equal(check(refused, 2), 0);
    assert_int_equal(v.reported.state, HEALTH_STATE(UNKNOWN));
    assert_int_equal(check(serving, 1), 1);
}

static void only_the_proxy_is_recognized(void **state)
{
    static const struct {
        const char *text;
        int result;
    } cases[] = {
        { "HTTP/1.1 200 OK\r\nswarm-health: serving\r\n\r\nserving\n", 0 },
        { "HTTP/1.0 503 No\r\na: b\r\nswarm-health: draining\r\n\r\n", HEALTH_RESPONSE_DRAINING },
        { "HTTP/1.1 200 OK\r\nserver: nginx\r\n\r\n", SW_E_PROTOCOL },
        { "HTTP/1.1 200 OK\r\n\r\n\r\nswarm-health: serving\r\n\r\n", SW_E_PROTOCOL },
        { "HTTP/1.1 503 No\r\nswarm-health: serving\r\n\r\n", SW_E_PROTOCOL },
        { "HTTP/1.", SW_E_PROTOCOL },
        { "SSH-2.0-OpenSSH\r\n", SW_E_PROTOCOL },
        { "", SW_E_PROTOCOL },
    };
    struct sw_err err;

    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++)
        assert_int_equal(health_response_parse(cases[i].text, &err), cases[i].result);
}

/* The task on node N has the address 10.0.0.N. */
static bool put(struct health_proxies *p, uint64_t service, uint64_t node, bool is_serving)
{
    Swarm__V1__NetworkTableDiff diff = SWARM__V1__NETWORK_TABLE_DIFF__INIT;
    Swarm__V1__NetworkEndpoint e = SWARM__V1__NETWORK_ENDPOINT__INIT;
    char id[32];

    (void)snprintf(id, sizeof(id), "%u.%u", (unsigned)service, (unsigned)node);
    e.task_id = id;
    e.service = service;
    e.node = node;
    e.addr = 0x0a000000 + (uint32_t)node;
    e.serving = is_serving;
    diff.n_endpoints = 1;
    diff.endpoints = (Swarm__V1__NetworkEndpoint *[]){ &e };
    return health_proxies_on_table(p, &diff);
}

static void proxies_of_other_nodes_come_first_unless_they_are_silent(void **state)
{
    struct health_proxies p = { .service = 7, .node = 1 };
    struct health_proxy_list list;

    (void)state;
    for (uint64_t node = 1; node <= 4; node++)
        assert_true(put(&p, 7, node, true));
    assert_false(put(&p, 8, 5, true));
    assert_true(put(&p, 7, 4, false));
    assert_true(health_proxies_on_silent(&p, 2, true));
    assert_false(health_proxies_on_silent(&p, 5, true));
    list = health_proxies_list(&p);
    assert_int_equal(list.n, 3);
    assert_int_equal(list.n_remote, 1);
    assert_string_equal(sw_ip_text(list.v[0].ip4).s, "10.0.0.3");
    assert_string_equal(sw_ip_text(list.v[1].ip4).s, "10.0.0.1");
    assert_string_equal(sw_ip_text(list.v[2].ip4).s, "10.0.0.2");
    health_proxies_fini(&p);
}

#define TEST(name) cmocka_unit_test_setup(name, setup)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(start_of_the_proxies_is_one_report),
        TEST(failures_of_less_than_six_seconds_are_not_reported),
        TEST(lasting_failure_is_reported_once_and_ends_with_two_successes),
        TEST(taken_port_is_reported_by_the_first_check),
        TEST(result_for_earlier_addresses_is_not_reported),
        TEST(only_the_proxy_is_recognized),
        TEST(proxies_of_other_nodes_come_first_unless_they_are_silent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
