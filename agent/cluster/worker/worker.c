/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/worker/worker.h"

#include <errno.h>
#include <limits.h>

#include "agent/cluster/worker/resources.h"
#include "agent/cluster/worker/unit.h"
#include "common/base/alloc.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define FORGET_MAX 16 /* units in one turn of the loop */

static void forget_over(void *arg);
static void forget_some(void *arg);

int worker_new(struct worker **out, const struct worker_options *o, struct sw_err *err)
{
    struct worker *w = sw_calloc(1, sizeof(*w));
    int r;

    w->o = *o;
    sw_list_init(&w->units);
    sw_list_init(&w->unlisted);
    sw_list_init(&w->resource_holders);
    sw_list_init(&w->resource_waiters);
    sw_map_init(&w->by_key);
    sw_map_init(&w->volumes);
    w->hostname = sw_strdup(o->hostname);
    (void)uname(&w->machine);
    sw_timer_init(&w->forget_limit, o->loop, forget_over, w);
    sw_timer_init(&w->forget_more, o->loop, forget_some, w);
    task_leases_init(w);
    r = resources_parse(&w->offered, o->resources, o->n_resources, err);
    if (r == 0)
        r = db_open(&w->db, ctr_table_db(o->ctr_table), err);
    if (r < 0) {
        worker_free(w);
        return r;
    }
    *out = w;
    return 0;
}

void worker_free(struct worker *w)
{
    if (w == NULL)
        return;
    sw_list_each_safe(l, &w->units) unit_free(sw_list_entry(l, struct unit, link));
    sw_timer_fini(&w->forget_limit);
    sw_timer_fini(&w->forget_more);
    task_leases_fini(w);
    sw_map_fini(&w->by_key);
    sw_map_fini(&w->volumes);
    db_close(&w->db);
    pb_free(w->waiting);
    pb_free(w->offered);
    sw_free(w->hostname);
    sw_free(w);
}

const Swarm__V1__Resources *worker_resources(const struct worker *w)
{
    return w->offered;
}

void worker_start(struct worker *w, void (*done)(void *arg), void *arg)
{
    w->start_done = done;
    w->start_arg = arg;
    adopt_all(w);
}

/* ---- assignments ----------------------------------------------------------------------------- */

static void assign_one(struct worker *w, const Swarm__V1__AssignedTask *t)
{
    struct unit *u = sw_map_get(&w->by_key, t->key);
    Swarm__V1__AssignedTask ended;

    if (u != NULL) {
        const bool new_claims = unit_claims_differ(u, t);

        sw_list_del(&u->unlisted);
        unit_note_revisions(u, t);
        unit_project_note_decision(u, t);
        task_update(u->task, t);
        unit_save(u);
        if (new_claims && (task_status(u->task)->state == SWARM__V1__TASK_STATE__TASK_STARTING ||
                           task_status(u->task)->state == SWARM__V1__TASK_STATE__TASK_RUNNING))
            unit_store_claims(u);
        /* A restored leader may assign a task a second time, and has ignored its status until now. */
        if (t->state == SWARM__V1__TASK_STATE__TASK_ASSIGNED &&
            task_status(u->task)->state > SWARM__V1__TASK_STATE__TASK_RUNNING)
            w->o.report(w->o.arg, u->key, task_status(u->task));
        unit_run(u);
        return;
    }
    if (t->desired > SWARM__V1__TASK_STATE__TASK_COMPLETE &&
        t->state > SWARM__V1__TASK_STATE__TASK_RUNNING)
        return; /* history, and nothing of it is here */
    /* Managers that were restored from a backup assign tasks that have ended here long ago. Another
     * node may have newer data by now, so the scheduler must decide again. It is not a failure. */
    if (t->desired < SWARM__V1__TASK_STATE__TASK_SHUTDOWN && unit_ran_with_volumes(t)) {
        log_info("unknown task that has already run is reported as shut down task=%s", t->id);
        ended = *t;
        ended.desired = SWARM__V1__TASK_STATE__TASK_SHUTDOWN;
        t = &ended;
    }
    /* On a full disk the task is refused, with that reason, before it has a container. */
    (void)db_put(&w->db, t);
    u = unit_new(w, t->key);
    u->task = task_new(t, &unit_ops, u, NULL);
    unit_run(u);
}

