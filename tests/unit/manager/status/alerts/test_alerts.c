/* SPDX-License-Identifier: Apache-2.0
 * Which messages the webhooks receive, with leader changes, failed commits and failing servers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#include <jansson.h>

#include "common/base/alloc.h"
#include "manager/status/alerts/policy/findings.h"
#include "manager/status/alerts/policy/format.h"
#include "manager/status/alerts/policy/local.h"
#include "manager/status/alerts/policy/notifier.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

#define BEGIN SWARM__V1__ALERT_MESSAGE__EVENT__BEGIN
#define END   SWARM__V1__ALERT_MESSAGE__EVENT__END

#define NODES      200
#define SERVERS    3
#define TICK_MS    500
#define SECONDS(n) ((int64_t)(n)*1000)
#define MINUTES(n) ((int64_t)(n)*60000)

struct server {
    unsigned failure_percent;
    uint32_t failure_status;
    unsigned requests;
    unsigned begins, ends; /* problems, without those in duplicates */
    uint64_t last;         /* sequence number of the last message */
    bool may_repeat;       /* its response was lost, or the leader changed */
    bool open[NODES];      /* by key */
};

static struct {
    struct model m;
    Swarm__V1__Alerts *stored;
    struct alert_notifier notifier;
    struct problem_monitor *monitor;
    struct alert_findings *findings; /* NULL: @down is the input */
    bool down[NODES];
    unsigned commit_failure_percent;
    bool woken;
    int64_t due_ms;
    struct server servers[SERVERS];
} t;

static int64_t now_ms(void)
{
    return t.m.now_ns / 1000000;
}

static bool chance(unsigned percent)
{
    return model_below(&t.m, 100) < percent;
}

static void receive(struct server *s, const Swarm__V1__AlertMessage *m)
{
    if (m->sequence == s->last) {
        assert_true(s->may_repeat);
        return;
    }
    assert_int_equal(m->sequence, s->last + 1);
    s->last = m->sequence;
    *(m->event == BEGIN ? &s->begins : &s->ends) += m->n_problems + m->omitted;
    for (size_t i = 0; i < m->n_problems && m->omitted == 0 && t.findings == NULL; i++) {
        assert_int_equal(s->open[m->problems[i]->key], m->event == END);
        s->open[m->problems[i]->key] = m->event == BEGIN;
    }
}

static void post(void *arg, struct alert_delivery *d, const Swarm__V1__AlertWebhook *w,
                 const Swarm__V1__AlertMessage *m)
{
    struct server *s = &t.servers[w->id.data[0]];
    bool fails = chance(s->failure_percent);

    (void)arg;
    s->requests++;
    if (!fails || (s->failure_percent < 100 && chance(30))) {
        receive(s, m);
        s->may_repeat = fails;
    }
    d->result.status = fails ? s->failure_status : 200;
    (void)snprintf(d->result.error, sizeof(d->result.error), "%s", fails ? "failed" : "");
}

static void on_changed(void *arg)
{
    (void)arg;
    t.woken = true;
}

static void new_leader(void)
{
    alert_notifier_fini(&t.notifier);
    alert_notifier_init(&t.notifier);
    t.notifier.post = post;
    for (size_t i = 0; i < SERVERS; i++)
        t.servers[i].may_repeat |= t.servers[i].last > t.stored->webhooks[i]->finished;
    if (t.findings != NULL) {
        alert_findings_free(t.findings);
        problem_monitor_free(t.monitor);
        t.monitor = problem_monitor_new(t.m.view);
        t.findings = alert_findings_new(t.m.view, t.monitor, on_changed, NULL);
    }
    t.woken = true;
}

static void step(void)
{
    static Swarm__V1__AlertProblem problems[NODES];
    Swarm__V1__AlertProblem *found[NODES];
    struct alert_input in = { .now_ms = now_ms(), .found = found };
    Swarm__V1__Alerts *next = NULL;

    t.woken = false;
    t.due_ms = 0;
    for (size_t i = 0; i < NODES; i++) {
        if (!t.down[i])
            continue;
        swarm__v1__alert_problem__init(&problems[i]);
        problems[i].kind = (char *)(uintptr_t) "down";
        problems[i].key = i;
        found[in.n_found++] = &problems[i];
    }
    while (t.findings != NULL && alert_findings_update(t.findings, now_ms(), &in, &t.due_ms) != 0)
        continue;
    alert_notifier_step(&t.notifier, t.stored, &in, &next, &t.due_ms);
    if (next == NULL)
        return;
    for (size_t i = 0; i < NODES; i++) /* a problem that exists does not end */
        assert_false(t.down[i] && alert_problem_is_open(t.stored, "down", i) &&
                     !alert_problem_is_open(next, "down", i));
    assert_in_range(next->n_outbox, 0, ALERT_OUTBOX_MAX);
    t.woken = true;
    if (chance(t.commit_failure_percent)) {
        pb_free(next);
        return;
    }
    pb_free(t.stored);
    t.stored = next;
}

