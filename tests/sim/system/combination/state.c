/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/system/combination/state.h"

#include <string.h>

#include "common/base/parse.h"
#include "tests/sim/oracle_dependency.h"
#include "tests/sim/oracle_placement.h"
#include "tests/sim/system/combination/spec.h"

const struct view_service *service_after(const struct view_service *s)
{
    const struct sw_list *all = view_list(cluster.committed, VIEW_SERVICE);
    const struct sw_list *l = s != NULL ? s->o->link.next : all->next;

    return l != all ? view_as_service(sw_list_entry(l, struct view_object, link)) : NULL;
}

const struct view_task *task_after(const struct view_service *s, const struct view_task *t)
{
    const struct sw_list *l = t != NULL ? t->of_service.next : s->tasks.next;

    return l != &s->tasks ? sw_list_entry(l, struct view_task, of_service) : NULL;
}

unsigned count_tasks(const struct view_service *s, bool (*test)(const struct view_task *t))
{
    unsigned n = 0;

    each_task(t, s) n += test(t);
    return n;
}

int64_t age_ns(uint64_t time_ns)
{
    return host_wall_ns(NULL) - (int64_t)time_ns;
}

/* ---- services -------------------------------------------------------------------------------- */

bool label_is(const Swarm__V1__Service *s, const char *key, const char *value)
{
    const char *text = view_label(s->spec->annotations, key);

    return text != NULL && strcmp(text, value) == 0;
}

uint64_t label_number(const Swarm__V1__Service *s, const char *key)
{
    const char *text = view_label(s->spec->annotations, key);

    return text != NULL ? sw_uint_or(text, 0) : 0;
}

bool is_replicated(const Swarm__V1__Service *s)
{
    return s->spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_REPLICATED;
}

bool is_global_job(const Swarm__V1__Service *s)
{
    return s->spec->mode_case == SWARM__V1__SERVICE_SPEC__MODE_GLOBAL_JOB;
}

bool is_updating(const Swarm__V1__Service *s)
{
    return update_state(s) == UPDATE(UPDATING) || update_state(s) == UPDATE(ROLLBACK_STARTED);
}

bool awaits_promotion(const Swarm__V1__Service *s)
{
    return s->update_status != NULL && s->update_status->awaits_promotion;
}

bool is_paused_by_failure(const Swarm__V1__Service *s)
{
    return (update_state(s) == UPDATE(PAUSED) || update_state(s) == UPDATE(ROLLBACK_PAUSED)) &&
           !awaits_promotion(s);
}

uint64_t update_parallelism(const Swarm__V1__Service *s)
{
    const Swarm__V1__UpdateConfig *c =
        update_state(s) == UPDATE(ROLLBACK_STARTED) ? s->spec->rollback : s->spec->update;

    if (c == NULL)
        return 1;
    return c->parallelism != 0 ? c->parallelism : UINT32_MAX;
}

int64_t oldest_run_ns(const Swarm__V1__Service *s)
{
    for (size_t i = 0; i < s->cron->n_runs; i++) {
        if (s->cron->runs[i]->state == RUN(RUNNING))
            return age_ns(s->cron->runs[i]->started_ns);
    }
    return 0;
}

const char *service_image(const Swarm__V1__Service *s)
{
    return s->spec->task->container->image;
}

bool is_bad_image(const char *image)
{
    return strstr(image, "always") != NULL;
}

/* ---- tasks ----------------------------------------------------------------------------------- */

const char *task_image(const struct view_task *t)
{
    const Swarm__V1__TaskSpec *spec = view_task_spec(t, NULL);

    return spec != NULL ? spec->container->image : "";
}

bool is_live(const struct view_task *t)
{
    return status_wanted(t->t) && !status_ended(t->t) &&
           (t->node == NULL || t->node->n->status->state != NODE_STATE(DOWN));
}

bool is_serving(const struct view_task *t)
{
    return is_live(t) && status_current_state(t->t) == TASK_STATE(RUNNING);
}

bool will_fail(const struct view_task *t)
{
    return is_live(t) && is_bad_image(task_image(t));
}

bool has_failed(const Swarm__V1__Task *t)
{
    return status_state(t) == TASK_STATE(FAILED) || status_state(t) == TASK_STATE(REJECTED);
}

