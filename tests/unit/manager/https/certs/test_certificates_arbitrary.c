/* SPDX-License-Identifier: Apache-2.0
 * No stored record and no reply makes an assertion about certificates fail. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/base/macro.h"
#include "manager/https/certs/planner.h"
#include "manager/https/certs/policy/policy.h"
#include "manager/https/certs/records.h"
#include "manager/view/resource/holds.h"
#include "manager/view/resource/resource.h"
#include "proto/pb.h"
#include "tests/lib/test_arbitrary.h"
#include "tests/sim/model.h"

#define CA   "https://ca.test"
#define HOST "shop.simulated"

static const char *const strings[] = { "", CA, CA, "hook:dns" };
static uint64_t numbers[] = { 0, 0, 0, 0, 1, 2, UINT64_MAX }; /* the first three are times */
static struct arbitrary a = { 0, numbers, SW_ARRAY_LEN(numbers), strings, SW_ARRAY_LEN(strings) };
static struct model m;
static struct cert_planner *planner;
static Swarm__V1__AcmeReply *replies[CERT_JOBS];
static uint32_t steps; /* that the seeds have reached */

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
    replies[job] = r;
}

static void watch(void *arg, struct model *model, const struct view_change *c)
{
    (void)arg, (void)model;
    (void)cert_planner_note(planner, c);
}

static void store_any_name(struct txn *x)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__TlsName *r = arbitrary_message(&a, &swarm__v1__tls_name__descriptor);

    pb_set_string(&r->name, HOST);
    if (!rarely())
        pb_free(sw_steal(r->added));
    if (r->order != NULL && r->order->stage == CERT_STAGE(PRESENT) && r->order->txt == NULL)
        r->order->txt = pb_new(&swarm__v1__acme_txt_record__descriptor);
    cert_record_put(m.view, x, r);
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

static void run_seed(uint64_t seed)
{
    static void (*const events[])(struct txn *) = { store_any_settings, store_any_issuers,
                                                    store_any_name, store_any_name };
    int64_t now_ms = 20000 * CERT_DAY_MS;

    a.state = seed;
    model_init(&m, seed);
    planner = cert_planner_new(&(struct cert_planner_options){ m.view, now_ms, start, NULL });
    m.watch = watch;
    for (size_t i = 0; i < 200; i++) {
        struct txn *x = model_begin(&m);

        now_ms += rarely() ? CERT_DAY_MS : CERT_MINUTE_MS;
        numbers[0] = now_ms;
        numbers[1] = now_ms - CERT_HOUR_MS;
        numbers[2] = now_ms + 60 * CERT_DAY_MS;
        cert_planner_want(planner, HOST, !arbitrary_one_in(&a, 20));
        for (unsigned job = 0; job < CERT_JOBS; job++) {
            if (replies[job] != NULL && !rarely())
                cert_planner_finish(planner, job, sw_steal(replies[job]));
        }
        if (i < SW_ARRAY_LEN(events))
            events[i](x);
        else if (rarely())
            events[arbitrary_below(&a, SW_ARRAY_LEN(events))](x);
        else
            (void)cert_planner_run(planner, now_ms, x);
        if (i > 0 && rarely())
            txn_free(x);
        else
            model_commit(&m, x);
    }
    for (unsigned job = 0; job < CERT_JOBS; job++)
        pb_free(sw_steal(replies[job]));
    m.watch = NULL;
    cert_planner_free(planner);
    model_fini(&m);
}

static void planner_accepts_any_record_and_reply(void **state)
{
    (void)state;
    arbitrary_seeds(150, run_seed);
    assert_int_equal(steps | SW_BIT(CERT_STEP(NONE)) | SW_BIT(CERT_STEP(IMPORT)),
                     SW_BIT(CERT_STEP(REVOKE) + 1) - 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(planner_accepts_any_record_and_reply) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