/* Runs a step only after an event, or at the time that the last step asked for. */
static void pass(int64_t ms)
{
    for (; ms > 0; ms -= TICK_MS) {
        for (size_t i = 0; i < ALERT_WEBHOOKS_MAX; i++) {
            struct alert_delivery *d = &t.notifier.deliveries[i];

            if (d->state == ALERT_DELIVERY_POSTING) {
                d->state = ALERT_DELIVERY_DONE;
                d->result.time_ms = now_ms();
                t.woken = true;
            }
        }
        if (t.woken || (t.due_ms != 0 && t.due_ms <= now_ms()))
            step();
        t.m.now_ns += MODEL_MS(TICK_MS);
    }
}

static void set_down(size_t node, bool down)
{
    t.down[node] = down;
    t.woken = true;
}

static void start(uint64_t seed)
{
    memset(&t, 0, sizeof(t));
    model_init(&t.m, seed);
    t.stored = pb_new(&swarm__v1__alerts__descriptor);
    for (uint8_t i = 0; i < SERVERS; i++) {
        Swarm__V1__AlertWebhook *w = pb_new(&swarm__v1__alert_webhook__descriptor);

        assert_int_equal(pb_set_bytes(&w->id, (uint8_t[SW_ID_BYTES]){ i }, SW_ID_BYTES), 0);
        assert_int_equal(pb_set_string(&w->url, "https://secret.example"), 0);
        assert_int_equal(pb_add(&t.stored->n_webhooks, &t.stored->webhooks, w), 0);
    }
    alert_notifier_init(&t.notifier);
    t.notifier.post = post;
}

static int setup(void **state)
{
    (void)state;
    start(1);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    alert_findings_free(t.findings);
    problem_monitor_free(t.monitor);
    alert_notifier_fini(&t.notifier);
    pb_free(t.stored);
    model_fini(&t.m);
    return 0;
}

static void expect(unsigned begins, unsigned ends)
{
    assert_int_equal(t.servers[0].begins, begins);
    assert_int_equal(t.servers[0].ends, ends);
}

/* ---- what is announced ----------------------------------------------------------------------- */

static void problem_has_one_begin_and_one_end_across_leader_changes(void **state)
{
    (void)state;
    set_down(1, true);
    pass(SECONDS(2));
    set_down(1, false);
    pass(SECONDS(20));
    expect(0, 0); /* too short */
    set_down(1, true);
    pass(SECONDS(10));
    new_leader();
    pass(MINUTES(60));
    expect(1, 0);
    set_down(1, false);
    new_leader();
    pass(SECONDS(10));
    expect(1, 1);
    assert_int_equal(t.servers[0].requests, 2);
    assert_int_equal(t.stored->n_outbox, 0);
    assert_int_equal(t.due_ms, 0);
}

static void flapping_problem_stays_open(void **state)
{
    (void)state;
    for (int i = 0; i < 200; i++) {
        set_down(1, i % 2 == 0);
        pass(SECONDS(30));
    }
    expect(2, 1);
    pass(MINUTES(2));
    expect(2, 2);
}

static void mass_failure_is_combined_into_a_few_messages(void **state)
{
    (void)state;
    for (int round = 0; round < 2; round++) {
        for (size_t i = 0; i < NODES; i++) { /* noticed over 20 s */
            set_down(i, round == 0);
            pass(i % 5 == 0 ? TICK_MS : 0);
        }
        pass(MINUTES(15));
        expect(NODES, round * NODES);
        assert_int_equal(t.servers[0].requests, 3 * (round + 1));
    }
}

