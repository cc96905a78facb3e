/* SPDX-License-Identifier: Apache-2.0
 * The certificate policy in simulated time. CERT_SEEDS sets the number of random runs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "manager/https/certs/commands.h"
#include "manager/https/certs/reply.h"
#include "manager/https/certs/settings.h"
#include "manager/https/certs/summary.h"
#include "manager/status/problems/resources.h"
#include "proto/pb.h"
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

static void adding_is_refused_with_an_older_manager(void **state)
{
    struct world *w = *state;
    uint64_t node = model_node(&w->m, "old", 0, 0);
    struct txn *x = model_begin(&w->m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(w->m.view, node));

    n->role = n->spec->desired_role = SWARM__V1__NODE_ROLE__MANAGER;
    n->description->feature_level = 9;
    model_commit(&w->m, x);
    assert_int_equal(add_wildcard(w), SW_E_PRECONDITION);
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
    uint64_t action = model_below(&w->m, 20);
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
    world_configure(w, "https://ca.test", seed % 2 ? "hook:dns" : "");
    w->lifetime_ms = 160 * HOUR;
    w->fault_percent = (unsigned)model_below(&w->m, 15);
    for (int i = 0; i < 150; i++)
        random_action(w, seed % 3 == 0);

    w->ca_down = false;
    w->retry_after_s = w->fault_percent = 0;
    world_hold(w, false);
    for (size_t i = 0; i < RANDOM_SITES; i++)
        w->sites[i].validation_fails = false;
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
    for (current_seed = sw_uint_or(getenv("CERT_SEEDS"), 30); current_seed > 0; current_seed--) {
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
        TEST(adding_is_refused_with_an_older_manager),
        TEST(invalid_settings_are_refused),
        TEST(reply_with_a_blank_line_in_pem_is_refused),
        TEST(random_faults_lose_no_certificate_and_exceed_no_limit),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);

    if (current_seed != 0)
        print_error("to repeat: CERT_SEEDS=%llu\n", (unsigned long long)current_seed);
    return failed;
}
