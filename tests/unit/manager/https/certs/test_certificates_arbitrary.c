/* SPDX-License-Identifier: Apache-2.0
 * No stored record and no reply makes an assertion about certificates fail, or makes the planner take
 * a certificate from a host. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "manager/https/certs/commands.h"
#include "manager/https/certs/planner.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/records.h"
#include "manager/https/certs/summary.h"
#include "manager/view/https/settings.h"
#include "manager/view/resource/holds.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"
#include "tests/lib/test_arbitrary.h"
#include "tests/lib/test_rounds.h"
#include "tests/sim/model.h"

#define CA       "https://ca.test"
#define HOST     "shop.sub.simulated"
#define WILDCARD "*.sub.simulated"

static const char *const strings[] = { "", CA, CA, "hook:dns" };
static uint64_t numbers[] = { 0, 0, 0, 0, 1, 2, UINT64_MAX }; /* the first three are times */
static struct arbitrary a = { 0, numbers, SW_ARRAY_LEN(numbers), strings, SW_ARRAY_LEN(strings) };
static struct model m;
static struct cert_planner *planner;
static Swarm__V1__AcmeReply *replies[CERT_JOBS];
static char *hook_names[CERT_JOBS]; /* the TXT record of each running hook */
static int64_t now_ms;
static uint32_t steps;                      /* that the seeds have reached */
static unsigned temporary, shared, removed; /* how often the host has served each */

static bool rarely(void)
{
    return arbitrary_one_in(&a, 8);
}

/* As cert_reply_decode() requires, a reply has the result of its step. */
static void start(void *arg, unsigned job, const Swarm__V1__AcmeRequest *q, uint32_t failures)
{
    Swarm__V1__AcmeReply *r = arbitrary_message(&a, &swarm__v1__acme_reply__descriptor);

    (void)arg, (void)failures;
    steps |= SW_BIT(q->step);
    if (arbitrary_one_in(&a, 2))
        r->outcome = CERT_OUTCOME(OK);
    if (r->pair == NULL)
        r->pair = pb_new(&swarm__v1__tls_key_pair__descriptor);
    if (r->order == NULL)
        r->order = pb_new(&swarm__v1__acme_order__descriptor);
    pb_set_string(&r->pair->wildcard, "");
    r->pair->removed_ms = 0;
    r->pair->withdrawn = false;
    replies[job] = r;
    if (q->txt == NULL || strcmp(q->txt->provider, "hook:dns") != 0)
        return;
    for (unsigned i = 0; i < CERT_JOBS; i++)
        assert_true(hook_names[i] == NULL || strcmp(hook_names[i], q->txt->name) != 0);
    hook_names[job] = sw_strdup(q->txt->name);
}

static void watch(void *arg, struct model *model, const struct view_change *c)
{
    (void)arg, (void)model;
    (void)cert_planner_note(planner, c);
}

static void store_any_record(struct txn *x, const char *name)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__TlsName *r = arbitrary_message(&a, &swarm__v1__tls_name__descriptor);

    pb_set_string(&r->name, name);
    if (!rarely())
        pb_free(sw_steal(r->added));
    if (r->issued != NULL && !rarely()) {
        r->issued->removed_ms = 0;
        r->issued->withdrawn = false;
    }
    if (r->order != NULL && r->order->stage == CERT_STAGE(PRESENT) && r->order->txt == NULL)
        r->order->txt = pb_new(&swarm__v1__acme_txt_record__descriptor);
    cert_record_put(m.view, x, r);
}

static void store_any_name(struct txn *x)
{
    store_any_record(x, HOST);
}

static void store_any_wildcard(struct txn *x)
{
    store_any_record(x, WILDCARD);
}

static void run_any_command(struct txn *x)
{
    const char *name = arbitrary_one_in(&a, 2) ? HOST : WILDCARD;
    struct sw_err err;

    if (arbitrary_one_in(&a, 2))
        (void)cert_renew(m.view, name, now_ms, x, &err);
    else if (!cert_has_added(cert_record(m.view, name))) /* its names are arbitrary */
        (void)cert_remove(m.view, name, now_ms, x, &err);
}

static void store_any_issuers(struct txn *x)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__TlsIssuers *s = arbitrary_message(&a, &swarm__v1__tls_issuers__descriptor);

    cert_issuers_put(m.view, x, s);
}