static void retries_back_off_and_are_bounded(void **state)
{
    (void)state;
    t.servers[1] = (struct server){ .failure_percent = 100, .failure_status = 503 };
    t.servers[2] = (struct server){ .failure_percent = 100, .failure_status = 404 };
    set_down(1, true);
    pass(SECONDS(60));
    assert_int_equal(t.servers[1].requests, 6); /* after pauses of 1, 2, 4, 8 and 16 s */
    new_leader();
    pass(MINUTES(120));
    assert_int_equal(t.servers[0].requests, 1);
    assert_int_equal(t.servers[1].requests, 20);
    assert_int_equal(t.servers[2].requests, 3);
    assert_int_equal(t.stored->webhooks[1]->dropped, 1);
    assert_string_equal(t.stored->webhooks[1]->error, "failed");
    assert_int_equal(t.stored->n_outbox, 0);
}

static void retry_after_is_respected_up_to_a_limit(void **state)
{
    Swarm__V1__AlertWebhook *w = t.stored->webhooks[0];

    (void)state;
    alert_outbox_record(w, &(struct alert_result){ 1, 0, 1000, 429, 30, "x" });
    assert_int_equal(w->retry_ms, 31000);
    alert_outbox_record(w, &(struct alert_result){ 1, 1, 1000, 429, UINT32_MAX, "x" });
    assert_int_equal(w->retry_ms, 301000);
}

/* receive() and step() check that no message is lost, reordered or repeated outside the documented
 * window, and that begins and ends alternate. */
static void servers_learn_the_final_state_whatever_fails(void **state)
{
    for (uint64_t seed = 1; seed <= 30; seed++) {
        (void)teardown(state);
        start(seed);
        t.commit_failure_percent = 10;
        t.servers[1] = (struct server){ .failure_percent = 40, .failure_status = 0 };
        t.servers[2] = (struct server){ .failure_percent = 100, .failure_status = 500 };
        for (int64_t left = MINUTES(120); left > 0;) {
            int64_t ms = TICK_MS * (1 + (int64_t)model_below(&t.m, chance(80) ? 10 : 400));

            if (chance(25))
                new_leader();
            else
                set_down(model_below(&t.m, ALERT_LISTED_MAX), chance(seed % 2 ? 50 : 15));
            pass(ms);
            left -= ms;
        }
        assert_in_range(t.stored->sequence, 5, ALERT_BURST + 122);
        pass(MINUTES(30));
        for (size_t i = 0; i < 2; i++) {
            assert_memory_equal(t.servers[i].open, t.down, sizeof(t.down));
            assert_int_equal(t.servers[i].last, t.stored->sequence);
            assert_int_equal(t.stored->webhooks[i]->dropped, 0);
        }
    }
}

/* ---- problems from the view ------------------------------------------------------------------ */

static uint64_t start_service(void)
{
    uint64_t key;

    t.monitor = problem_monitor_new(t.m.view);
    t.findings = alert_findings_new(t.m.view, t.monitor, on_changed, NULL);
    (void)model_node(&t.m, "n1", 4000000000ll, 4ll << 30);
    key = model_create(&t.m, VIEW_SERVICE, build_service("web", 1));
    model_run(&t.m);
    return key;
}

static void crash(uint64_t service, int times, int64_t each_ms)
{
    while (times-- > 0) {
        model_report(&t.m, model_in_slot(&t.m, service, 1), TASK_STATE(FAILED));
        model_run(&t.m);
        pass(each_ms);
        model_advance(&t.m, 0);
        model_run(&t.m);
    }
}

static void delete_failed_tasks(void)
{
    sw_list_each_safe(l, view_list(t.m.view, VIEW_TASK))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        if (status_state(o->msg) == TASK_STATE(FAILED))
            model_delete(&t.m, o->key);
    }
}

static void new_leader_does_not_end_a_crash_loop_that_it_has_not_seen(void **state)
{
    uint64_t web = start_service();

    (void)state;
    crash(web, 4, SECONDS(10));
    expect(1, 0);
    delete_failed_tasks();
    new_leader();
    pass(MINUTES(4));
    crash(web, 3, MINUTES(4)); /* too few and rare to start a loop, but enough to continue one */
    expect(1, 0);
    pass(MINUTES(2));
    expect(1, 1);
}

