/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/cluster.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/https/policy/health.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/nodes.h"
#include "manager/status/problems/problems.h"
#include "manager/status/problems/text.h"
#include "manager/view/https/settings.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/resource.h"

#define MINUTE_MS ((int64_t)60000)
#define HOUR_MS   (60 * MINUTE_MS)
#define DAY_MS    (24 * HOUR_MS)

#define NAMED_MAX 5 /* nodes in one text */

/* The input and the result of one condition. */
struct finding {
    const struct view *view;
    int64_t now_ms;
    int64_t *due_ms;
    const char *name;
    struct cluster_problems *state;
    bool needs_text;
    int64_t pending_ms; /* for how long it is pending */
    struct sw_buf text;
};

static const Swarm__V1__Node *node_of(const struct sw_list *l)
{
    return sw_list_entry(l, struct view_object, link)->msg;
}

static const char *version_of(const Swarm__V1__Node *n)
{
    return n->description != NULL ? n->description->engine_version : "";
}

static bool has_mixed_versions(struct finding *f)
{
    const char *newest = "";
    size_t n_older = 0;

    /* Otherwise each join would read all nodes. */
    if (f->state->common_version[0] != '\0' || (f->state->known_mixed && !f->needs_text))
        return f->state->known_mixed;
    sw_list_each(l, view_list(f->view, VIEW_NODE))
    {
        if (strverscmp(version_of(node_of(l)), newest) > 0)
            newest = version_of(node_of(l));
    }
    sw_list_each(l, view_list(f->view, VIEW_NODE))
    {
        const Swarm__V1__Node *n = node_of(l);

        if (version_of(n)[0] != '\0' && strcmp(version_of(n), newest) != 0 && n_older++ < NAMED_MAX)
            sw_buf_printf(&f->text, "%s has %s, ", node_hostname(n), version_of(n));
    }
    if (n_older > NAMED_MAX)
        sw_buf_printf(&f->text, "%zu more are behind, ", n_older - NAMED_MAX);
    sw_buf_printf(&f->text, "and the newest is %s", newest);
    f->pending_ms = 7 * DAY_MS;
    f->state->known_mixed = n_older > 0;
    if (n_older == 0 && strlen(newest) < sizeof(f->state->common_version))
        memcpy(f->state->common_version, newest, strlen(newest) + 1);
    return n_older > 0;
}

static bool is_rotating(const Swarm__V1__Cluster *c)
{
    return c->root_ca != NULL && c->root_ca->next_record.len > 0;
}

static bool has_unfinished_rotation(struct finding *f)
{
    f->pending_ms = HOUR_MS;
    return is_rotating(view_cluster(f->view));
}

static bool describe_proxy_nodes(struct finding *f)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };

    proxy_service_warn(f->view, &warnings);
    if (warnings.n == 0)
        return false;
    sw_buf_puts(&f->text, warnings.v[0]);
    f->pending_ms = proxy_service_count_nodes(f->view) > 0 ? PROBLEM_MAINTENANCE_MS : 0;
    return true;
}

static bool has_no_proxy_node(struct finding *f)
{
    return https_settings(f->view) != NULL && proxy_service_has_no_node(f->view) &&
           describe_proxy_nodes(f);
}

static bool has_too_few_proxies(struct finding *f)
{
    return https_settings(f->view) != NULL && !proxy_service_has_no_node(f->view) &&
           describe_proxy_nodes(f);
}

/* Another program may move the address, and the nodes notice that at their next checks. */
static bool lacks_https_address(struct finding *f)
{
    if (!https_address_is_missing(f->view))
        return false;
    sw_buf_puts(&f->text, HTTPS_ADDRESS_MISSING);
    f->pending_ms = 3 * (int64_t)https_check_interval_ms(f->view);
    return true;
}

/* Nothing tests a webhook between two messages, so an old error says little. The end of the problem is
 * itself a message, and if that fails too, the problem begins again. */
static bool is_failing(struct finding *f, const Swarm__V1__AlertWebhook *w)
{
    if (w->error_ms <= w->delivered_ms)
        return false;
    if (w->type == SWARM__V1__ALERT_WEBHOOK__TYPE__HEARTBEAT)
        return true;
    if (w->error_ms + DAY_MS <= f->now_ms)
        return false;
    problem_note_due(f->due_ms, w->error_ms + DAY_MS);
    return true;
}

