/* SPDX-License-Identifier: Apache-2.0
 * completion.c - which services work, and which have run to their end, like a migration. */
#include <string.h>

#include "manager/stack/steps.h"
#include "manager/view/cron_job.h"
#include "manager/view/each.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/spec_compare.h"
#include "manager/view/stack/compose.h"
#include "manager/view/update/attempt.h"
#include "proto/pb.h"

#define TASK(name) SWARM__V1__TASK_STATE__TASK_##name

static bool has_replicas(const struct view_service *s, bool is_step, uint64_t enough)
{
    uint64_t n = 0;

    if (s->s->skipped_version == s->s->spec_version ||
        (!is_step && (s->s->stopped_ns != 0 || mode_is_job(s->s->spec))))
        return true;
    service_each_task(t, s)
    {
        const bool runs =
            !is_step && task_is_live(t->t) && status_current_state(t->t) == TASK(RUNNING);

        n += (runs || status_state(t->t) == TASK(COMPLETE)) &&
             spec_is_current_but_placement(view_task_spec(t, NULL), s->s->spec);
    }
    return !update_attempt_has_failed(s->s) &&
           (mode_is_replicated(s->s->spec) ? n >= SW_MIN(mode_replicas(s->s->spec), enough)
                                           : n > 0 || s->n_tasks == 0);
}

bool stack_service_works(const struct view_service *s, bool is_step)
{
    return has_replicas(s, is_step, UINT64_MAX);
}

bool stack_service_serves(const struct view_service *s, bool is_step)
{
    return has_replicas(s, is_step, 1);
}

static bool has_completed_task(const struct view_service *s)
{
    service_each_task(t, s)
    {
        if (status_state(t->t) == TASK(COMPLETE) && one_off_of(t->t) == nullptr &&
            spec_is_current(view_task_spec(t, nullptr), s->s->spec))
            return true;
    }
    return false;
}

static bool is_skipped(const struct view_service *s)
{
    return s->s->skipped_version == s->s->spec_version;
}

/* True if all replicas have exited with 0, and are not restarted. That is a failure for one that has served others. */
static bool has_run_to_its_end(const struct view_service *s)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;

    if (mode_is_job(spec) || !compose_may_complete(spec))
        return false;
    service_each_task(t, s)
    {
        if (one_off_of(t->t) == nullptr &&
            (task_is_live(t->t) ||
             (status_state(t->t) == TASK(COMPLETE) && compose_is_server(spec, t->t))))
            return false;
    }
    return has_completed_task(s) && stack_service_works(s, true);
}

bool stack_runs_once(const Swarm__V1__StackService *item, const Swarm__V1__StackRevision *restored)
{
    struct cron_job job;

    return item->is_step || (mode_is_job(item->spec) && !cron_job_read(item->spec, &job)) ||
           stack_has_completed(restored, item->spec->annotations->name);
}

void stack_note_completed(const struct view *v, const char *name, Swarm__V1__Stack *edit)
{
    SW_CLEANUP(keys_fini) struct keys all = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs completed = { 0 };
    Swarm__V1__StackRevision *r = stack_revision(edit, edit->target);

    /* Until all are written, a service may still have another revision. */
    if (r == nullptr ||
        (edit->attempt != nullptr && r->origin != STACK_ORIGIN(FOUND) &&
         (edit->attempt->phase == STACK_PHASE(APPLYING) || edit->attempt->is_unwritten)))
        return;
    stack_list_services(v, name, &all);
    for (size_t i = 0; i < all.n; i++) {
        const struct view_service *s = view_service(v, all.v[i]);

        if (!mode_is_job(s->s->spec) && (is_skipped(s) || has_run_to_its_end(s)))
            sw_strs_add(&completed, s->s->spec->annotations->name);
    }
    while (r->n_completed > 0)
        sw_free(r->completed[--r->n_completed]);
    sw_free(sw_steal(r->completed));
    for (size_t i = 0; i < completed.n; i++)
        pb_add(&r->n_completed, &r->completed, sw_strdup(completed.v[i]));
}

void stack_note_completed_steps(const struct view *v, const Swarm__V1__StackManifest *from,
                                const Swarm__V1__StackManifest *to, Swarm__V1__StackAttempt *a)
{
    for (size_t i = 0; i < from->n_services; i++) {
        const Swarm__V1__StackService *item = stack_service(v, from->services[i]);
        const struct view_service *s =
            item != nullptr ? view_service_by_name(v, item->spec->annotations->name) : nullptr;

        if (s == nullptr || is_skipped(s) ||
            !(item->is_step ? has_completed_task(s) : has_run_to_its_end(s)))
            continue;
        for (size_t k = 0; s != nullptr && k < to->n_services; k++) {
            if (to->services[k] == from->services[i])
                s = nullptr;
        }
        if (s != nullptr)
            pb_add(&a->n_completed_steps, &a->completed_steps,
                   sw_strdup(item->spec->annotations->name));
    }
}
