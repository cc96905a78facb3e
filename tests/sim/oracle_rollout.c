/* SPDX-License-Identifier: Apache-2.0
 * oracle_rollout.c - stopped services, promotion, the deadline of an update, restart backoff and the
 * history of a service. */
#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "manager/view/spec_compare.h"
#include "proto/pb.h"
#include "tests/sim/oracle.h"

#define UPDATE(x) SWARM__V1__UPDATE_STATUS__STATE__##x

/* Return: the value of a label that holds a duration or a number; 0 if it is absent. */
static int64_t setting(const Swarm__V1__Service *s, const char *key)
{
    const char *text = view_label(s->spec->annotations, key);
    int64_t value = 0;

    if (text != NULL && !sw_duration_parse(text, &value))
        value = text[0] - '0';
    return value;
}

static const char *image_of(const struct view_task *vt)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(vt, NULL);

    return spec != NULL ? spec->container->image : "";
}

static bool same_slot(const Swarm__V1__Task *a, const Swarm__V1__Task *b)
{
    return a->slot == b->slot && (a->slot != 0 || a->node == b->node);
}

/* Return: the newest task of the slot of @vt whose key is below @below, or NULL. */
static const struct view_task *newest_in_slot(const struct view_task *vt, uint64_t below)
{
    const struct view_task *newest = NULL;

    sw_list_each(l, &vt->service->tasks)
    {
        const struct view_task *other = sw_list_entry(l, struct view_task, of_service);

        if (other->o->key < below && same_slot(other->t, vt->t) &&
            other->t->desired < TASK_STATE(REMOVE))
            newest = other;
    }
    return newest;
}

/* ---- promotion ------------------------------------------------------------------------------- */

static bool is_unpromoted(const Swarm__V1__Service *s)
{
    return setting(s, "swarm.update.pause-after") != 0 && s->promoted_version != s->spec_version &&
           update_state(s) != UPDATE(COMPLETED) && update_state(s) != UPDATE(ROLLBACK_COMPLETED);
}

/* True if @vt replaces a task that lost its node, in a slot that the update had reached before the
 * current version, which may have added the limit. */
static bool was_updated_earlier(const struct view_task *vt)
{
    const struct view_task *old = vt;

    while (old != NULL && old->t->moved && old->t->spec_version == vt->t->spec_version)
        old = newest_in_slot(old, old->o->key);
    return old != NULL && old->t->by_update && old->t->spec_version != vt->t->spec_version &&
           view_task_spec(old, NULL) != NULL &&
           spec_same_task(view_task_spec(old, NULL), vt->service->s->spec->task);
}

static void check_first_tasks(struct oracle *o, const struct view_service *vs)
{
    int64_t limit = setting(vs->s, "swarm.update.pause-after");
    int64_t n = 0;

    sw_list_each(l, &vs->tasks)
    {
        const struct view_task *vt = sw_list_entry(l, struct view_task, of_service);

        n += vt->t->by_update && vt->t->spec_version == vs->s->spec_version &&
             newest_in_slot(vt, UINT64_MAX) == vt && !was_updated_earlier(vt);
    }
    if (n > limit)
        oracle_fail(o->w, "promotion: service %lu has updated %ld tasks, %ld allowed",
                    ul(vs->o->key), (long)n, (long)limit);
}

static void check_restart_is_no_update(struct oracle *o, const struct view_task *vt)
{
    const char *image = vt->service->s->spec->task->container->image;

    if (strcmp(image_of(vt), image) != 0)
        return;
    sw_list_each(l, &vt->service->tasks)
    {
        const struct view_task *other = sw_list_entry(l, struct view_task, of_service);

        if (other != vt && same_slot(other->t, vt->t) && strcmp(image_of(other), image) == 0)
            return;
    }
    oracle_fail(o->w, "promotion: the restart %lu has the unpromoted image", ul(vt->o->key));
}

/* ---- backoff --------------------------------------------------------------------------------- */

static int64_t delay_of(const Swarm__V1__Task *t)
{
    return t->start_after_ns != 0 ? (int64_t)(t->start_after_ns - t->meta->created_ns) : 0;
}

static void check_backoff(struct oracle *o, const struct view_task *vt)
{
    const struct view_task *old = newest_in_slot(vt, vt->o->key);
    const Swarm__V1__RestartPolicy *p = old != NULL ? view_task_spec(old, NULL)->restart : NULL;
    int64_t most = setting(vt->service->s, "swarm.restart.max-delay");
    int64_t reset = setting(vt->service->s, "swarm.restart.reset-after");
    const Swarm__V1__TaskStatus *end;
    int64_t expected;

    if (most == 0 || p == NULL || p->delay_ns == NULL || delay_of(vt->t) == 0)
        return;
    if (!status_ended(old->t) || old->o->key != vt->t->replaces)
        return; /* this transaction also deletes the task that ended, or scales it away */
    end = old->t->status;
    expected = SW_MAX(p->delay_ns->value, MODEL_MS(100));
    if (end->running_ns == 0 || (int64_t)(end->applied_ns - end->running_ns) < reset)
        expected = SW_MAX(expected, SW_MIN(2 * delay_of(old->t), most));
    if (delay_of(vt->t) != expected)
        oracle_fail(o->w, "backoff: task %lu waits %ld ms after %ld ms, not %ld ms", ul(vt->o->key),
                    (long)(delay_of(vt->t) / SW_NS_PER_MS), (long)(delay_of(old->t) / SW_NS_PER_MS),
                    (long)(expected / SW_NS_PER_MS));
}