static void rapid_restarts_after_exit_0_have_one_begin_and_one_end(void **state)
{
    uint64_t web = start_service();

    (void)state;
    for (int i = 0; i < 20; i++) {
        model_report(&t.m, model_in_slot(&t.m, web, 1), TASK_STATE(COMPLETE));
        model_run(&t.m);
        pass(SECONDS(6));
        model_advance(&t.m, 0);
        model_run(&t.m);
        if (i == 10)
            new_leader();
    }
    expect(1, 0);
    pass(MINUTES(6));
    expect(1, 1);
}

static void new_specification_ends_an_inherited_crash_loop_early(void **state)
{
    uint64_t web = start_service();
    Swarm__V1__Service *edited;

    (void)state;
    crash(web, 4, SECONDS(10));
    delete_failed_tasks();
    new_leader();
    pass(SECONDS(30));
    expect(1, 0);
    edited = model_edit(&t.m, web);
    build_image(edited, "web:2");
    model_update(&t.m, edited);
    model_run(&t.m);
    pass(SECONDS(20));
    expect(1, 1);
}

static void problem_that_is_displaced_from_a_full_result_does_not_end(void **state)
{
    uint64_t web = start_service();

    (void)state;
    crash(web, 4, SECONDS(10));
    for (int i = 0; i < NODES; i++) {
        char name[16];

        (void)snprintf(name, sizeof(name), "down%d", i);
        model_node_state(&t.m, model_node(&t.m, name, 1, 1), NODE_STATE(DOWN));
    }
    pass(MINUTES(10));
    expect(1 + NODES, 0);
    assert_int_equal(t.servers[0].requests, 2);
}

static void errors_begin_and_end_although_warnings_fill_the_result(void **state)
{
    uint64_t web = start_service();

    (void)state;
    for (int i = 0; i < NODES + 5; i++) {
        uint64_t node = model_node(&t.m, "warns", 1, 1);
        struct txn *x = model_begin(&t.m);
        Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(t.m.view, node))->description;

        pb_add(&d->n_problems, &d->problems, pb_new(&swarm__v1__node_problem__descriptor));
        model_commit(&t.m, x);
    }
    pass(MINUTES(2));
    expect(NODES, 0);
    crash(web, 4, SECONDS(10));
    pass(MINUTES(1));
    expect(NODES + 1, 0);
    model_node_state(&t.m, model_node(&t.m, "down", 1, 1), NODE_STATE(DOWN));
    pass(MINUTES(15));
    expect(NODES + 2, 1);
}

static void new_leader_delays_warnings_but_neither_ends_them_nor_delays_others(void **state)
{
    uint64_t node = model_node(&t.m, "warns", 1, 1);
    Swarm__V1__NodeProblem *p = pb_new(&swarm__v1__node_problem__descriptor);
    struct txn *x = model_begin(&t.m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(t.m.view, node))->description;

    (void)state;
    assert_int_equal(pb_add(&d->n_problems, &d->problems, p), 0);
    model_commit(&t.m, x);
    model_node_state(&t.m, model_node(&t.m, "down", 1, 1), NODE_STATE(DOWN));
    (void)start_service();
    t.woken = true;
    pass(SECONDS(25));
    expect(1, 0);
    pass(SECONDS(15));
    expect(2, 0);
    new_leader();
    pass(MINUTES(2));
    expect(2, 0);
}

static void empty_the_bucket(void)
{
    t.stored->refilled_ms = now_ms() + ALERT_BURST * ALERT_INTERVAL_MS;
}

static void first_node_that_is_down_is_not_rate_limited(void **state)
{
    (void)state;
    empty_the_bucket();
    set_down(1, true);
    pass(SECONDS(5));
    expect(1, 0);
    set_down(2, true);
    pass(SECONDS(30));
    expect(1, 0);
}

static void delayed_begin_of_a_problem_that_is_over_comes_with_its_end(void **state)
{
    first_node_that_is_down_is_not_rate_limited(state);
    set_down(2, false);
    pass(SECONDS(30));
    expect(2, 1);
    pass(MINUTES(60));
    expect(2, 1);
}

static void problem_that_returns_while_its_end_is_delayed_begins_again(void **state)
{
    (void)state;
    empty_the_bucket();
    for (int i = 0; i < 3; i++) {
        set_down(1, i != 1);
        pass(SECONDS(15));
    }
    expect(1, 0);
    pass(SECONDS(20));
    expect(2, 1);
    pass(MINUTES(60));
    expect(2, 1);
}

