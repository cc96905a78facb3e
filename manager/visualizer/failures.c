/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/visualizer/failures.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/status.h"
#include "manager/visualizer/state.h"
#include "proto/pb.h"

uint64_t failures_replica(const Swarm__V1__Task *t)
{
    return sw_hash_u64(t->service) + (t->slot != 0 ? t->slot : t->node);
}

const struct failed_replica *failures_of(const struct failures *f, const Swarm__V1__Task *t)
{
    return sw_map_get(&f->replicas, failures_replica(t));
}

uint32_t failures_before(const struct failures *f, const Swarm__V1__Task *t)
{
    const struct failed_replica *r = failures_of(f, t);

    if (r == NULL || t->meta->key < r->task)
        return 0;
    return t->meta->key == r->task ? r->count - 1 : r->count;
}

static bool has_failed(const Swarm__V1__Task *t)
{
    return t != NULL && (status_state(t) == SWARM__V1__TASK_STATE__TASK_FAILED ||
                         status_state(t) == SWARM__V1__TASK_STATE__TASK_REJECTED);
}

static struct failed_replica *replica_of(struct failures *f, const Swarm__V1__Task *t)
{
    uint64_t id = failures_replica(t);
    struct failed_replica *r = sw_map_get(&f->replicas, id);

    if (r != NULL || f->replicas.len >= FAILURES_REPLICAS_MAX)
        return r;
    r = sw_calloc(1, sizeof(*r));
    if (r == NULL || sw_map_put(&f->replicas, id, r) < 0) {
        sw_free(r);
        return NULL;
    }
    r->id = id;
    r->service = t->service;
    return r;
}

static void replica_free(struct failed_replica *r)
{
    sw_free(r->error);
    sw_free(r);
}

static void follow_loop(struct failed_replica *r, int64_t at_ms)
{
    bool goes_on = r->in_loop > 0 && at_ms - r->at_ms[0] <= FAILURES_WINDOW_MS;

    memmove(r->at_ms + 1, r->at_ms, sizeof(r->at_ms) - sizeof(r->at_ms[0]));
    r->at_ms[0] = at_ms;
    if (goes_on) {
        r->in_loop++;
        return;
    }
    r->loop_ms = r->at_ms[FAILURES_LOOP - 1];
    r->in_loop = r->loop_ms != 0 && at_ms - r->loop_ms <= FAILURES_WINDOW_MS ? FAILURES_LOOP : 0;
}

static void count(struct failures *f, const Swarm__V1__Task *t, bool may_loop)
{
    struct failed_replica *r = replica_of(f, t);

    if (r == NULL)
        return;
    r->count++;
    r->task = t->meta->key;
    r->exit_code = state_task_exit(t);
    sw_free(r->error);
    r->error = sw_asprintf("%.*s", STATE_ERROR_MAX, state_task_error(t));
    if (may_loop && !t->status->interrupted)
        follow_loop(r, state_task_ms(t));
}

static void service_changed(struct failures *f, const Swarm__V1__Service *before,
                            const Swarm__V1__Service *after)
{
    struct failed_replica *r;
    size_t it = 0;

    if (before->spec == NULL || after->spec == NULL ||
        pb_equal(before->spec->task, after->spec->task))
        return;
    while ((r = sw_map_next(&f->replicas, &it)) != NULL) {
        if (r->service != after->meta->key)
            continue;
        r->in_loop = 0;
        memset(r->at_ms, 0, sizeof(r->at_ms));
    }
}

void failures_add(struct failures *f, const struct view_change *c)
{
    if (c->kind == VIEW_TASK && has_failed(c->after) && !has_failed(c->before))
        count(f, c->after, true);
    else if (c->kind == VIEW_SERVICE && c->before != NULL && c->after != NULL)
        service_changed(f, c->before, c->after);
}

void failures_sweep(struct failures *f, const struct view *v)
{
    struct failed_replica *r;

    if (f->replicas.len == 0)
        return;
    for (size_t it = 0; (r = sw_map_next(&f->replicas, &it)) != NULL;)
        r->newest = 0;
    sw_list_each(l, view_list(v, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));

        r = sw_map_get(&f->replicas, failures_replica(t->t));
        if (r == NULL || t->service == NULL || t->t->desired >= SWARM__V1__TASK_STATE__TASK_REMOVE)
            continue;
        /* In a start-first update the new task may have failed while the older one keeps
         * running. */
        if (r->newest == 0 || status_wanted(t->t) || !status_wanted(view_task(v, r->newest)->t))
            r->newest = t->o->key;
    }
    for (size_t it = 0; (r = sw_map_next(&f->replicas, &it)) != NULL;) {
        if (r->newest == 0)
            replica_free(sw_map_del(&f->replicas, r->id));
    }
}

void failures_reset(struct failures *f, const struct view *v)
{
    failures_fini(f);
    sw_list_each(l, view_list(v, VIEW_TASK))
    {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));

        if (t->service != NULL && has_failed(t->t))
            count(f, t->t, state_is_current(t->service->s, t->t->spec_version));
    }
}

void failures_fini(struct failures *f)
{
    struct failed_replica *r;

    for (size_t it = 0; (r = sw_map_next(&f->replicas, &it)) != NULL;)
        replica_free(r);
    sw_map_fini(&f->replicas);
    sw_map_init(&f->replicas);
}