static void check_new_task(struct oracle *o, const struct view_task *vt)
{
    const Swarm__V1__Service *s = vt->service->s;

    if (s->job_status != NULL)
        return;
    if (s->stopped_ns != 0 && vt->t->spec_version > s->stopped_version)
        oracle_fail(o->w, "stop: service %lu is stopped and gets task %lu", ul(vt->t->service),
                    ul(vt->o->key));
    if (o->w->disturbed)
        return;
    if (vt->t->by_update && is_unpromoted(s))
        check_first_tasks(o, vt->service);
    if (vt->t->by_update || vt->t->replaces == 0)
        return;
    if (is_unpromoted(s))
        check_restart_is_no_update(o, vt);
    check_backoff(o, vt);
}

/* ---- the status of an update ----------------------------------------------------------------- */

bool oracle_rollout_explains(const Swarm__V1__Service *s)
{
    return s->update_status != NULL && (s->update_status->awaits_promotion ||
                                        strstr(s->update_status->message, "deadline") != NULL);
}

static void check_status(struct oracle *o, const Swarm__V1__Service *a, const Swarm__V1__Service *b)
{
    int64_t deadline = setting(a, "swarm.update.deadline");

    if (!oracle_rollout_explains(b) || update_state(a) == update_state(b) ||
        (update_state(a) != UPDATE(UPDATING) && !b->update_status->awaits_promotion))
        return;
    if (b->update_status->awaits_promotion) {
        if (!is_unpromoted(b))
            oracle_fail(o->w, "promotion: service %lu awaits one that it does not need",
                        ul(b->meta->key));
    } else if (deadline == 0 || a->update_status->started_ns == 0 ||
               (int64_t)a->update_status->started_ns + deadline > o->w->m.now_ns) {
        oracle_fail(o->w, "deadline: the update of service %lu fails early", ul(b->meta->key));
    }
}

/* ---- history --------------------------------------------------------------------------------- */

static const Swarm__V1__SpecHistoryEntry *last_entry(const Swarm__V1__Service *s)
{
    return s->n_spec_history > 0 ? s->spec_history[s->n_spec_history - 1] : NULL;
}

static uint64_t version_key(const Swarm__V1__Service *s, uint64_t number)
{
    return s->meta->key << 20 | number;
}

/* The oracle remembers the image that the service had at each version. */
static void check_history(struct oracle *o, const Swarm__V1__Service *a,
                          const Swarm__V1__Service *b)
{
    const Swarm__V1__SpecHistoryEntry *e = last_entry(b);
    const char *image = b->spec->task->container->image;
    void *hash = (void *)(uintptr_t)(sw_hash_bytes(image, strlen(image)) | 1);
    void *restored;
    int r;

    if (last_entry(a) != NULL && (e == NULL || e->number < last_entry(a)->number))
        oracle_fail(o->w, "history: the version of service %lu goes back", ul(b->meta->key));
    if (b->n_spec_history > 10)
        oracle_fail(o->w, "history: service %lu has %zu entries", ul(b->meta->key),
                    b->n_spec_history);
    if (e == NULL || (last_entry(a) != NULL && e->number == last_entry(a)->number))
        return;
    restored = sw_map_get(&o->version_images, version_key(b, e->change->restored));
    if (restored != NULL && restored != hash)
        oracle_fail(o->w, "history: service %lu did not return to the image of version %lu",
                    ul(b->meta->key), ul(e->change->restored));
    r = sw_map_put(&o->version_images, version_key(b, e->number), hash);
    assert(r == 0);
}

void oracle_rollout_change(struct oracle *o, const struct view_change *c)
{
    if (c->kind == VIEW_SERVICE && c->before != NULL && c->after != NULL) {
        check_status(o, c->before, c->after);
        check_history(o, c->before, c->after);
    }
    if (c->kind == VIEW_TASK && c->before == NULL) {
        const struct view_task *vt = view_task(o->w->m.view, c->key);

        if (vt->service != NULL)
            check_new_task(o, vt);
    }
}

void oracle_rollout_rest(struct oracle *o, const struct view_service *vs)
{
    sw_list_each(l, &vs->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;

        if (t->spec_version <= vs->s->stopped_version && !status_ended(t))
            oracle_fail(o->w, "stop: task %lu has outlived the stop of its service",
                        ul(t->meta->key));
    }
    if (update_state(vs->s) == UPDATE(UPDATING) && setting(vs->s, "swarm.update.deadline") != 0)
        oracle_fail(o->w, "deadline: the update of service %lu does not fail", ul(vs->o->key));
}