static void wait_that_becomes_a_crash_loop_is_resolved_only_with_it(void **state)
{
    Swarm__V1__Service *s = build_service("db", 1);
    uint64_t db;

    (void)state;
    (void)start_service();
    build_constraint(s, "node.hostname==n2");
    db = model_create(&t.m, VIEW_SERVICE, s);
    model_run(&t.m);
    pass(SECONDS(10));
    expect(1, 0);
    (void)model_node(&t.m, "n2", 1, 1);
    model_advance(&t.m, MODEL_S(1));
    model_run(&t.m);
    pass(SECONDS(12));
    for (int i = 0; i < 3; i++) {
        crash(db, 1, SECONDS(5));
        pass(SECONDS(40));
    }
    expect(2, 0);
    pass(MINUTES(5));
    expect(2, 2);
}

static void report_missing_packets(uint64_t node)
{
    Swarm__V1__NodeProblem *p = pb_new(&swarm__v1__node_problem__descriptor);
    struct txn *x = model_begin(&t.m);
    Swarm__V1__NodeDescription *d = txn_edit_node(x, view_node(t.m.view, node))->description;

    pb_set_string(&p->kind, "data-path");
    p->prevents = SWARM__V1__NODE_PROBLEM__PREVENTS__AVOID_OVERLAYS;
    pb_add(&d->n_problems, &d->problems, p);
    model_commit(&t.m, x);
}

static void path_warning_is_delayed_after_a_node_returns(void **state)
{
    uint64_t node = model_node(&t.m, "cut", 1, 1);

    (void)state;
    (void)start_service();
    model_node_state(&t.m, node, NODE_STATE(DOWN));
    pass(MINUTES(2));
    model_node_state(&t.m, node, NODE_STATE(READY));
    report_missing_packets(node);
    pass(SECONDS(55));
    expect(1, 1);
    pass(SECONDS(15));
    expect(2, 1);
}

static void path_warning_is_sent_while_another_node_keeps_reconnecting(void **state)
{
    uint64_t node = model_node(&t.m, "unstable", 1, 1);

    (void)state;
    (void)start_service();
    report_missing_packets(model_node(&t.m, "firewalled", 1, 1));
    for (int i = 0; i < 7; i++) {
        expect(0, 0);
        model_node_state(&t.m, node, NODE_STATE(DISCONNECTED));
        model_node_state(&t.m, node, NODE_STATE(READY));
        pass(SECONDS(30));
    }
    expect(1, 0);
}

static void combined_message_has_no_incomplete_advice(void **state)
{
    SW_CLEANUP(sw_free_ptr) char *error = sw_asprintf("the disk is full: run %0478d", 0);
    Swarm__V1__AlertProblem problems[5], *found[5];
    struct alert_input in = { .now_ms = now_ms(), .found = found, .n_found = 5 };

    (void)state;
    for (size_t i = 0; i < 5; i++) {
        swarm__v1__alert_problem__init(found[i] = &problems[i]);
        problems[i].key = i;
        problems[i].error = error;
    }
    alert_announce(&t.notifier.announcer, &in, t.stored, &t.due_ms);
    in.now_ms += ALERT_BEGIN_MS;
    alert_announce(&t.notifier.announcer, &in, t.stored, &t.due_ms);
    assert_string_equal(t.stored->outbox[0]->problems[3]->error, error);
    assert_string_equal(t.stored->outbox[0]->problems[4]->error, "the disk is full [...]");
}

static void local_state_has_no_address(void **state)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Alerts *own = alert_local_state(NULL, t.stored);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Alerts *later = NULL;

    (void)state;
    assert_int_equal(own->n_webhooks, SERVERS);
    assert_string_equal(own->webhooks[0]->url, "");
    alert_webhook_remove(t.stored, t.stored->webhooks[0]);
    later = alert_local_state(own, t.stored);
    assert_int_equal(later->n_webhooks, SERVERS - 1);
    assert_int_equal(later->webhooks[0]->id.data[0], 1);
}

