/* SPDX-License-Identifier: Apache-2.0
 * check_deploy.c - a repeated deploy changes nothing (C1), and an automatic rollback goes to the last
 * version that worked (C2). */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/update/attempt.h"
#include "manager/view/update/creation.h"
#include "proto/pb.h"
#include "tests/sim/system/combination/check.h"
#include "tests/sim/system/combination/spec.h"
#include "tests/sim/system/combination/state.h"

#define PROVEN_NS SIM_S(6) /* longer than any monitor period */

/* What is known about the versions of one service. */
struct record {
    char *proven;       /* the last one that has certainly worked; NULL if none has */
    json_t *candidates; /* as keys: that one, and later ones that may have worked */
    json_t *served;     /* as keys: all with which a task has served */
    char *serving;      /* the one with which all replicas serve now, or NULL */
    int64_t serving_ns; /* since when */
    uint64_t retried;   /* the last version with which a failed update was tried again */
};

static struct sw_map records; /* by the key of the service */

static struct record *record_of(uint64_t service)
{
    struct record *r = sw_map_get(&records, service);

    if (r == NULL) {
        r = sim_alloc(sizeof(*r));
        r->candidates = json_object();
        r->served = json_object();
        sw_map_set(&records, service, r);
    }
    return r;
}

/* ---- C1 -------------------------------------------------------------------------------------- */

/* The specifications are not compared, because one file must not result in two of them either. */
static bool is_same_file(const Swarm__V1__Service *a, const Swarm__V1__Service *b)
{
    return label_number(a, SPEC_REVISION) == label_number(b, SPEC_REVISION) &&
           a->spec->task->force_update == b->spec->task->force_update &&
           (!is_replicated(a) || label_number(a, "swarm.autoscale.max") != 0 ||
            a->spec->replicated->replicas == b->spec->replicated->replicas);
}

static bool starts_rollback(const Swarm__V1__Service *a, const Swarm__V1__Service *b)
{
    if (a->spec_version == b->spec_version)
        return false;
    /* In a stopped service, a rollback is completed at once. */
    if (a->stopped_ns != 0 && b->update_status != NULL)
        return a->previous_spec != NULL &&
               label_is(b, SPEC_REVISION, view_label(a->previous_spec->annotations, SPEC_REVISION));
    return update_state(b) == UPDATE(ROLLBACK_STARTED);
}

static void check_unchanged(const Swarm__V1__Service *a, const Swarm__V1__Service *b)
{
    const char *name = b->spec->annotations->name;
    const bool tried_again = is_paused_by_failure(a) || (a->job_status != NULL && a->cron == NULL);

    /* The orchestrator makes the target of an automatic rollback the previous specification first. */
    if (!pb_equal(a->previous_spec, b->previous_spec) &&
        (a->previous_spec != NULL || !pb_equal(b->spec, b->previous_spec)) &&
        (a->spec_version != b->spec_version || a->update_attempt == NULL ||
         !pb_equal(a->update_attempt->working_spec, b->previous_spec)))
        sim_fail("C1: a repeated deploy changes the rollback target of %s", name);
    if (tried_again || a->stopped_ns != b->stopped_ns)
        return;
    if (a->spec_version != b->spec_version)
        sim_fail("C1: a repeated deploy gives %s a new version", name);
    if (a->update_status != NULL && b->update_status == NULL && !creation_is_pending(a) &&
        update_state(a) != UPDATE(COMPLETED) && update_state(a) != UPDATE(ROLLBACK_COMPLETED))
        sim_fail("C1: a repeated deploy resets the update of %s", name);
    if (awaits_promotion(a) && !awaits_promotion(b) && b->promoted_version != b->spec_version)
        sim_fail("C1: the update of %s continues without a promotion", name);
}

static bool is_retried(const Swarm__V1__Service *s)
{
    return s->update_attempt != NULL && s->update_attempt->retried_ns != 0;
}

static void check_update_is_needed(const struct view_task *t)
{
    const struct view_task *old = view_task(cluster.committed, t->t->replaces);

    /* A retry replaces equal tasks. The next deploy may be committed before a task of the retry. */
    if (is_retried(t->service->s) || t->t->spec_version == record_of(t->t->service)->retried)
        return;
    if (t->t->by_update && old != NULL && is_serving(old) && !is_drained(old->node) &&
        pb_equal(view_task_spec(old, NULL), view_task_spec(t, NULL)))
        sim_fail("C1: an update of %s replaces task %lu with an equal one", t->service->o->name,
                 ul(old->o->key));
}

/* ---- C2 -------------------------------------------------------------------------------------- */