bool in_same_slot(const struct view_task *a, const struct view_task *b)
{
    return oracle_slot_of(a->service, a->t) == oracle_slot_of(b->service, b->t);
}

/* ---- placement ------------------------------------------------------------------------------- */

bool is_drained(const struct view_node *n)
{
    return n->n->spec->availability == SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_DRAIN;
}

static int64_t reserved_nano_cpus(const Swarm__V1__TaskSpec *spec)
{
    return spec != NULL && spec->resources != NULL && spec->resources->reservations != NULL
               ? spec->resources->reservations->nano_cpus
               : 0;
}

bool node_fits(const struct node *n, const struct view_service *s, const Swarm__V1__TaskSpec *spec)
{
    const struct view_node *vn = node_object(n);
    const uint64_t limit = spec->placement != NULL ? spec->placement->max_replicas : 0;
    int64_t free_nano_cpus;
    uint64_t replicas = 0;

    if (vn == NULL || !n->host.powered || is_drained(vn) || !oracle_placement_allows(s, vn) ||
        (spec->container->n_mounts > 0 && !agent_has_volume_plugin(n)))
        return false;
    free_nano_cpus = vn->n->description->resources->nano_cpus;
    sw_list_each(l, &vn->tasks)
    {
        const struct view_task *t = sw_list_entry(l, struct view_task, of_node);

        if (!on_node(t->t))
            continue;
        free_nano_cpus -= reserved_nano_cpus(view_task_spec(t, NULL));
        replicas += t->service == s;
    }
    return reserved_nano_cpus(spec) <= SW_MAX(free_nano_cpus, 0) &&
           (limit == 0 || replicas < limit);
}

bool fits_nowhere(const struct view_task *t)
{
    if (!is_live(t) || status_state(t->t) > TASK_STATE(PENDING))
        return false;
    for (unsigned i = 0; i < cluster.n_nodes; i++) {
        if ((t->node == NULL || t->node == node_object(cluster.nodes[i])) &&
            node_fits(cluster.nodes[i], t->service, view_task_spec(t, NULL)))
            return false;
    }
    return true;
}

bool dependencies_are_met(const struct view_service *s)
{
    struct sw_dependencies all;

    oracle_dependencies(s, &all);
    for (size_t i = 0; i < all.n; i++) {
        if (!oracle_condition_is_met(cluster.committed, &all.v[i], true))
            return false;
    }
    return true;
}

bool awaits_dependency(const struct view_task *t)
{
    return is_live(t) && (oracle_may_wait(cluster.committed, t) || t->t->restart_wait[0] != '\0');
}

bool is_blocked(const struct view_task *t)
{
    return fits_nowhere(t) || awaits_dependency(t);
}

/* ---- diagnosis ------------------------------------------------------------------------------- */

static void note_task(const struct view_task *t)
{
    sim_note("state:   task %lu slot=%lu version=%lu run=%lu %s node=%s desired=%d state=%d%s%s %s",
             ul(t->o->key), ul(t->t->slot), ul(t->t->spec_version), ul(t->t->job_iteration),
             task_image(t), t->node != NULL ? t->node->n->description->hostname : "none",
             (int)t->t->desired, (int)status_state(t->t), t->t->by_update ? " by-update" : "",
             t->t->in_place ? " in-place" : "", t->t->status != NULL ? t->t->status->err : "");
}

void note_state(void)
{
    each_service(s)
    {
        const Swarm__V1__CronStatus *cron = s->s->cron;

        sim_note("state: service %lu %s version=%lu revision=%lu %s stopped=%d update=%d %s",
                 ul(s->o->key), s->o->name, ul(s->s->spec_version),
                 ul(label_number(s->s, SPEC_REVISION)), service_image(s->s), s->s->stopped_ns != 0,
                 update_state(s->s),
                 s->s->update_status != NULL ? s->s->update_status->message : "");
        for (size_t i = 0; cron != NULL && i < cron->n_runs; i++)
            sim_note("state:   run %lu state=%d %s", ul(cron->runs[i]->iteration),
                     (int)cron->runs[i]->state, cron->runs[i]->message);
        each_task(t, s) note_task(t);
    }
}