static void local_copy_has_the_receivers_and_ignores_their_progress(void **state)
{
    const struct view_node *self = view_node(t.m.view, model_node(&t.m, "m1", 1, 1));
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AlertProblem *p = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Alerts *later = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Alerts *copy = NULL;

    (void)state;
    t.stored->webhooks[1]->type = SWARM__V1__ALERT_WEBHOOK__TYPE__HEARTBEAT;
    copy = alert_local_webhooks(t.stored, self);
    assert_int_equal(copy->n_webhooks, SERVERS - 1);
    assert_string_equal(copy->webhooks[1]->url, "https://secret.example");
    p = alert_local_problem(copy, ALERT_UNWRITABLE_KIND, 5, "full");
    assert_string_equal(p->name, "m1");
    assert_int_equal(p->key, self->o->key);
    set_down(0, true);
    pass(SECONDS(10));
    later = alert_local_webhooks(t.stored, self);
    assert_true(pb_equal(copy, later));
    assert_null(alert_local_webhooks(NULL, self));
}

static void heartbeat_gets_no_message_and_holds_none_back(void **state)
{
    (void)state;
    t.stored->webhooks[1]->type = SWARM__V1__ALERT_WEBHOOK__TYPE__HEARTBEAT;
    set_down(0, true);
    pass(SECONDS(10));
    expect(1, 0);
    assert_int_equal(t.servers[1].requests, 0);
    assert_int_equal(t.stored->n_outbox, 0);
    assert_int_equal(t.stored->webhooks[1]->dropped, 0);

    alert_webhook_remove(t.stored, t.stored->webhooks[2]);
    assert_true(alert_problem_is_open(t.stored, "down", 0));
    alert_webhook_remove(t.stored, t.stored->webhooks[0]);
    assert_false(alert_problem_is_open(t.stored, "down", 0)); /* the next receiver is told again */
}

/* ---- formats --------------------------------------------------------------------------------- */

#define NAME "a\"b\r\nX-Click: <!channel>&*"

static Swarm__V1__WebhookRequest *format(Swarm__V1__AlertWebhook__Type type, uint64_t sequence)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AlertMessage *m = pb_new(&swarm__v1__alert_message__descriptor);
    Swarm__V1__AlertProblem *p = pb_new(&swarm__v1__alert_problem__descriptor);

    assert_int_equal(pb_add(&m->n_problems, &m->problems, p), 0);
    assert_int_equal(pb_set_string(&p->kind, "down"), 0);
    assert_int_equal(pb_set_string(&p->name, NAME), 0);
    assert_int_equal(pb_set_string(&p->error, "<http://x|y>"), 0);
    m->sequence = sequence;
    m->time_ms = p->since_ms = 1000;
    t.stored->webhooks[0]->type = type;
    return alert_format(t.stored->webhooks[0], m, "swarmid");
}

static void names_stay_text_in_every_format(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__WebhookRequest *json = format(SWARM__V1__ALERT_WEBHOOK__TYPE__JSON, 1);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__WebhookRequest *slack = format(SWARM__V1__ALERT_WEBHOOK__TYPE__SLACK, 1);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__WebhookRequest *ntfy = format(SWARM__V1__ALERT_WEBHOOK__TYPE__NTFY, 2);
    json_auto_t *body = json_loads(json->body, 0, NULL);
    const json_t *problem = json_array_get(json_object_get(body, "problems"), 0);

    (void)state;
    assert_string_equal(json_string_value(json_object_get(problem, "name")), NAME);
    assert_string_equal(json_string_value(json_object_get(problem, "kind")), "node-down");
    assert_string_equal(json_string_value(json_object_get(problem, "since")),
                        "1970-01-01T00:00:01Z");
    assert_string_equal(slack->body,
                        "{\"text\":\"Node a\\\"b  X-Click: &lt;!channel&gt;&amp;* is down: "
                        "&lt;http://x|y&gt;\",\"mrkdwn\":false,\"unfurl_links\":false,"
                        "\"unfurl_media\":false}");
    assert_string_equal(ntfy->body, "Node a\"b  X-Click: <!channel>&* is down: <http://x|y>");
    for (size_t i = 0; i < ntfy->n_headers; i++)
        assert_null(strpbrk(ntfy->headers[i], "\r\n\"<"));
    assert_string_equal(json->headers[0], slack->headers[0]); /* the ID of the same message */
    assert_string_not_equal(json->headers[0], ntfy->headers[0]);
}

