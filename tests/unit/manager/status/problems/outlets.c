/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/unit/manager/status/problems/outlets.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "cli/doctor/doctor.h"
#include "cli/status/status.h"
#include "common/base/alloc.h"
#include "common/json/member.h"
#include "manager/api/metrics/problems.h"
#include "manager/status/alerts/policy/findings.h"
#include "manager/status/alerts/policy/format.h"
#include "manager/status/alerts/policy/notifier.h"
#include "manager/status/problems/describe.h"
#include "manager/status/problems/entry.h"
#include "proto/pb.h"
#include "tests/unit/manager/status/visualizer/dump.h"

struct world world;

static struct alert_findings *findings;
static struct alert_notifier notifier;
static Swarm__V1__Alerts *stored;
static json_t *open_alerts; /* kind -> begins minus ends */
static struct txn *edit;

static int64_t now_ms(void)
{
    return world.m.now_ns / MODEL_MS(1);
}

static void on_changed(void *arg)
{
    (void)arg;
}

static void post(void *arg, struct alert_delivery *d, const Swarm__V1__AlertWebhook *hook,
                 const Swarm__V1__AlertMessage *m)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__WebhookRequest *request = alert_format(hook, m, "id");
    json_auto_t *body = json_loads(request->body, 0, NULL);
    int change = strcmp(sw_json_text(body, "event"), "begin") == 0 ? 1 : -1;
    const json_t *p;
    size_t i;

    (void)arg;
    json_array_foreach(json_object_get(body, "problems"), i, p)
    {
        const char *kind = sw_json_text(p, "kind");

        json_object_set_new(open_alerts, kind,
                            json_integer(sw_json_int(open_alerts, kind) + change));
    }
    world.messages++;
    d->result.status = 200;
    d->state = ALERT_DELIVERY_DONE;
}

static void start_leader(void)
{
    world.monitor = problem_monitor_new(world.m.view);
    findings = alert_findings_new(world.m.view, world.monitor, on_changed, NULL);
    alert_notifier_init(&notifier);
    notifier.post = post;
}

static void stop_leader(void)
{
    alert_notifier_fini(&notifier);
    alert_findings_free(findings);
    problem_monitor_free(world.monitor);
}

void outlets_new_leader(void)
{
    stop_leader();
    start_leader();
}

Swarm__V1__Node *edit_node(uint64_t key)
{
    edit = model_begin(&world.m);
    return txn_edit_node(edit, view_node(world.m.view, key));
}

Swarm__V1__Cluster *edit_cluster(void)
{
    edit = model_begin(&world.m);
    return txn_edit(edit, view_object(world.m.view, view_cluster(world.m.view)->meta->key));
}

void commit(void)
{
    model_commit(&world.m, sw_steal(edit));
}

int outlets_setup(void **state)
{
    Swarm__V1__AlertWebhook *hook = pb_new(&swarm__v1__alert_webhook__descriptor);

    (void)state;
    world = (struct world){ .nodes_obey = true };
    model_init(&world.m, 1);
    for (size_t i = 0; i < 2; i++)
        world.nodes[i] = model_node(&world.m, i == 0 ? "n0" : "n1", 4000000000, 1LL << 33);
    stored = pb_new(&swarm__v1__alerts__descriptor);
    pb_set_bytes(&hook->id, (const uint8_t[SW_ID_BYTES]){ 1 }, SW_ID_BYTES);
    pb_add(&stored->n_webhooks, &stored->webhooks, hook);
    open_alerts = json_object();
    start_leader();
    world.feed = feed_new(&(struct feed_options){ world.m.view, now_ms, on_changed, NULL });
    feed_set_raft(world.feed, 1, 1);
    return 0;
}

int outlets_teardown(void **state)
{
    (void)state;
    feed_free(world.feed);
    stop_leader();
    json_decref(open_alerts);
    pb_free(stored);
    model_fini(&world.m);
    return 0;
}

