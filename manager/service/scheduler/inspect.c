/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/inspect.h"

#include <stdio.h>
#include <string.h>

#include "manager/service/scheduler/scheduler_priv.h"
#include "manager/service/scheduler/volume_affinity.h"
#include "manager/view/description.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/folder.h"
#include "manager/volume/replicated/tasks.h"

bool inspect_load(struct scheduler *s, const struct view *v)
{
    return sched_load(s, v);
}

bool inspect_unload(struct scheduler *s)
{
    s->stale = true;
    return specs_clear_some(&s->specs);
}

/* The result has no spec if the service is unknown. */
static struct filter_run run_of(const struct scheduler *s, const struct view *v, uint64_t service,
                                uint64_t version)
{
    const struct service_specs *svc = specs_service(&s->specs, service);

    return (struct filter_run){ .view = v,
                                .nodes = &s->nodes,
                                .svc = svc,
                                .spec = svc != NULL ? specs_find(svc, version) : NULL };
}

bool inspect_waits_for_volume(const Swarm__V1__Task *t)
{
    const struct sw_reason_info *reason = sw_reason_info(status_reason(t));

    return status_state(t) == SWARM__V1__TASK_STATE__TASK_PENDING && status_wanted(t) &&
           reason->is_for_volume && reason->wait == SW_WAIT_UNPLANNED;
}

struct inspect_volume inspect_volume(const struct scheduler *s, const struct view *v,
                                     const struct view_task *t, int64_t now_ns)
{
    SW_CLEANUP(volume_answer_fini) struct volume_answer affinity = { 0 };
    struct filter_run f = run_of(s, v, t->t->service, t->t->spec_version);
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    struct inspect_volume found = { 0 };

    if (!replicated_task_node(v, t, &found.node, &why))
        return (struct inspect_volume){ .node = INSPECT_VOLUME_UNAVAILABLE };
    if (f.spec == NULL || (found.node != 0 && !inspect_waits_for_volume(t->t)))
        return found;
    volume_affinity_find(&s->volumes, &f, t, now_ns, &affinity);
    /* A new leader begins a limited wait again, which only the task's status shows here. */
    if (affinity.verdict == VOLUME_ANYWHERE ||
        (affinity.verdict == VOLUME_LEAVE && !inspect_waits_for_volume(t->t)))
        return found;
    /* A task without data is not tied to the node that it stays on. */
    if (affinity.verdict == VOLUME_GO && !affinity.wait.need->is_tied)
        return found;
    found.node = affinity.verdict == VOLUME_LEAVE ? affinity.wait.need->home->node : affinity.node;
    if (affinity.move == NULL && view_node(v, found.node) == NULL)
        found.node = INSPECT_VOLUME_LOST;
    (void)snprintf(found.name, sizeof(found.name), "%s", affinity.wait.need->name);
    return found;
}

static void refuse_for_volume(const struct inspect_query *q, uint64_t node)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf reason = SW_BUF_INIT;
    const struct view_node *holder = view_node(q->view, q->volume.node);

    if (holder != NULL)
        sw_buf_printf(&reason, "the task's data is on %s", view_node_name(holder));
    else if (q->volume.node == INSPECT_VOLUME_UNAVAILABLE)
        sw_buf_puts(&reason, "a replicated volume of the task is not available");
    else
        sw_buf_puts(&reason, "no node has the task's data");
    if (volume_copy_on(volume_record(q->view, q->volume.name), node) != NULL)
        sw_buf_printf(&reason, "; this node has another copy of %s %s", folder_noun(q->volume.name),
                      q->volume.name);
    q->refuses(q->arg, "volume", sw_buf_str(&reason));
}

uint32_t inspect_count(const struct scheduler *s, uint64_t service, uint64_t node)
{
    const struct service_specs *svc = specs_service(&s->specs, service);
    uint32_t i = nodes_find(&s->nodes, node);

    return svc != NULL && i != NODES_NONE ? specs_count(svc, i) : 0;
}

uint32_t inspect_count_all(const struct scheduler *s, uint64_t node)
{
    uint32_t i = nodes_find(&s->nodes, node);

    return i != NODES_NONE ? s->nodes.active[i] : 0;
}

