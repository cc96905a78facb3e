/* SPDX-License-Identifier: Apache-2.0
 * The certificate policy in simulated time. CERT_SEEDS sets the number of random runs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "manager/https/certs/chain.h"
#include "manager/https/certs/commands.h"
#include "manager/https/certs/reply.h"
#include "manager/https/certs/settings.h"
#include "manager/https/certs/summary.h"
#include "manager/status/problems/resources.h"
#include "proto/pb.h"
#include "tests/lib/test_rounds.h"
#include "tests/unit/manager/https/certs/world.h"

#define MINUTE CERT_MINUTE_MS
#define HOUR   CERT_HOUR_MS
#define DAY    CERT_DAY_MS

static int setup(void **state)
{
    *state = world_new(1);
    world_want(*state, 0, true);
    return 0;
}

static int teardown(void **state)
{
    world_free(*state);
    return 0;
}

static void expect_state(struct world *w, size_t site, const char *state, const char *problem)
{
    struct cert_summary s;

    cert_summary_of_host(w->m.view, w->sites[site].name, w->now_ms, &s);
    assert_string_equal(s.state, state);
    if (problem[0] == '\0' || strstr(s.problem, problem) == NULL)
        assert_string_equal(s.problem, problem);
}

static void expect_issued_after(struct world *w, int64_t ms, unsigned count)
{
    world_advance(w, ms);
    assert_int_equal(w->sites[0].issued, count);
}

static size_t count_problems(struct world *w)
{
    struct resource_problems *p = resource_problems_new(w->m.view);
    json_auto_t *list = NULL;
    int64_t due_ms;

    while (list == NULL)
        list = resource_problems_step(p, w->now_ms, &due_ms);
    resource_problems_free(p);
    return json_array_size(list);
}

static void renews_after_two_thirds_or_half_of_a_short_lifetime(void **state)
{
    struct world *w = *state;

    expect_issued_after(w, 60 * DAY, 1);
    w->lifetime_ms = 160 * HOUR;
    expect_issued_after(w, MINUTE, 2);
    expect_issued_after(w, 79 * HOUR, 2);
    expect_issued_after(w, HOUR + MINUTE, 3);
}

static void follows_a_window_that_moves(void **state)
{
    struct world *w = *state;

    w->window_ms[0] = 70 * DAY;
    w->window_ms[1] = 72 * DAY;
    expect_issued_after(w, 70 * DAY, 1);
    expect_issued_after(w, 10 * DAY, 2);
    w->window_ms[0] = 1 * DAY;
    w->window_ms[1] = 2 * DAY;
    expect_issued_after(w, 7 * HOUR, 3);
}

static void window_after_the_expiry_is_ignored(void **state)
{
    struct world *w = *state;

    w->window_ms[0] = 89 * DAY;
    w->window_ms[1] = 95 * DAY;
    expect_issued_after(w, 61 * DAY, 2);
}

static void window_in_the_past_causes_one_order_an_hour(void **state)
{
    struct world *w = *state;

    w->window_ms[0] = -2 * DAY;
    w->window_ms[1] = -DAY;
    expect_issued_after(w, 150 * MINUTE, 3);
}

static void failing_check_asks_hourly_and_notices_a_correction(void **state)
{
    struct world *w = *state;
    struct site *s = w->sites;

    s->check_fails = s->validation_fails = true;
    for (int i = 0; i < 33; i++) {
        world_advance(w, 10 * MINUTE);
        world_new_leader(w);
        expect_state(w, 0, "pending", "wrong address");
    }
    assert_int_equal(s->failed, 6);
    s->check_fails = s->validation_fails = false;
    expect_issued_after(w, MINUTE + 10000, 1);
    expect_state(w, 0, "valid", "");
}

static void users_cannot_exceed_the_limit_of_failed_validations(void **state)
{
    struct world *w = *state;

    w->sites[0].validation_fails = true;
    for (int i = 0; i < 25; i++) {
        world_want(w, 0, false);
        world_advance(w, MINUTE);
        world_configure(w, "https://ca.test", i % 2 ? "hook:a" : "");
        world_want(w, 0, true);
        world_advance(w, MINUTE);
        (void)world_renew(w, 0);
    }
    assert_int_equal(w->sites[0].failed, 4);
    expect_state(w, 0, "pending", "rate limits");
    world_advance(w, 365 * DAY);
    assert_in_range(w->sites[0].failed, 700, 800);
}

static void renewals_by_hand_leave_one_of_five_a_week(void **state)
{
    for (unsigned i = 1; i <= 4; i++) {
        expect_issued_after(*state, MINUTE, i);
        assert_int_equal(world_renew(*state, 0), i < 4 ? 0 : SW_E_PRECONDITION);
    }
}

static void retry_after_survives_a_leader_change(void **state)
{
    struct world *w = *state;

    w->retry_after_s = 86400;
    world_advance(w, MINUTE);
    w->retry_after_s = 0;
    world_new_leader(w);
    expect_issued_after(w, DAY - MINUTE, 0);
    expect_issued_after(w, MINUTE, 1);
    assert_int_equal(w->sites[0].orders, 2);
}

static void many_names_stay_within_the_limit_of_orders(void **state)
{
    struct world *w = *state;

    for (size_t i = 0; i < SITES_MAX; i++)
        world_want(w, i, true);
    world_advance(w, HOUR);
    assert_int_equal(count_problems(w), RESOURCE_PROBLEMS_MAX);
    world_new_leader(w);
    world_advance(w, 3 * HOUR);
    for (size_t i = 0; i < SITES_MAX; i++)
        expect_state(w, i, "valid", "");
}

static void failed_renewal_is_a_problem_until_it_succeeds(void **state)
{
    struct world *w = *state;

    world_advance(w, DAY);
    w->ca_down = true;
    world_advance(w, 60 * DAY);
    expect_state(w, 0, "renewing", "cannot be renewed: timeout");
    assert_int_equal(count_problems(w), 1);
    w->ca_down = false;
    expect_issued_after(w, HOUR + MINUTE, 2);
    assert_int_equal(count_problems(w), 0);
}

static void unused_certificate_is_kept_until_it_expires(void **state)
{
    struct world *w = *state;

    for (int i = 1; i <= 4; i++) {
        world_want(w, 0, i % 2);
        expect_issued_after(w, 22 * DAY - (i < 4 ? 3 * DAY : 0), 1);
    }
    expect_state(w, 0, "unused", "");
    world_advance(w, 12 * DAY);
    assert_null(cert_record_next(w->m.view, NULL));
}

static void hold_stops_acme_but_not_the_clusters_ca(void **state)
{
    struct world *w = *state;

    (void)snprintf(w->sites[1].name, sizeof(w->sites[1].name), "db.internal");
    world_want(w, 1, true);
    world_advance(w, DAY);
    world_hold(w, true);
    expect_issued_after(w, 70 * DAY, 1);
    expect_state(w, 0, "held", "snapshot release certificates");
    expect_state(w, 1, "valid", "");
    world_hold(w, false);
    expect_issued_after(w, MINUTE, 2);
}

static void another_directory_replaces_the_certificate(void **state)
{
    expect_issued_after(*state, DAY, 1);
    world_configure(*state, "https://production.test", "");
    expect_issued_after(*state, MINUTE, 2);
    world_configure(*state, "https://ca.test", "");
    expect_issued_after(*state, DAY, 2);
    assert_string_equal(
        cert_for_host(((struct world *)*state)->m.view, "s0.simulated")->fingerprint, "0");
}

static void only_a_node_that_had_keys_causes_revocation(void **state)
{
    struct world *w = *state;

    expect_issued_after(w, DAY, 1);
    world_remove_node(w, false);
    expect_issued_after(w, DAY, 1);
    world_remove_node(w, true);
    expect_issued_after(w, MINUTE, 2);
    assert_true(w->orders[0].revoked);
    assert_false(w->orders[1].revoked);
}

static void add_private_site(struct world *w)
{
    (void)snprintf(w->sites[1].name, sizeof(w->sites[1].name), "db.internal");
    world_want(w, 1, true);
    world_advance(w, DAY);
}

static void rotate_ca(struct world *w)
{
    struct txn *x = model_begin(&w->m);
    struct sw_err err;

    assert_int_equal(cert_rotate_ca(w->m.view, x, &err), 0);
    model_commit(&w->m, x);
    world_advance(w, MINUTE);
}

static void removed_manager_is_a_problem_until_the_ca_is_rotated(void **state)
{
    add_private_site(*state);
    world_remove_node(*state, true);
    world_advance(*state, MINUTE);
    expect_state(*state, 1, "valid", "cert ca --rotate");
    rotate_ca(*state);
    expect_state(*state, 1, "valid", "");
}

static void recovers_from_a_clock_that_was_a_year_ahead(void **state)
{
    struct world *w = *state;

    add_private_site(w);
    w->ca_down = true;
    w->now_ms += 365 * DAY;
    world_advance(w, HOUR);
    w->ca_down = false;
    w->now_ms -= 365 * DAY;
    world_want(w, 2, true);
    world_advance(w, 2 * MINUTE);
    assert_true(cert_for_host(w->m.view, "db.internal")->not_before_ms <= w->now_ms);
    expect_state(w, 2, "valid", "");
}

static int add_wildcard(struct world *w)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsKeyPair *p = pb_new(&swarm__v1__tls_key_pair__descriptor);
    struct txn *x = model_begin(&w->m);
    struct sw_err err;
    int r;

    pb_add(&p->n_names, &p->names, sw_strdup("simulated"));
    pb_add(&p->n_names, &p->names, sw_strdup("*.simulated"));
    p->fingerprint = sw_asprintf("added%u", ++w->serial);
    p->not_before_ms = w->now_ms;
    p->not_after_ms = w->now_ms + 100 * DAY;
    r = cert_add(w->m.view, p, w->now_ms, x, &err);
    model_commit(&w->m, x);
    return r;
}

static void added_certificate_needs_no_ca_and_is_one_problem(void **state)
{
    struct world *w = *state;

    assert_int_equal(add_wildcard(w), 0);
    world_advance(w, 85 * DAY);
    expect_state(w, 0, "valid", "");
    world_advance(w, 2 * DAY);
    expect_state(w, 0, "valid", "expires at");
    assert_int_equal(count_problems(w), 1);
    world_remove_node(w, true);
    expect_state(w, 0, "valid", "removed by force");
    assert_int_equal(w->network_steps, 0);
}

static int remove_certificate(struct world *w, const char *name)
{
    struct txn *x = model_begin(&w->m);
    struct sw_err err;
    int r = cert_remove(w->m.view, name, w->now_ms, x, &err);

    model_commit(&w->m, x);
    return r;
}

static const Swarm__V1__TlsKeyPair *served(struct world *w, size_t site)
{
    const Swarm__V1__TlsKeyPair *p = cert_for_host(w->m.view, w->sites[site].name);

    assert_non_null(p);
    return p;
}

static void expect_source(struct world *w, size_t site, const char *source)
{
    struct cert_summary s;

    cert_summary_of_host(w->m.view, w->sites[site].name, w->now_ms, &s);
    assert_string_equal(s.source, source);
    assert_int_equal(s.pair == NULL, strcmp(source, "temporary") == 0);
    assert_true(served(w, site)->not_after_ms > w->now_ms);
}

static void temporary_certificate_is_renewed_and_never_shown_as_valid(void **state)
{
    struct world *w = *state;

    w->ca_down = true;
    world_advance(w, MINUTE);
    for (int i = 0; i < 10; i++) {
        json_auto_t *j =
            cert_record_json(w->m.view, cert_record(w->m.view, "s0.simulated"), w->now_ms);

        expect_source(w, 0, "temporary");
        expect_state(w, 0, "pending", "no valid certificate: timeout");
        assert_null(json_object_get(j, "NotAfter"));
        assert_null(json_object_get(j, "RenewAt"));
        assert_int_equal(count_problems(w), 1);
        world_advance(w, 10 * DAY);
    }
    rotate_ca(w);
    assert_string_equal(served(w, 0)->ca_fingerprint, cert_issuers(w->m.view)->ca->fingerprint);
    w->ca_down = false;
    expect_issued_after(w, HOUR + MINUTE, 1);
    expect_source(w, 0, "acme");
}

static void expired_certificate_stays_and_is_a_problem(void **state)
{
    struct world *w = *state;

    expect_issued_after(w, DAY, 1);
    w->ca_down = true;
    world_advance(w, 100 * DAY);
    expect_state(w, 0, "expired", "no valid certificate");
    assert_string_equal(served(w, 0)->fingerprint, "0");
}

static void default_certificate_follows_the_clusters_ca(void **state)
{
    struct world *w = *state;
    const Swarm__V1__TlsKeyPair *p;

    cert_planner_want(w->planner, SW_ROUTE_ANY_HOST, true);
    world_advance(w, 100 * DAY);
    assert_true(cert_for_host(w->m.view, SW_ROUTE_ANY_HOST)->not_after_ms > w->now_ms + 9 * DAY);
    world_remove_node(w, true);
    world_advance(w, MINUTE);
    assert_int_equal(cert_for_host(w->m.view, SW_ROUTE_ANY_HOST)->generation, 1);
    rotate_ca(w);
    p = cert_for_host(w->m.view, SW_ROUTE_ANY_HOST);
    assert_string_equal(p->ca_fingerprint, cert_issuers(w->m.view)->ca->fingerprint);
    assert_null(cert_record(w->m.view, SW_ROUTE_ANY_HOST));
}

static void removed_certificate_is_served_until_it_is_replaced(void **state)
{
    struct world *w = *state;

    assert_int_equal(add_wildcard(w), 0);
    world_want(w, 1, true);
    world_advance(w, DAY);
    w->ca_down = true;
    assert_int_equal(remove_certificate(w, "simulated"), 0);
    world_new_leader(w);
    world_advance(w, HOUR);
    expect_source(w, 0, "removed");
    expect_state(w, 0, "renewing", "the removed certificate is served until it is replaced");
    assert_null(cert_record(w->m.view, "*.simulated"));

    assert_int_equal(remove_certificate(w, "s1.simulated"), 0);
    world_advance(w, MINUTE);
    expect_source(w, 1, "temporary");
    expect_source(w, 0, "removed");
    w->ca_down = false;
    expect_issued_after(w, HOUR + MINUTE, 1);
    expect_source(w, 0, "acme");
}

static void removed_certificate_is_not_served_after_its_expiry(void **state)
{
    struct world *w = *state;

    w->ca_down = true;
    assert_int_equal(add_wildcard(w), 0);
    world_advance(w, 99 * DAY);
    assert_int_equal(remove_certificate(w, "*.simulated"), 0);
    world_advance(w, DAY + MINUTE);
    expect_source(w, 0, "temporary");
}

/* Site 1 is the wildcard above the others. */
static void want_wildcard(struct world *w)
{
    (void)snprintf(w->sites[1].name, sizeof(w->sites[1].name), "*.sub.simulated");
    for (size_t i = 2; i < 6; i++) {
        (void)snprintf(w->sites[i].name, sizeof(w->sites[i].name), "s%zu.sub.simulated", i);
        world_want(w, i, true);
    }
    world_want(w, 1, true);
    world_configure(w, "https://ca.test", "hook:dns");
}