static bool serves_current_image(const struct view_task *t)
{
    return is_serving(t) && strcmp(task_image(t), service_image(t->service->s)) == 0;
}

static bool serves_completely(const struct view_service *s)
{
    const unsigned n = count_tasks(s, serves_current_image);

    return n > 0 && n == count_tasks(s, is_live) &&
           (!is_replicated(s->s) || n == s->s->spec->replicated->replicas);
}

/* The other slots may have failed with a restart policy that leaves them empty. */
static bool has_only_canaries(const struct view_service *s)
{
    return awaits_promotion(s->s) &&
           count_tasks(s, serves_current_image) == count_tasks(s, is_live);
}

/* A bad image fails only after a while, so its task may be stopped before it shows that. */
static bool runs_or_has_passed_monitoring(const struct view_task *t)
{
    const Swarm__V1__Service *s = t->service->s;
    const Swarm__V1__TaskStatus *status = t->t->status;
    const int64_t monitor_ns = update_attempt_monitor_ns(s->spec->update);

    if (status == NULL || status->running_ns == 0 || status->state == TASK_STATE(FAILED) ||
        strcmp(task_image(t), service_image(s)) != 0)
        return false;
    return !status_ended(t->t) || (int64_t)(status->applied_ns - status->running_ns) >= monitor_ns;
}

static void record_images(const struct view_service *s)
{
    struct record *r = record_of(s->o->key);
    const char *image = service_image(s->s);
    const bool ended = !is_updating(s->s) && !is_paused_by_failure(s->s) && !awaits_promotion(s->s);
    const bool works = ended && !is_bad_image(image) && serves_completely(s);
    const bool serves = count_tasks(s, serves_current_image) > 0;

    if (r->serving != NULL && sim.now_ns - r->serving_ns >= PROVEN_NS) {
        sw_free(r->proven);
        r->proven = sw_strdup(r->serving);
        (void)json_object_clear(r->candidates);
        (void)json_object_set(r->candidates, r->proven, json_true());
    }
    if (r->serving != NULL && (!works || strcmp(r->serving, image) != 0))
        sw_free(sw_steal(r->serving));
    if (r->serving == NULL && works) {
        r->serving = sw_strdup(image);
        r->serving_ns = sim.now_ns;
    }
    if (serves)
        (void)json_object_set(r->served, image, json_true());
    if ((serves && (ended || serves_completely(s) || has_only_canaries(s))) ||
        (update_state(s->s) == UPDATE(ROLLBACK_STARTED) &&
         (count_tasks(s, runs_or_has_passed_monitoring) > 0 ||
          (!is_bad_image(image) && json_object_get(r->served, image) != NULL))))
        (void)json_object_set(r->candidates, image, json_true());
}

static void check_rollback_target(const Swarm__V1__Service *s)
{
    const struct record *r = record_of(s->meta->key);

    if (r->proven == NULL)
        return;
    cluster.count.rollbacks++;
    if (json_object_get(r->candidates, service_image(s)) == NULL)
        sim_fail("C2: %s is rolled back to %s, but the last image that worked is %s",
                 s->spec->annotations->name, service_image(s), r->proven);
}

/* ---- the observer ---------------------------------------------------------------------------- */

static void check_service(const Swarm__V1__Service *a, const Swarm__V1__Service *b)
{
    if (a->spec_version != b->spec_version || update_state(a) != update_state(b))
        sim_note("  %s: version=%lu revision=%lu %s: %s", b->spec->annotations->name,
                 ul(b->spec_version), ul(label_number(b, SPEC_REVISION)), service_image(b),
                 b->update_status != NULL ? b->update_status->message : "");
    if (is_retried(b))
        record_of(b->meta->key)->retried = b->spec_version;
    if (starts_rollback(a, b)) {
        if (strstr(b->update_status->message, "rolled back due to") != NULL)
            check_rollback_target(b);
    } else if (is_same_file(a, b)) {
        check_unchanged(a, b);
    }
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    (void)arg;
    if (c->kind == VIEW_SERVICE && c->before != NULL && c->after != NULL)
        check_service(c->before, c->after);
    if (c->kind == VIEW_TASK && c->before == NULL && view_task(v, c->key)->service != NULL)
        check_update_is_needed(view_task(v, c->key));
}

static void on_commit(void *arg, const struct view *v)
{
    (void)arg;
    (void)v;
    each_service(s) record_images(s);
}

void check_deploys_start(void)
{
    static struct view_observer observer = { .on_change = on_change, .on_commit = on_commit };

    view_observe(cluster.committed, &observer);
}