/* After a restart of swarmd, tasks that wait for its volumes must still see that it is stopping. */
static void save_as_stopping(struct unit *u)
{
    Swarm__V1__AssignedTask t = *task_assigned(u->task);

    t.desired = SWARM__V1__TASK_STATE__TASK_SHUTDOWN;
    (void)db_put(&u->w->db, &t);
}

static void forget_one(struct unit *u)
{
    sw_list_del(&u->unlisted);
    if (u->volumes != NULL && !task_is_ending(u->task))
        save_as_stopping(u);
    task_forget(u->task);
    unit_run(u);
}

static void forget_some(void *arg)
{
    struct worker *w = arg;

    for (unsigned n = 0; n < FORGET_MAX && !sw_list_empty(&w->unlisted); n++)
        forget_one(sw_list_entry(w->unlisted.next, struct unit, unlisted));
    if (!sw_list_empty(&w->unlisted))
        sw_timer_start(&w->forget_more, 1); /* with 0 ms, libuv would run it in this turn */
}

static void forget_soon(struct unit *u)
{
    sw_list_del(&u->unlisted);
    sw_list_push_back(&u->w->unlisted, &u->unlisted);
}

static void mark_listed(struct worker *w, uint64_t key)
{
    struct unit *u = sw_map_get(&w->by_key, key);

    if (u == NULL)
        return;
    u->listed = w->completes;
    sw_list_del(&u->unlisted);
}

static void forget_unlisted(struct worker *w, const Swarm__V1__Assignments *a)
{
    w->completes++;
    for (size_t i = 0; i < a->n_tasks; i++)
        mark_listed(w, a->tasks[i]->key);
    for (size_t i = 0; i < a->n_kept; i++)
        mark_listed(w, a->kept[i]);
    sw_list_each_safe(l, &w->units)
    {
        struct unit *u = sw_list_entry(l, struct unit, link);

        if (u->listed == w->completes)
            continue;
        /* A task that is about to start must find that the user of its volume is stopping. */
        if (u->volumes != NULL && !task_is_ending(u->task))
            forget_one(u);
        else
            forget_soon(u);
    }
    forget_some(w);
}

void worker_assign(struct worker *w, const Swarm__V1__Assignments *a)
{
    if (!w->started) {
        if (a->complete || w->waiting == NULL) {
            pb_free(w->waiting);
            w->waiting = pb_clone(a);
        } /* a change before the start is done is part of the next complete assignment: the session
             is opened only afterwards */
        return;
    }
    if (a->complete)
        forget_unlisted(w, a);
    for (size_t i = 0; i < a->n_removed; i++) {
        struct unit *u = sw_map_get(&w->by_key, a->removed[i]);

        if (u != NULL)
            forget_one(u);
    }
    /* Stops come first, so that a task started by the same message waits for their volumes. */
    for (size_t i = 0; i < a->n_tasks; i++) {
        if (a->tasks[i]->desired >= SWARM__V1__TASK_STATE__TASK_SHUTDOWN)
            assign_one(w, a->tasks[i]);
    }
    for (size_t i = 0; i < a->n_tasks; i++) {
        if (a->tasks[i]->desired < SWARM__V1__TASK_STATE__TASK_SHUTDOWN)
            assign_one(w, a->tasks[i]);
    }
}

void worker_on_session_lost(struct worker *w)
{
    sw_list_each(l, &w->units)
    {
        struct unit *u = sw_list_entry(l, struct unit, link);

        if (u->task != NULL && task_on_session_lost(u->task))
            sw_timer_start(&u->step, 0);
    }
}