static void expect_shared(struct world *w)
{
    for (size_t i = 2; i < 6; i++) {
        assert_string_equal(served(w, i)->fingerprint, served(w, 1)->fingerprint);
        expect_state(w, i, "valid", "");
    }
}

static void hosts_share_a_wildcard_through_renewal_and_revocation(void **state)
{
    struct world *w = *state;

    want_wildcard(w);
    world_advance(w, 200 * DAY);
    expect_shared(w);
    assert_int_equal(w->sites[1].issued, 4);
    assert_int_equal(world_renew(w, 3), 0);
    world_advance(w, HOUR);
    world_remove_node(w, true);
    world_advance(w, HOUR);
    expect_shared(w);
    assert_int_equal(w->sites[1].issued, 6);
    for (const struct order *o = w->orders; o < w->orders + w->n_orders; o++) {
        assert_true(o->site <= &w->sites[1]);
        if (o->issued_ms > w->now_ms - 80 * DAY)
            assert_int_equal(o->revoked, o->generation == 0);
    }
}

static void hosts_get_their_own_before_a_failing_wildcard_expires(void **state)
{
    struct world *w = *state;

    want_wildcard(w);
    world_advance(w, DAY);
    world_configure(w, "https://ca.test", "");
    world_advance(w, 76 * DAY);
    expect_state(w, 1, "valid", "--dns");
    expect_shared(w);
    world_advance(w, 3 * DAY);
    assert_int_equal(w->sites[2].issued, 1);
    world_configure(w, "https://ca.test", "hook:dns");
    world_advance(w, HOUR);
    expect_shared(w);
}