static bool has_failing_webhook(struct finding *f)
{
    const Swarm__V1__Alerts *alerts = view_cluster(f->view)->alerts;
    size_t n = 0;

    for (size_t i = 0; alerts != NULL && i < alerts->n_webhooks; i++) {
        const Swarm__V1__AlertWebhook *w = alerts->webhooks[i];

        if (!is_failing(f, w))
            continue;
        if (n++ == 0)
            f->name = w->name;
        else
            sw_buf_printf(&f->text, "; also %s: ", w->name);
        sw_buf_puts(&f->text, w->error);
    }
    f->pending_ms = 10 * MINUTE_MS;
    return n > 0;
}

static const struct {
    const char *code;
    bool (*holds)(struct finding *f);
} conditions[] = {
    { "https-address-missing", lacks_https_address },
    { "proxy-missing", has_no_proxy_node },
    { "proxy-failing", has_too_few_proxies },
    { "webhook-failing", has_failing_webhook },
    { "ca-rotation-unfinished", has_unfinished_rotation },
    { "versions-mixed", has_mixed_versions },
};
static_assert(SW_ARRAY_LEN(conditions) == CLUSTER_CONDITIONS, "one time for each condition");

static bool is_announced(const Swarm__V1__Cluster *c, const char *code)
{
    for (size_t i = 0; c->alerts != NULL && i < c->alerts->n_problems; i++) {
        if (c->alerts->problems[i]->ended_ms == 0 &&
            strcmp(c->alerts->problems[i]->kind, code) == 0)
            return true;
    }
    return false;
}

void cluster_problems_find(struct cluster_problems *p, const struct view *v, json_t *list,
                           int64_t now_ms, int64_t *due_ms)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    for (size_t i = 0; c != NULL && i < CLUSTER_CONDITIONS; i++) {
        struct finding f = { .view = v,
                             .state = p,
                             .needs_text = list != NULL,
                             .now_ms = now_ms,
                             .due_ms = due_ms,
                             .name = "cluster" };
        const bool holds = conditions[i].holds(&f);

        if (holds) {
            if (p->seen_ms[i] == 0 || p->seen_ms[i] > now_ms)
                p->seen_ms[i] = now_ms;
        } else {
            p->seen_ms[i] = 0;
        }
        if (list != NULL && holds) {
            json_t *j = problem_add(list, conditions[i].code, c->meta->key, f.name, p->seen_ms[i]);

            text_put(j, "error", sw_buf_str(&f.text), PROBLEMS_ERROR_MAX);
            if (!is_announced(c, conditions[i].code))
                problem_defer(j, p->seen_ms[i] + f.pending_ms, now_ms, due_ms);
        }
        sw_buf_fini(&f.text);
    }
}

static bool node_differs(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    return nodes_spec_differs(a, b) || a->role != b->role ||
           https_node_health(a) != https_node_health(b) ||
           strcmp(version_of(a), version_of(b)) != 0 ||
           (a->status != NULL ? (int)a->status->state : -1) !=
               (b->status != NULL ? (int)b->status->state : -1);
}

void cluster_problems_reset(struct cluster_problems *p)
{
    p->common_version[0] = '\0';
    p->known_mixed = false;
}

bool cluster_problems_note(struct cluster_problems *p, const struct view_change *c)
{
    if (c->kind == VIEW_NODE && c->after != NULL && version_of(c->after)[0] != '\0' &&
        strcmp(version_of(c->after), p->common_version) != 0)
        p->common_version[0] = '\0';
    if (c->kind == VIEW_NODE && c->before != NULL && version_of(c->before)[0] != '\0' &&
        (c->after == NULL || strcmp(version_of(c->before), version_of(c->after)) != 0))
        p->known_mixed = false;
    if (c->kind == VIEW_NODE)
        return c->before == NULL || c->after == NULL || node_differs(c->before, c->after);
    if (resource_changed(c, RESOURCE_FLOATING_ADDRESS) != NULL)
        return c->before == NULL || c->after == NULL;
    return c->kind == VIEW_CLUSTER;
}