static void step(void)
{
    Swarm__V1__Alerts *next = NULL;
    struct alert_input in;
    int64_t due_ms = 0;

    if (world.nodes_obey)
        model_run(&world.m);
    else
        model_settle(&world.m);
    while (alert_findings_update(findings, now_ms(), &in, &due_ms) != 0)
        continue;
    alert_notifier_step(&notifier, stored, &in, &next, &due_ms);
    if (next != NULL) {
        pb_free(stored);
        stored = next;
    }
    while (feed_judge(world.feed) == FEED_MORE)
        continue;
}

void outlets_pass(int64_t seconds)
{
    step();
    for (int64_t done = 0; done < seconds;) {
        int64_t n = done == 60 && seconds > 120 ? seconds - 120 : 1;

        model_advance(&world.m, MODEL_S(n));
        step();
        done += n;
    }
}

static json_t *get_problems(void)
{
    json_t *j = problems_describe(world.m.view, problem_monitor_list(world.monitor),
                                  view_node(world.m.view, world.nodes[0]));

    json_object_set_new(j, "Current", json_true());
    return j;
}

static const json_t *find(const json_t *list, const char *member, const char *value)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (strcmp(sw_json_text(json_array_get(list, i), member), value) == 0)
            return json_array_get(list, i);
    }
    return NULL;
}

static bool status_shows(json_t *api, const struct sw_problem_kind *k)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *report = status_report(&(struct status_responses){ .problems.body = api });

    status_print(&text, report, true, 0, world.m.now_ns);
    return status_result(report) == STATUS_PROBLEMS &&
           find(json_object_get(report, "Problems"), "Kind", k->name) != NULL &&
           strstr(sw_buf_str(&text), k->predicate) != NULL;
}

static bool doctor_shows(json_t *api, const struct sw_problem_kind *k)
{
    json_auto_t *facts = json_pack("{s:O}", "Problems", api);
    json_auto_t *report = doctor_judge(facts);
    const json_t *finding;
    size_t i;

    json_array_foreach(json_object_get(report, "Findings"), i, finding)
    {
        if (strstr(sw_json_text(finding, "Summary"), k->predicate) != NULL)
            return doctor_status(report) == DOCTOR_FINDINGS;
    }
    return false;
}

static bool metric_shows(const struct sw_problem_kind *k)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *sample = sw_asprintf("\nswarm_problem{kind=\"%s\",", k->name);

    problem_metrics_write(world.m.view, problem_monitor_list(world.monitor), NULL, true, &text);
    return strstr(sw_buf_str(&text), sample) != NULL;
}

unsigned outlets_showing(const char *name)
{
    const struct sw_problem_kind *k = sw_problem_kind_by_name(name);
    json_auto_t *page = dump_at(world.feed, FEED_PRESENT);
    json_auto_t *api = get_problems();
    unsigned found = 0;

    assert_non_null(k);
    found |= find(json_object_get(api, "Problems"), "Kind", name) != NULL ? OUTLET_API : 0;
    found |= status_shows(api, k) ? OUTLET_STATUS : 0;
    found |= doctor_shows(api, k) ? OUTLET_DOCTOR : 0;
    found |= metric_shows(k) ? OUTLET_METRIC : 0;
    if (find(json_object_get(page, "problems"), "kind", sw_problem_code(k)) != NULL)
        found |= OUTLET_VISUALIZER;
    return found | (sw_json_int(open_alerts, name) > 0 ? OUTLET_ALERT : 0);
}

const char *outlets_detail(const char *name)
{
    static char text[PROBLEMS_ERROR_MAX + 8];
    json_auto_t *api = get_problems();
    const json_t *p = find(json_object_get(api, "Problems"), "Kind", name);

    if (p == NULL)
        p = find(json_object_get(api, "Pending"), "Kind", name);
    (void)snprintf(text, sizeof(text), "%s", sw_json_text(p, "Detail"));
    return text;
}