static void hosts_keep_the_wildcard_of_a_removed_route_until_it_is_due(void **state)
{
    struct world *w = *state;

    want_wildcard(w);
    world_advance(w, DAY);
    world_want(w, 1, false);
    world_advance(w, MINUTE);
    assert_int_equal(remove_certificate(w, "*.sub.simulated"), 0);
    world_advance(w, 58 * DAY);
    expect_source(w, 2, "acme");
    assert_int_equal(w->sites[2].issued, 0);
    world_advance(w, 2 * DAY);
    assert_int_equal(w->sites[2].issued, 1);
}

static void hosts_wait_an_hour_for_a_wildcard_that_fails_and_show_its_error(void **state)
{
    struct world *w = *state;

    w->sites[1].no_zone = true;
    want_wildcard(w);
    world_advance(w, 55 * MINUTE);
    assert_int_equal(w->sites[2].orders, 0);
    expect_state(w, 2, "pending", "the certificate of *.sub.simulated, which fails: refused");
    assert_int_equal(world_renew(w, 3), 0);
    world_advance(w, MINUTE);
    expect_source(w, 3, "acme");
    world_advance(w, 5 * MINUTE);
    expect_source(w, 1, "temporary");
    expect_source(w, 2, "acme");
    expect_state(w, 2, "valid", "");
}

