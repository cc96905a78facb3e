/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/verdicts.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/https/policy/health.h"
#include "manager/https/policy/proxy_service.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/problems.h"
#include "manager/status/problems/text.h"
#include "manager/view/each.h"
#include "manager/view/https/settings.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"

#define TASKS_PER_REST_MS 10
#define SERVICE_STEPS     8 /* the cost of a service, in tasks */

struct result {
    bool is_known;
    enum health health;
    uint64_t running, wanted;
    int64_t due_ms;      /* 0: never */
    int64_t examined_ms; /* when that last ended */
};

void verdicts_mark(struct verdicts *all, uint64_t key)
{
    const struct view_service *s = view_service(all->failures->view, key);
    struct result *r = sw_map_get(&all->services, key);

    if (s == NULL)
        return;
    if (r == NULL) {
        r = sw_calloc(1, sizeof(*r));
        sw_map_set(&all->services, key, r);
    }
    problem_note_due(&r->due_ms, SW_MAX(r->examined_ms + s->n_tasks / TASKS_PER_REST_MS, 1));
    problem_note_due(&all->due_ms, r->due_ms);
}

void verdicts_note(struct verdicts *all, const struct view_change *c)
{
    const void *object = c->after != NULL ? c->after : c->before;

    if (c->kind == VIEW_TASK) {
        const uint64_t service = ((const Swarm__V1__Task *)object)->service;
        const struct view_service *proxy = https_proxy_service(all->failures->view);

        verdicts_mark(all, service);
        all->proxy_changed |= proxy != NULL && proxy->o->key == service;
    } else if (c->kind == VIEW_SERVICE && c->after == NULL) {
        sw_free(sw_map_del(&all->services, c->key));
    } else if (c->kind == VIEW_SERVICE) {
        verdicts_mark(all, c->key);
    } else if (c->kind == VIEW_NODE) {
        all->nodes_changed |= c->before != NULL &&
                              (c->after == NULL || node_state(c->before) != node_state(c->after) ||
                               node_is_active(c->before) != node_is_active(c->after) ||
                               node_reboot_differs(c->before, c->after));
        all->proxy_changed = true;
    } else if (c->kind == VIEW_CLUSTER) {
        all->proxy_changed = true;
    }
    if (all->nodes_changed || all->proxy_changed) /* a round in progress has missed it */
        all->due_ms = 1;
}

void verdicts_note_nodes(struct verdicts *all)
{
    all->nodes_changed = true;
    all->due_ms = 1;
}

/* Return: true if all routes have begun or ceased to fail. */
static bool update_proxy_problem(struct verdicts *all)
{
    const struct view *v = all->failures->view;
    SW_CLEANUP(sw_free_ptr) char *was = sw_steal(all->proxy_problem);

    all->proxy_problem = https_settings(v) != NULL ? https_health_problem(v) : sw_strdup("");
    return (was == NULL) != (all->proxy_problem == NULL);
}

static void begin_round(struct verdicts *all, int64_t now_ms)
{
    const bool marks_all = (all->proxy_changed && update_proxy_problem(all)) || all->nodes_changed;
    const struct view *v = all->failures->view;
    struct result *r;
    uint64_t key;

    if (marks_all) {
        view_each(o, v, VIEW_SERVICE) verdicts_mark(all, o->key);
    }
    all->nodes_changed = all->proxy_changed = false;
    if (all->due_ms == 0)
        return;
    all->due_ms = 0;
    for (size_t it = 0; (r = sw_map_next_key(&all->services, &it, &key)) != NULL;) {
        /* The second condition holds after the clock was set back. */
        if (r->due_ms != 0 && (r->due_ms <= now_ms || r->examined_ms > now_ms))
            keys_push(&all->round, key);
        else
            problem_note_due(&all->due_ms, r->due_ms);
    }
}

static void end_service(struct verdicts *all, const struct view_service *s, int64_t now_ms)
{
    struct result *r = sw_map_get(&all->services, s->o->key);
    const enum health health = health_finish(&all->scan, s, all->proxy_problem, now_ms);
    const struct sw_verdict *v = &all->scan.verdict;

    if (!r->is_known || r->health != health || r->running != v->running || r->wanted != v->desired)
        all->changed(all->arg, s->o->key);
    *r = (struct result){ true, health, v->running, v->desired, r->due_ms, now_ms };
    problem_note_due(&r->due_ms, all->scan.due_ms);
    problem_note_due(&all->due_ms, r->due_ms);
}

bool verdicts_step(struct verdicts *all, int64_t now_ms)
{
    const struct view *v = all->failures->view;
    const struct view_service *s;
    const struct view_task *t;
    struct result *r;
    uint64_t key;

    if (all->has_skipped && !all->skips) {
        all->has_skipped = false;
        view_each(o, v, VIEW_SERVICE) verdicts_mark(all, o->key);
    }
    if (!all->in_round)
        begin_round(all, now_ms);
    for (size_t steps = 0; steps < PROBLEMS_SLICE_STEPS; steps++) {
        if (all->tasks.view == NULL) {
            all->in_round = keys_pop(&all->round, &key);
            if (!all->in_round)
                return false;
            if ((s = view_service(v, key)) == NULL)
                continue;
            r = sw_map_get(&all->services, key);
            r->due_ms = 0;
            if (all->skips) {
                *r = (struct result){ 0 };
                all->has_skipped = true;
                continue;
            }
            health_begin(&all->scan, all->failures, all->unconfirmed, s);
            view_cursor_open_tasks(&all->tasks, v, key);
        } else if ((t = view_as_task(view_cursor_next(&all->tasks))) != NULL &&
                   t->service != NULL) {
            health_add(&all->scan, t, now_ms);
        } else {
            if ((s = view_service(v, all->tasks.owner)) != NULL)
                end_service(all, s, now_ms);
            view_cursor_close(&all->tasks);
            health_fini(&all->scan);
            steps += SERVICE_STEPS;
        }
    }
    return true;
}

void verdicts_put(json_t *service, const struct verdicts *all, uint64_t key)
{
    const struct result *r = sw_map_get(&all->services, key);

    if (r == NULL || !r->is_known)
        return;
    text_put(service, "health", health_name(r->health), STATE_NAME_MAX);
    state_put_int(service, "running", (int64_t)r->running);
    state_put_int(service, "wanted", (int64_t)r->wanted);
}

void verdicts_reset(struct verdicts *all)
{
    verdicts_fini(all);
    *all = (struct verdicts){ .failures = all->failures,
                              .unconfirmed = all->unconfirmed,
                              .changed = all->changed,
                              .arg = all->arg,
                              .nodes_changed = true,
                              .proxy_changed = true };
}

void verdicts_fini(struct verdicts *all)
{
    struct result *r;

    for (size_t it = 0; (r = sw_map_next(&all->services, &it)) != NULL;)
        sw_free(r);
    sw_map_fini(&all->services);
    keys_fini(&all->round);
    view_cursor_close(&all->tasks);
    health_fini(&all->scan);
    sw_free(all->proxy_problem);
}