static void store_any_settings(struct txn *x)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AcmeSettings *s = pb_new(&swarm__v1__acme_settings__descriptor);
    Swarm__V1__Cluster *c = txn_edit(x, view_after(m.view, VIEW_CLUSTER, 0));
    Swarm__V1__Holds holds = SWARM__V1__HOLDS__INIT;

    pb_set_string(&s->url, rarely() ? "" : CA);
    pb_set_string(&s->dns, arbitrary_one_in(&a, 2) ? "" : "hook:dns");
    if (c->https == NULL)
        c->https = pb_new(&swarm__v1__https_settings__descriptor);
    c->https->enabled = !rarely();
    pb_set_packed(&c->https->acme, s);
    holds.held = rarely() ? SW_BIT(HOLD_CERTIFICATES) : 0;
    resource_put(x, m.view, RESOURCE_HOLD, "", &holds);
}

/* What the host serves, if a route needs it. */
struct served {
    bool exists;
    bool is_temporary;
    bool must_not_be_temporary; /* browsers accept it, and the user has not withdrawn it */
};

static struct served look_at_host(void)
{
    const Swarm__V1__TlsKeyPair *p = cert_for_host(m.view, HOST);
    const Swarm__V1__TlsName *r = cert_record(m.view, HOST);
    const bool issued = p != NULL && r != NULL && p == r->issued;
    const struct served s = { p != NULL, issued && cert_is_temporary(r),
                              issued && r->in_use && r->directory[0] != '\0' &&
                                  !cert_is_from_cluster_ca(p) && !p->withdrawn &&
                                  p->not_after_ms > now_ms };
    struct cert_summary summary;

    cert_summary_of_host(m.view, HOST, now_ms, &summary);
    if (s.is_temporary) {
        assert_null(summary.pair);
        assert_string_equal(summary.source, "temporary");
        assert_string_not_equal(summary.state, "valid");
        assert_string_not_equal(summary.state, "renewing");
        assert_true(!r->in_use || r->backoff == NULL || summary.problem[0] != '\0');
    }
    if (summary.pair != NULL && summary.pair->defect[0] != '\0')
        assert_string_not_equal(summary.state, "valid");
    temporary += s.is_temporary;
    shared += issued && strcmp(p->wildcard, WILDCARD) == 0;
    removed += issued && p->removed_ms != 0;
    return s;
}

static void check_change(struct served before)
{
    const struct served after = look_at_host();

    assert_true(after.exists || !before.exists);
    assert_true(!after.is_temporary || !before.must_not_be_temporary);
}

static void run_seed(uint64_t seed)
{
    static void (*const events[])(struct txn *) = { store_any_settings, store_any_issuers,
                                                    store_any_name,     store_any_name,
                                                    store_any_wildcard, run_any_command };

    now_ms = 20000 * CERT_DAY_MS;
    a.state = seed;
    model_init(&m, seed);
    planner = cert_planner_new(&(struct cert_planner_options){ m.view, now_ms, start, NULL });
    m.watch = watch;
    for (size_t i = 0; i < 200; i++) {
        const bool wanted = !arbitrary_one_in(&a, 20);
        struct txn *x = model_begin(&m);
        struct served before = { 0 };

        now_ms += rarely() ? CERT_DAY_MS : CERT_MINUTE_MS;
        numbers[0] = now_ms;
        numbers[1] = now_ms - CERT_HOUR_MS;
        numbers[2] = now_ms + 60 * CERT_DAY_MS;
        cert_planner_want(planner, HOST, wanted);
        cert_planner_want(planner, WILDCARD, seed % 2 == 0);
        cert_planner_want(planner, SW_ROUTE_ANY_HOST, seed % 3 == 0);
        for (unsigned job = 0; job < CERT_JOBS; job++) {
            if (replies[job] == NULL || rarely())
                continue;
            cert_planner_finish(planner, job, sw_steal(replies[job]));
            sw_free(sw_steal(hook_names[job]));
        }
        if (i < SW_ARRAY_LEN(events)) {
            events[i](x);
        } else if (rarely()) {
            events[arbitrary_below(&a, SW_ARRAY_LEN(events))](x);
        } else {
            if (wanted && https_settings(m.view) != NULL)
                before = look_at_host();
            (void)cert_planner_run(planner, now_ms, x);
        }
        if (i > 0 && rarely())
            txn_free(x);
        else
            model_commit(&m, x);
        check_change(before);
    }
    for (unsigned job = 0; job < CERT_JOBS; job++) {
        pb_free(sw_steal(replies[job]));
        sw_free(sw_steal(hook_names[job]));
    }
    m.watch = NULL;
    cert_planner_free(planner);
    model_fini(&m);
}

static void planner_accepts_any_record_and_reply(void **state)
{
    (void)state;
    arbitrary_seeds(TEST_ROUNDS(150), run_seed);
    assert_int_equal(steps | SW_BIT(CERT_STEP(NONE)) | SW_BIT(CERT_STEP(IMPORT)),
                     SW_BIT(CERT_STEP(REVOKE) + 1) - 1);
    assert_true(temporary > 0 && shared > 0 && removed > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(planner_accepts_any_record_and_reply) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