static unsigned count_issued_to_hosts(const struct world *w)
{
    unsigned n = 0;

    for (size_t i = 2; i < SITES_MAX; i++)
        n += w->sites[i].issued;
    return n;
}

static void twenty_hosts_a_week_get_a_first_certificate_below_a_failing_wildcard(void **state)
{
    struct world *w = *state;

    w->sites[1].no_zone = true;
    want_wildcard(w);
    for (size_t i = 6; i < 32; i++) {
        (void)snprintf(w->sites[i].name, sizeof(w->sites[i].name), "s%zu.sub.simulated", i);
        world_want(w, i, true);
    }
    world_advance(w, DAY);
    world_new_leader(w);
    world_advance(w, 6 * DAY);
    assert_int_equal(count_issued_to_hosts(w), 20);
    world_advance(w, 3 * HOUR);
    assert_int_equal(count_issued_to_hosts(w), 30);
}

static void hosts_order_no_first_certificate_while_the_wildcard_is_rate_limited(void **state)
{
    struct world *w = *state;

    w->retry_after_s = 86400;
    want_wildcard(w);
    world_advance(w, MINUTE);
    w->retry_after_s = 0;
    world_advance(w, DAY + MINUTE);
    assert_int_equal(w->sites[2].orders, 0);
    expect_shared(w);
}

static void want_any_host(struct world *w, bool wanted)
{
    (void)snprintf(w->sites[9].name, sizeof(w->sites[9].name), SW_ROUTE_ANY_HOST);
    world_want(w, 9, wanted);
    world_advance(w, MINUTE);
}