bool inspect_allows(const struct scheduler *s, const struct view *v, uint64_t service,
                    uint64_t node)
{
    struct filter_run f = run_of(s, v, service, view_service(v, service)->s->spec_version);
    uint32_t i = nodes_find(&s->nodes, node);

    return i != NODES_NONE && (f.spec == NULL || filter_allows(&f, i));
}

void inspect_node(const struct scheduler *s, const struct inspect_query *q, uint64_t node)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf reason = SW_BUF_INIT;
    struct filter_run f = run_of(s, q->view, q->service, q->version);
    uint32_t i = nodes_find(&s->nodes, node);

    if (f.spec == NULL || i == NODES_NONE)
        return;
    f.redact = q->redact;
    for (const struct filter_type *t = filter_types; t < filter_types + FILTERS; t++) {
        if (t->passes(&f, i))
            continue;
        sw_buf_clear(&reason);
        t->describe(&f, i, &reason);
        if (sw_buf_failed(&reason))
            sw_out_of_memory();
        q->refuses(q->arg, t->name, sw_buf_str(&reason));
    }
    if (q->volume.node != 0 && q->volume.node != node)
        refuse_for_volume(q, node);
}

/* ---- several tasks together ------------------------------------------------------------------ */

struct group {
    struct scheduler *s;
    const struct view *view;
    uint32_t node;
    struct tentative *charged; /* one entry for each member, of which @n_charged are used */
    size_t n_charged;
};

static struct filter_run run_of_member(const struct group *g, const struct inspect_member *m)
{
    const struct view_service *service = view_service(g->view, m->service);

    return run_of(g->s, g->view, m->service, service != NULL ? service->s->spec_version : 0);
}

static int check_filter(const struct group *g, const struct filter_run *f, enum filter filter,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf reason = SW_BUF_INIT;

    if (f->spec == NULL || f->svc->msg == NULL || filter_types[filter].passes(f, g->node))
        return 0;
    filter_types[filter].describe(f, g->node, &reason);
    return sw_err_set(err, SW_E_PRECONDITION, "service %s cannot run on %s (%s): %s",
                      f->svc->msg->spec->annotations->name,
                      description_hostname(g->s->nodes.rare[g->node].msg->description),
                      filter_types[filter].name, sw_buf_str(&reason));
}

/* An affinity may refer to another member, so it is checked when all have been added. */
static int add_member(struct group *g, const struct inspect_member *m, struct sw_err *err)
{
    struct filter_run f = run_of_member(g, m);

    for (enum filter filter = 0; filter < FILTERS; filter++) {
        if (filter != FILTER_AFFINITY && check_filter(g, &f, filter, err) < 0)
            return err->code;
    }
    if (m->runs && f.spec != NULL) {
        g->charged[g->n_charged] =
            (struct tentative){ .spec = specs_find(f.svc, f.spec->version), .node = g->node };
        sched_reserve(g->s, &g->charged[g->n_charged++]);
    }
    return 0;
}

int inspect_group(struct scheduler *s, const struct view *v, const struct inspect_member *members,
                  size_t n, uint64_t node, struct sw_err *err)
{
    struct group g = { .s = s, .view = v, .node = nodes_find(&s->nodes, node) };
    int r = 0;

    if (g.node == NODES_NONE)
        return sw_err_set(err, SW_E_PRECONDITION, "the node was removed");
    g.charged = sw_calloc(n + 1, sizeof(*g.charged));
    for (size_t i = 0; r == 0 && i < n; i++)
        r = members[i].runs ? 0 : add_member(&g, &members[i], err);
    for (size_t i = 0; r == 0 && i < n; i++)
        r = members[i].runs ? add_member(&g, &members[i], err) : 0;
    for (size_t i = 0; r == 0 && i < n; i++) {
        struct filter_run f = run_of_member(&g, &members[i]);

        r = members[i].runs ? check_filter(&g, &f, FILTER_AFFINITY, err) : 0;
    }
    for (size_t i = 0; i < g.n_charged; i++)
        sched_unreserve(s, &g.charged[i]);
    sw_free(g.charged);
    return r;
}