static void set_draining(struct worker *w, const uint64_t *tasks, size_t n, bool draining)
{
    for (size_t i = 0; i < n; i++) {
        struct unit *u = sw_map_get(&w->by_key, tasks[i]);

        if (u != NULL && u->ctr != NULL)
            ctr_set_draining(u->ctr, draining);
    }
}

void worker_drain(struct worker *w, const Swarm__V1__SessionDown *down)
{
    set_draining(w, down->draining, down->n_draining, true);
    set_draining(w, down->drained, down->n_drained, false);
}

void worker_report_all(struct worker *w)
{
    task_leases_on_session(w);
    sw_list_each(l, &w->units)
    {
        struct unit *u = sw_list_entry(l, struct unit, link);

        if (u->task != NULL && task_status(u->task)->timestamp_ns != 0)
            w->o.report(w->o.arg, u->key, task_status(u->task));
    }
}

void worker_list_restarting(const struct worker *w, Swarm__V1__SessionRequest *request)
{
    sw_list_each(l, &w->units)
    {
        const struct unit *u = sw_list_entry(l, struct unit, link);

        if (u->task == NULL || !task_is_restarting(u->task))
            continue;
        if (request->restarting == NULL)
            request->restarting = sw_calloc(w->by_key.len, sizeof(*request->restarting));
        request->restarting[request->n_restarting++] = u->key;
    }
}

/* ---- leaving --------------------------------------------------------------------------------- */

static void forget_over(void *arg)
{
    struct worker *w = arg;
    void (*done)(void *arg) = w->forget_done;

    w->forget_done = NULL;
    sw_timer_stop(&w->forget_limit);
    if (done != NULL)
        done(w->forget_arg);
}

void worker_unit_gone(struct worker *w)
{
    if (w->forget_done != NULL && sw_list_empty(&w->units))
        sw_timer_start(&w->forget_limit, 0); /* from the loop: the caller is still in a unit */
}

void worker_forget_all(struct worker *w, uint64_t limit_ms, void (*done)(void *arg), void *arg)
{
    w->forget_done = done;
    w->forget_arg = arg;
    sw_timer_start(&w->forget_limit, sw_list_empty(&w->units) ? 0 : limit_ms);
    sw_list_each(l, &w->units) forget_soon(sw_list_entry(l, struct unit, link));
    forget_some(w);
}

/* ---- lists ----------------------------------------------------------------------------------- */

static void describe_container(const struct unit *u, struct worker_task *t)
{
    struct ctr_info i;

    t->container_id = t->image_id = "";
    if (u->ctr == NULL)
        return;
    ctr_get_info(u->ctr, &i);
    t->spec = i.spec;
    /* A rejected task may have an id without ever having had a sandbox. */
    if (i.created_ns != 0)
        t->container_id = i.id;
    t->image_id = i.image_id;
    t->container = i.container;
    t->created_ns = i.created_ns;
    t->started_ns = i.started_ns;
    t->finished_ns = i.finished_ns;
    t->oom_killed = i.stage != CTR_RUNNING && i.exit->oom_killed;
    t->health = i.health;
    t->health_failures = i.health_failures;
    t->probes = i.probes;
    t->n_probes = i.n_probes;
    t->slots = u->slots.v;
    t->n_slots = t->status->state <= SWARM__V1__TASK_STATE__TASK_RUNNING ? u->slots.n : 0;
}

void unit_visit(const struct unit *u, void (*visit)(void *arg, const struct worker_task *t),
                void *arg)
{
    char bundle[PATH_MAX];
    struct worker_task t = { .bundle = u->ctr != NULL ? bundle : "" };

    if (u->task == NULL)
        return;
    if (u->ctr != NULL)
        ctr_bundle_path(u->ctr, bundle, sizeof(bundle));
    t.assigned = task_assigned(u->task);
    t.status = task_status(u->task);
    describe_container(u, &t);
    visit(arg, &t);
}

void worker_each(struct worker *w, void (*visit)(void *arg, const struct worker_task *t), void *arg)
{
    sw_list_each(l, &w->units) unit_visit(sw_list_entry(l, struct unit, link), visit, arg);
}