static void wildcard_is_renewed_for_the_route_of_any_host(void **state)
{
    struct world *w = *state;

    want_wildcard(w);
    world_advance(w, DAY);
    world_want(w, 1, false);
    want_any_host(w, true);
    world_new_leader(w);
    world_advance(w, 100 * DAY);
    assert_int_equal(w->sites[1].issued, 2);
    world_remove_node(w, true);
    world_advance(w, HOUR);
    assert_int_equal(w->sites[1].issued, 3);
    expect_state(w, 1, "valid", "");
    assert_int_equal(remove_certificate(w, "*.sub.simulated"), SW_E_CONFLICT);
    want_any_host(w, false);
    expect_state(w, 1, "unused", "");

    want_any_host(w, true);
    w->sites[1].no_zone = true;
    world_advance(w, 61 * DAY);
    expect_state(w, 1, "renewing", "cannot be renewed");
    assert_int_equal(remove_certificate(w, "*.sub.simulated"), 0);
    world_advance(w, MINUTE);
    assert_false(cert_record_is_listed(cert_record(w->m.view, "*.sub.simulated")));
}

static void route_of_any_host_keeps_a_removed_certificate_and_reports_it(void **state)
{
    struct world *w = *state;

    (void)snprintf(w->sites[1].name, sizeof(w->sites[1].name), "simulated");
    (void)snprintf(w->sites[2].name, sizeof(w->sites[2].name), "*.simulated");
    assert_int_equal(add_wildcard(w), 0);
    want_any_host(w, true);
    world_advance(w, 90 * DAY);
    expect_state(w, 1, "valid", "none is issued for the route '*'");
    assert_int_equal(remove_certificate(w, "simulated"), 0);
    world_new_leader(w);
    world_advance(w, DAY);
    expect_source(w, 0, "acme");
    expect_source(w, 1, "removed");
    expect_source(w, 2, "removed");
    expect_state(w, 1, "valid", "add a route for simulated");

    world_want(w, 1, true);
    world_advance(w, 10 * DAY);
    expect_source(w, 1, "cluster"); /* a name without a dot is private */
    expect_state(w, 2, "expired", "add a route for *.simulated");
    assert_int_equal(remove_certificate(w, "*.simulated"), 0);
    world_advance(w, MINUTE);
    assert_null(cert_record(w->m.view, "*.simulated"));
    assert_int_equal(count_problems(w), 0);
}

static void name_that_the_provider_refuses_uses_http_in_the_same_order(void **state)
{
    struct world *w = *state;

    world_configure(w, "https://ca.test", "hook:dns");
    w->sites[0].no_zone = true;
    world_want(w, 1, true);
    expect_issued_after(w, MINUTE, 1);
    assert_int_equal(w->n_orders, 2);
    for (const struct order *o = w->orders; o < w->orders + w->n_orders; o++) {
        assert_int_equal(o->by_http, o->site == &w->sites[0]);
        assert_int_equal(o->site->issued, 1);
        assert_false(o->has_txt);
    }
}

static void txt_record_that_the_cluster_cannot_see_is_submitted_to_the_ca(void **state)
{
    struct world *w = *state;

    world_configure(w, "https://ca.test", "hook:dns");
    w->sites[0].txt_unchecked = w->sites[0].unreachable = true;
    expect_issued_after(w, 7 * MINUTE, 1);
    expect_issued_after(w, 61 * DAY, 2);
    assert_int_equal(w->sites[0].failed, 0);
}

static void http_is_used_after_the_ca_has_rejected_the_txt_record(void **state)
{
    struct world *w = *state;

    world_configure(w, "https://ca.test", "hook:dns");
    w->sites[0].txt_invisible = true;
    expect_issued_after(w, 10 * MINUTE, 1);
    expect_issued_after(w, 61 * DAY, 2);
    assert_int_equal(w->sites[0].failed, 1);
}

static void dns_is_used_again_after_the_ca_has_rejected_http(void **state)
{
    struct world *w = *state;
    struct site *s = w->sites;

    world_configure(w, "https://ca.test", "hook:dns");
    s->txt_invisible = s->txt_unchecked = s->unreachable = true;
    world_advance(w, 10 * MINUTE);
    assert_int_equal(s->failed, 2);
    s->txt_invisible = false;
    expect_issued_after(w, HOUR + 5 * MINUTE, 1);
}

static void error_of_the_provider_is_shown_if_the_ca_rejects_http(void **state)
{
    struct world *w = *state;

    world_configure(w, "https://ca.test", "hook:dns");
    w->sites[0].no_zone = w->sites[0].unreachable = true;
    world_advance(w, MINUTE);
    assert_int_equal(w->sites[0].failed, 1);
    expect_state(w, 0, "pending", "refused; validation by HTTP fails too: refused; the name works");
}