/* Return: the body of a Discord message with @n copies of @p, 100 s after 1970. */
static json_t *discord_body(Swarm__V1__AlertProblem *p, size_t n)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__WebhookRequest *r = NULL;
    Swarm__V1__AlertProblem *list[ALERT_LISTED_MAX];
    Swarm__V1__AlertMessage m = SWARM__V1__ALERT_MESSAGE__INIT;

    for (m.problems = list; m.n_problems < n;)
        list[m.n_problems++] = p;
    m.time_ms = SECONDS(100);
    t.stored->webhooks[0]->type = SWARM__V1__ALERT_WEBHOOK__TYPE__DISCORD;
    r = alert_format(t.stored->webhooks[0], &m, "swarmid");
    return json_loads(r->body, 0, NULL);
}

static void end_by_deletion_is_not_called_resolved(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AlertProblem *p = pb_new(&swarm__v1__alert_problem__descriptor);
    json_auto_t *chosen = NULL;
    json_auto_t *deleted = NULL;

    (void)state;
    pb_set_string(&p->kind, "volume");
    pb_set_string(&p->name, "db");
    p->since_ms = p->ended_ms = SECONDS(99);
    chosen = discord_body(p, 1);
    pb_set_string(&p->error, "it is lost");
    deleted = discord_body(p, 1);
    assert_string_equal(json_string_value(json_object_get(chosen, "content")),
                        "```\nResolved: Service db has left data behind\n```");
    assert_string_equal(json_string_value(json_object_get(deleted, "content")),
                        "```\nData deleted: Service db has left data behind: it is lost\n```");
}

static void late_discord_message_has_times_and_no_markup_and_fits(void **state)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__AlertProblem *p = pb_new(&swarm__v1__alert_problem__descriptor);
    json_auto_t *one = NULL;
    json_auto_t *many = NULL;
    char name[129] = "";
    const char *content;

    (void)state;
    pb_set_string(&p->kind, "down");
    pb_set_string(&p->name, "n1");
    pb_set_string(&p->error, "```@everyone");
    p->since_ms = SECONDS(10);
    p->absent_ms = SECONDS(40);
    one = discord_body(p, 1);
    assert_int_equal(
        json_unpack(one, "{s:s,s:{s:[!]}}", "content", &content, "allowed_mentions", "parse"), 0);
    assert_string_equal(content, "```\nAlready over: Node n1 is down: '''@everyone "
                                 "(from 1970-01-01 00:00:10 UTC to 1970-01-01 00:00:40 UTC)\n```");
    pb_set_string(&p->name, memset(name, 'n', sizeof(name) - 1));
    many = discord_body(p, ALERT_LISTED_MAX);
    content = json_string_value(json_object_get(many, "content"));
    assert_in_range(strlen(content), 1800, 2000);
    assert_non_null(strstr(content, "UTC)\nand 1 more\n```"));
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(problem_has_one_begin_and_one_end_across_leader_changes),
        TEST(flapping_problem_stays_open),
        TEST(mass_failure_is_combined_into_a_few_messages),
        TEST(retries_back_off_and_are_bounded),
        TEST(retry_after_is_respected_up_to_a_limit),
        TEST(servers_learn_the_final_state_whatever_fails),
        TEST(new_leader_does_not_end_a_crash_loop_that_it_has_not_seen),
        TEST(rapid_restarts_after_exit_0_have_one_begin_and_one_end),
        TEST(new_specification_ends_an_inherited_crash_loop_early),
        TEST(problem_that_is_displaced_from_a_full_result_does_not_end),
        TEST(errors_begin_and_end_although_warnings_fill_the_result),
        TEST(new_leader_delays_warnings_but_neither_ends_them_nor_delays_others),
        TEST(first_node_that_is_down_is_not_rate_limited),
        TEST(delayed_begin_of_a_problem_that_is_over_comes_with_its_end),
        TEST(problem_that_returns_while_its_end_is_delayed_begins_again),
        TEST(wait_that_becomes_a_crash_loop_is_resolved_only_with_it),
        TEST(path_warning_is_delayed_after_a_node_returns),
        TEST(path_warning_is_sent_while_another_node_keeps_reconnecting),
        TEST(combined_message_has_no_incomplete_advice),
        TEST(late_discord_message_has_times_and_no_markup_and_fits),
        TEST(end_by_deletion_is_not_called_resolved),
        TEST(local_state_has_no_address),
        TEST(local_copy_has_the_receivers_and_ignores_their_progress),
        TEST(heartbeat_gets_no_message_and_holds_none_back),
        TEST(names_stay_text_in_every_format),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
