/* SPDX-License-Identifier: Apache-2.0
 * When a heartbeat is pinged, and when that changes the stored state. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/alloc.h"
#include "manager/status/alerts/policy/heartbeat.h"
#include "proto/pb.h"

static struct {
    Swarm__V1__Alerts *stored;
    struct alert_pinger pinger;
    int64_t now_ms;
    const char *error; /* of the server; NULL if it does not respond */
    unsigned pings, commits;
    uint32_t attempts; /* of the last ping */
} t;

static void post(void *arg, struct alert_ping *p, const Swarm__V1__AlertWebhook *w)
{
    (void)arg;
    assert_true(alert_is_heartbeat(w));
    t.pings++;
    t.attempts = p->result.attempts;
    if (t.error == NULL)
        return;
    p->result.time_ms = t.now_ms;
    (void)snprintf(p->result.error, sizeof(p->result.error), "%s", t.error);
    alert_ping_done(p);
}

static void new_leader(void)
{
    t.pinger = (struct alert_pinger){ .post = post };
}

static void add(uint8_t id, Swarm__V1__AlertWebhook__Type type)
{
    Swarm__V1__AlertWebhook *w = pb_new(&swarm__v1__alert_webhook__descriptor);

    pb_set_bytes(&w->id, (uint8_t[SW_ID_BYTES]){ id }, SW_ID_BYTES);
    pb_add(&t.stored->n_webhooks, &t.stored->webhooks, w);
    w->type = type;
    w->interval_s = 60;
}

static void pass(unsigned seconds)
{
    for (; seconds > 0; seconds--, t.now_ms += 1000) {
        Swarm__V1__Alerts *next = NULL;
        int64_t due_ms = 0;

        if (alert_pinger_is_due(&t.pinger, t.stored, t.now_ms, &due_ms))
            alert_pinger_start(&t.pinger, t.stored, t.now_ms);
        else if (t.error != NULL)
            assert_in_range(due_ms, t.now_ms + 1, t.now_ms + 60000);
        alert_pinger_record(&t.pinger, t.stored, &next);
        if (next == NULL)
            continue;
        t.commits++;
        pb_free(t.stored);
        t.stored = next;
    }
}

static bool is_failing(void)
{
    return t.stored->webhooks[0]->error_ms > t.stored->webhooks[0]->delivered_ms;
}

static int setup(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
    t.stored = pb_new(&swarm__v1__alerts__descriptor);
    t.now_ms = 1000000000;
    t.error = "";
    add(1, SWARM__V1__ALERT_WEBHOOK__TYPE__HEARTBEAT);
    add(2, SWARM__V1__ALERT_WEBHOOK__TYPE__JSON);
    new_leader();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    pb_free(t.stored);
    return 0;
}

static void only_a_changed_outcome_is_stored(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AlertWebhook *shown = NULL;

    (void)state;
    pass(600);
    assert_int_equal(t.pings, 10);
    assert_int_equal(t.commits, 1);
    shown = pb_clone(t.stored->webhooks[0]);
    alert_pinger_describe(&t.pinger, shown);
    assert_int_equal(shown->delivered_ms, t.now_ms - 60000);

    t.error = "refused";
    pass(60);
    assert_int_equal(t.pings, 14);
    assert_int_equal(t.commits, 2);
    assert_true(is_failing());
    assert_string_equal(t.stored->webhooks[0]->error, "refused");
    assert_int_equal(t.stored->webhooks[0]->delivered_ms, shown->delivered_ms);

    t.error = "";
    pass(600);
    assert_int_equal(t.commits, 3);
    assert_false(is_failing());
    assert_int_equal(t.attempts, 4); /* it stays with the swarmd that worked */
}

static void new_leader_pings_at_once_and_stores_nothing(void **state)
{
    (void)state;
    pass(10);
    new_leader();
    pass(1);
    assert_int_equal(t.pings, 2);
    assert_int_equal(t.commits, 1);
}

static void clock_that_is_set_back_hides_no_outcome(void **state)
{
    (void)state;
    pass(10);
    t.now_ms -= 3600000;
    t.error = "refused";
    pass(1);
    assert_true(is_failing());
    t.now_ms -= 3600000;
    t.error = "";
    pass(1);
    assert_false(is_failing());
    assert_int_equal(t.commits, 3);
}

static void ping_in_flight_is_not_repeated(void **state)
{
    (void)state;
    t.error = NULL;
    pass(600);
    assert_int_equal(t.pings, 1);
    assert_int_equal(t.commits, 0);
}

static void entries_of_removed_webhooks_are_used_again(void **state)
{
    (void)state;
    for (int id = 10; id < 10 + 2 * ALERT_WEBHOOKS_MAX; id++) {
        add(id, SWARM__V1__ALERT_WEBHOOK__TYPE__HEARTBEAT);
        pass(1);
        alert_webhook_remove(t.stored, t.stored->webhooks[2]);
    }
    assert_int_equal(t.pings, 1 + 2 * ALERT_WEBHOOKS_MAX);
}

int main(void)
{
#define T(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        T(only_a_changed_outcome_is_stored),
        T(new_leader_pings_at_once_and_stores_nothing),
        T(clock_that_is_set_back_hides_no_outcome),
        T(ping_in_flight_is_not_repeated),
        T(entries_of_removed_webhooks_are_used_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