static void name_that_fails_both_ways_shows_both_and_seldom_asks_the_ca(void **state)
{
    struct world *w = *state;
    struct site *s = w->sites;

    world_configure(w, "https://ca.test", "hook:dns");
    s->no_zone = s->check_fails = s->validation_fails = true;
    world_advance(w, MINUTE);
    expect_state(w, 0, "pending", "refused; validation by HTTP fails too: wrong address");
    world_advance(w, DAY);
    assert_in_range(s->failed, 12, 25);
    s->validation_fails = false; /* only the check fails, as behind NAT */
    expect_issued_after(w, 13 * HOUR, 1);
}

static void hook_has_one_value_at_a_time_for_a_name(void **state)
{
    struct world *w = *state;

    (void)snprintf(w->sites[1].name, sizeof(w->sites[1].name), "*.s0.simulated");
    world_want(w, 1, true);
    world_configure(w, "https://ca.test", "hook:dns");
    expect_issued_after(w, 2 * MINUTE, 1);
    assert_int_equal(w->sites[1].issued, 1);
    assert_false(w->orders[0].by_http || w->orders[1].by_http);
}

static void open_challenge_is_shown_polled_and_replaced(void **state)
{
    struct world *w = *state;
    struct site *s = w->sites;

    s->validation_fails = s->stays_open = true;
    world_advance(w, MINUTE);
    expect_state(w, 0, "pending", "no valid certificate: refused");
    world_advance(w, 55 * MINUTE);
    assert_int_equal(s->orders, 1);
    assert_in_range(s->polls, 12, 25);
    world_advance(w, 30 * MINUTE);
    assert_int_equal(s->orders, 2);
    world_configure(w, "https://ca.test", "hook:dns");
    world_advance(w, MINUTE);
    assert_int_equal(s->orders, 3);
    s->validation_fails = false;
    expect_issued_after(w, 2 * MINUTE, 1);
}

static void slow_order_is_polled_within_minutes_despite_retry_after(void **state)
{
    struct world *w = *state;

    w->ca_is_slow = true;
    world_advance(w, DAY);
    expect_state(w, 0, "pending", "has not finished the order");
    w->ca_is_slow = false;
    expect_issued_after(w, 6 * MINUTE, 1);
    assert_int_equal(w->sites[0].orders, 1);
}

static void expired_order_is_replaced_at_once(void **state)
{
    struct world *w = *state;
    struct site *s = w->sites;

    s->check_fails = s->validation_fails = true;
    w->order_lifetime_ms = 30 * MINUTE;
    world_advance(w, 3 * DAY + 3 * HOUR);
    assert_true(s->failed >= 48);
    s->check_fails = s->validation_fails = false;
    expect_issued_after(w, 2 * MINUTE, 1);
}

static void defect_of_an_issued_certificate_is_a_problem(void **state)
{
    struct world *w = *state;

    w->defect = "it is wrong";
    expect_issued_after(w, DAY, 1);
    expect_state(w, 0, "defective", "clients may reject the CA's certificate: it is wrong");
}

static void defective_renewal_is_served_only_on_the_last_day(void **state)
{
    struct world *w = *state;

    expect_issued_after(w, DAY, 1);
    w->defect = "it is wrong";
    world_advance(w, 66 * DAY);
    assert_string_equal(served(w, 0)->fingerprint, "0");
    assert_int_equal(w->sites[0].issued, 1 + 4);
    expect_state(w, 0, "renewing", "clients may reject the CA's new certificate: it is wrong");
    world_advance(w, 22 * DAY - HOUR);
    assert_string_equal(served(w, 0)->fingerprint, "0");
    world_advance(w, 2 * HOUR);
    expect_state(w, 0, "defective", "it is wrong");
}

static void defective_certificate_is_accepted_after_renew_or_for_an_exposed_key(void **state)
{
    struct world *w = *state;

    world_want(w, 1, true);
    world_advance(w, DAY);
    w->defect = "it is wrong";
    world_advance(w, 60 * DAY);
    assert_int_equal(world_renew(w, 0), 0);
    world_advance(w, MINUTE);
    expect_state(w, 0, "defective", "it is wrong");
    expect_state(w, 1, "renewing", "it is wrong");
    world_remove_node(w, true);
    world_advance(w, 5 * MINUTE);
    expect_state(w, 1, "defective", "it is wrong");
    for (const struct order *o = w->orders; o < w->orders + w->n_orders; o++)
        assert_int_equal(o->revoked, o->generation == 0);
}

static void certificate_that_arrives_expired_replaces_no_valid_one(void **state)
{
    struct world *w = *state;

    expect_issued_after(w, DAY, 1);
    w->lifetime_ms = -DAY;
    assert_int_equal(world_renew(w, 0), 0);
    expect_issued_after(w, MINUTE / 2, 2);
    expect_state(w, 0, "renewing", "the CA sent a certificate that has expired");
    assert_string_equal(served(w, 0)->fingerprint, "0");
}

static void chain_is_completed_only_from_the_same_issuer(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsKeyPair *p = pb_new(&swarm__v1__tls_key_pair__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__TlsKeyPair *previous = pb_clone(p);

    (void)state;
    p->chain = sw_strdup("-----BEGIN new\n");
    p->renewal_id = sw_strdup("key.2");
    p->defect = sw_strdup("incomplete");
    p->lacks_issuer = true;
    previous->chain = sw_strdup("-----BEGIN old\n-----BEGIN issuer\n");
    previous->renewal_id = sw_strdup("key2.1");
    previous->not_after_ms = 2;
    assert_false(cert_complete_chain(p, previous, 1));
    pb_set_string(&previous->renewal_id, "key.1");
    assert_false(cert_complete_chain(p, previous, 2));
    assert_true(cert_complete_chain(p, previous, 1));
    assert_string_equal(p->chain, "-----BEGIN new\n-----BEGIN issuer\n");
    assert_string_equal(p->defect, "");
}

static void invalid_settings_are_refused(void **state)
{
    static const char *const rows[][3] = {
        { "Email", "a@b.test,c@d.test", "one address" },
        { "URL", "http://ca.test", "https://" },
        { "URL", "https://user:password@ca.test", "without a user" },
        { "DNS", "route53:key", "cloudflare:SECRET" },
        { "DNS", "hook:../sh", "hook:NAME" },
        { "DNS", "cloudflare:absent", "does not exist" },
        { "Profile", "a\nb", "printable" },
        { "CA", "ca.pem", "PEM certificates" },
        { "EABKeyID", "id", "both" },
        { "KeyType", "rsa", "unknown ACME setting KeyType" },
    };
    struct world *w = *state;
    struct sw_err err;

    for (size_t i = 0; i < SW_ARRAY_LEN(rows); i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeSettings *s = cert_settings_load(w->m.view);
        json_auto_t *body = json_pack("{s:s}", rows[i][0], rows[i][1]);

        assert_int_equal(cert_settings_read(w->m.view, body, s, &err), SW_E_INVALID);
        assert_non_null(strstr(err.msg, rows[i][2]));
    }
}

static void reply_with_a_blank_line_in_pem_is_refused(void **state)
{
    (void)state;
    for (int blank = 0; blank <= 1; blank++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeReply *sent = cert_reply_failed("");
        SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeReply *got = NULL;
        SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;

        sent->outcome = CERT_OUTCOME(OK);
        sent->key = sw_asprintf("-----BEGIN %s-----\n%shelp\n-----END %s-----\n", "PRIVATE KEY",
                                blank ? "\n" : "", "PRIVATE KEY");
        assert_int_equal(pb_pack(sent, &bytes), 0);
        got = cert_reply_decode(CERT_STEP(CREATE_KEY), bytes.data, bytes.len);
        assert_int_equal(got->outcome, blank ? CERT_OUTCOME(FAILED) : CERT_OUTCOME(OK));
    }
}

/* ---- random runs ----------------------------------------------------------------------------- */

#define RANDOM_SITES 10

static void random_action(struct world *w, bool removes_nodes)
{
    size_t i = model_below(&w->m, RANDOM_SITES);
    uint64_t action = model_below(&w->m, 23);
    bool rarely = model_below(&w->m, 4) == 0;

    if (action < 7)
        world_want(w, i, !rarely);
    else if (action < 9)
        w->sites[i].check_fails = rarely;
    else if (action < 11)
        w->sites[i].validation_fails = rarely;
    else if (action < 16)
        (void)world_renew(w, i);
    else if (action == 16)
        w->ca_down = rarely;
    else if (action == 17)
        w->retry_after_s = rarely ? 1000 : 0;
    else if (action == 18)
        world_hold(w, rarely);
    else if (action == 19)
        w->sites[i].no_zone = rarely;
    else if (action == 20 && rarely)
        (void)add_wildcard(w);
    else if (action <= 21)
        (void)remove_certificate(w, rarely ? w->sites[i].name : "*.simulated");
    else if (removes_nodes)
        world_remove_node(w, true);
    world_advance(w, (int64_t)model_below(&w->m, rarely ? 5 * MINUTE : 3000));
}

static void expect_settled(struct world *w)
{
    uint64_t generation = cert_issuers(w->m.view)->generation;

    for (const struct order *o = w->orders; o < w->orders + w->n_orders; o++) {
        assert_false(o->has_txt);
        if (o->issued_ms != 0) {
            assert_true(o->stored);
            assert_int_equal(o->revoked, o->generation < generation);
        }
    }
    for (size_t i = 0; i < RANDOM_SITES; i++) {
        if (w->sites[i].wanted)
            expect_state(w, i, "valid", "");
    }
}

static void random_run(struct world *w, uint64_t seed)
{
    (void)snprintf(w->sites[0].name, sizeof(w->sites[0].name), "db.internal");
    if (seed % 4 == 1)
        want_wildcard(w);
    world_configure(w, "https://ca.test", seed % 2 ? "hook:dns" : "");
    (void)snprintf(w->sites[RANDOM_SITES].name, sizeof(w->sites[0].name), SW_ROUTE_ANY_HOST);
    world_want(w, RANDOM_SITES, seed % 5 < 2);
    w->lifetime_ms = 160 * HOUR;
    w->fault_percent = (unsigned)model_below(&w->m, 15);
    for (int i = 0; i < 150; i++)
        random_action(w, seed % 3 == 0);

    w->ca_down = false;
    w->retry_after_s = w->fault_percent = 0;
    world_hold(w, false);
    for (size_t i = 0; i < RANDOM_SITES; i++)
        w->sites[i].validation_fails = w->sites[i].no_zone = false;
    (void)remove_certificate(w, "*.simulated");
    rotate_ca(w);
    world_advance(w, 4 * HOUR);
    expect_settled(w);

    w->fault_percent = 10;
    for (int day = 0; day < 8; day++) {
        world_advance(w, DAY);
        for (const struct site *s = w->sites; s < w->sites + RANDOM_SITES; s++)
            assert_true(!s->wanted ||
                        cert_for_host(w->m.view, s->name)->not_after_ms > w->now_ms + DAY);
    }
}

static uint64_t current_seed;

static void random_faults_lose_no_certificate_and_exceed_no_limit(void **state)
{
    for (current_seed = sw_uint_or(getenv("CERT_SEEDS"), TEST_ROUNDS(30)); current_seed > 0;
         current_seed--) {
        world_free(*state);
        *state = world_new(current_seed);
        random_run(*state, current_seed);
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(renews_after_two_thirds_or_half_of_a_short_lifetime),
        TEST(follows_a_window_that_moves),
        TEST(window_after_the_expiry_is_ignored),
        TEST(window_in_the_past_causes_one_order_an_hour),
        TEST(failing_check_asks_hourly_and_notices_a_correction),
        TEST(users_cannot_exceed_the_limit_of_failed_validations),
        TEST(renewals_by_hand_leave_one_of_five_a_week),
        TEST(retry_after_survives_a_leader_change),
        TEST(many_names_stay_within_the_limit_of_orders),
        TEST(failed_renewal_is_a_problem_until_it_succeeds),
        TEST(unused_certificate_is_kept_until_it_expires),
        TEST(hold_stops_acme_but_not_the_clusters_ca),
        TEST(another_directory_replaces_the_certificate),
        TEST(only_a_node_that_had_keys_causes_revocation),
        TEST(removed_manager_is_a_problem_until_the_ca_is_rotated),
        TEST(recovers_from_a_clock_that_was_a_year_ahead),
        TEST(added_certificate_needs_no_ca_and_is_one_problem),
        TEST(temporary_certificate_is_renewed_and_never_shown_as_valid),
        TEST(expired_certificate_stays_and_is_a_problem),
        TEST(default_certificate_follows_the_clusters_ca),
        TEST(removed_certificate_is_served_until_it_is_replaced),
        TEST(removed_certificate_is_not_served_after_its_expiry),
        TEST(hosts_share_a_wildcard_through_renewal_and_revocation),
        TEST(hosts_get_their_own_before_a_failing_wildcard_expires),
        TEST(hosts_keep_the_wildcard_of_a_removed_route_until_it_is_due),
        TEST(hosts_wait_an_hour_for_a_wildcard_that_fails_and_show_its_error),
        TEST(twenty_hosts_a_week_get_a_first_certificate_below_a_failing_wildcard),
        TEST(hosts_order_no_first_certificate_while_the_wildcard_is_rate_limited),
        TEST(wildcard_is_renewed_for_the_route_of_any_host),
        TEST(route_of_any_host_keeps_a_removed_certificate_and_reports_it),
        TEST(name_that_the_provider_refuses_uses_http_in_the_same_order),
        TEST(txt_record_that_the_cluster_cannot_see_is_submitted_to_the_ca),
        TEST(http_is_used_after_the_ca_has_rejected_the_txt_record),
        TEST(dns_is_used_again_after_the_ca_has_rejected_http),
        TEST(error_of_the_provider_is_shown_if_the_ca_rejects_http),
        TEST(name_that_fails_both_ways_shows_both_and_seldom_asks_the_ca),
        TEST(hook_has_one_value_at_a_time_for_a_name),
        TEST(open_challenge_is_shown_polled_and_replaced),
        TEST(slow_order_is_polled_within_minutes_despite_retry_after),
        TEST(expired_order_is_replaced_at_once),
        TEST(defect_of_an_issued_certificate_is_a_problem),
        TEST(defective_renewal_is_served_only_on_the_last_day),
        TEST(defective_certificate_is_accepted_after_renew_or_for_an_exposed_key),
        TEST(certificate_that_arrives_expired_replaces_no_valid_one),
        TEST(chain_is_completed_only_from_the_same_issuer),
        TEST(invalid_settings_are_refused),
        TEST(reply_with_a_blank_line_in_pem_is_refused),
        TEST(random_faults_lose_no_certificate_and_exceed_no_limit),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    if (current_seed != 0)
        print_error("to repeat: CERT_SEEDS=%llu\n", (unsigned long long)current_seed);
    return failed;
}
