/* SPDX-License-Identifier: Apache-2.0
 * eviction.c - takes the role from a primary that is up, but cannot serve.
 *
 * A primary that cannot reach or mount the volume cannot hand it over either. It is taken to be down, so
 * the standby disconnects, which suspends the primary. One that only cannot start the tasks gets an
 * ordinary move. In both cases the record names it as `evicted`, and the roles are not swapped back until
 * a task has run on the new primary for a while. */
#include "common/base/alloc.h"
#include "manager/storage/replication/loop.h"
#include "manager/view/status.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"
#include "proto/replica_config.h"

#define TASK_STATE(x) SWARM__V1__TASK_STATE__TASK_##x

#define START_FAILURES 3
#define MOUNT_NS       (60 * SW_NS_PER_S)
#define TAKEOVER_NS                                                                                \
    (60 * SW_NS_PER_S) /* for the standby; then the primary may continue after all */
#define SERVED_NS   (600 * SW_NS_PER_S)
#define INCIDENT_NS (3600 * SW_NS_PER_S) /* for how long an incident is a problem */

/* ---- tasks ---- */

void eviction_note_task(struct replicator *r, const struct view_change *c)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    const struct view_task *t = view_task(r->view, c->key);

    if (c->before == NULL || status_state(t->t) == status_state(c->before) ||
        status_state(t->t) < TASK_STATE(RUNNING) || status_state(t->t) == TASK_STATE(SHUTDOWN) ||
        t->service == NULL || t->service->s->job_status != NULL)
        return;
    replicated_task_volumes(t, &names);
    for (size_t i = 0; i < names.n; i++) {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(r->view, names.v[i]);
        struct tracked_volume *volume = replicator_track(r, names.v[i]);

        if (record == NULL || record->config->primary != t->t->node)
            continue;
        volume->start_failures =
            status_reason(t->t) == SW_REASON_START_FAILED ? volume->start_failures + 1 : 0;
        volume->failed_task = t->o->key;
    }
}

/* Return: since when a task of the group has been running on the primary; 0 if none is. */
static int64_t running_since_ns(const struct review *w)
{
    int64_t since_ns = 0;

    for (size_t i = 0; i < w->group.names.n; i++) {
        const struct tracked_volume *volume = sw_strmap_get(&w->r->volumes, w->group.names.v[i]);

        for (size_t k = 0; volume != NULL && k < volume->tasks.n; k++) {
            const Swarm__V1__Task *t = view_task(w->r->view, volume->tasks.v[k])->t;

            if (t->node == w->record->config->primary && status_state(t) == TASK_STATE(RUNNING) &&
                (since_ns == 0 || (int64_t)t->status->running_ns < since_ns))
                since_ns = SW_MAX((int64_t)t->status->running_ns, 1);
        }
    }
    return since_ns;
}

/* ---- the decision ---- */

/* The first description stays for a while, so that changing errors cause no writes. @text is owned. */
static void note_incident(struct review *w, char *text, bool replace)
{
    if (replace || w->record->incident_ns == 0 ||
        w->r->now_ns > (int64_t)w->record->incident_ns + INCIDENT_NS / 2) {
        pb_set_string(&w->record->incident, text);
        w->record->incident_ns = (uint64_t)w->r->now_ns;
    }
    sw_free(text);
}

static void forget_what_is_over(struct review *w)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    const int64_t since_ns = record->evicted != 0 ? running_since_ns(w) : 0;

    if (since_ns != 0 && w->r->now_ns > since_ns + SERVED_NS && record->unavailable[0] == '\0')
        record->evicted = 0;
    if (record->incident_ns != 0 && w->r->now_ns > (int64_t)record->incident_ns + INCIDENT_NS) {
        pb_set_string(&record->incident, "");
        record->incident_ns = 0;
    }
    w->unsettled |= since_ns != 0 || record->incident_ns != 0;
}

/* The other volumes of a group only follow the one that has evicted a node. */
bool eviction_has_left(const struct review *w, uint64_t node)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        const Swarm__V1__ReplicatedVolume *m =
            replicated_volume_find(w->r->view, w->group.names.v[i]);

        if (m != NULL && m->evicted == node)
            return true;
    }
    return false;
}

/* An idle volume does not notice that the disk hangs, and could not be moved after the others. */
static bool disk_hangs(const struct review *w)
{
    for (size_t i = 0; i < w->group.names.n; i++) {
        const Swarm__V1__ReplicatedVolume *m =
            replicated_volume_find(w->r->view, w->group.names.v[i]);
        const Swarm__V1__ReplicaReport *copy =
            m != NULL ? replicator_copy(w->r, w->record->config->primary, m->id) : NULL;

        if (copy != NULL && copy->disk_hangs)
            return true;
    }
    return false;
}

/* Return: why the standby must not take over, as a text that follows its hostname; or NULL. */
static const char *obstacle(const struct review *w, const struct replica_input *in)
{
    const Swarm__V1__ReplicaConfig c = replica_in_effect(w->record->config);
    const char *local;
    struct sw_err ignored;

    if (!replicated_volume_is_paired(w->record) || in->standby_down || !c.proven || c.doubted ||
        replica_status(&c, in->standby) != REPLICA_STATUS(READY) || in->standby->disk_hangs)
        return "is not known to have a current copy";
    if (eviction_has_left(w, c.standby))
        return "has failed before";
    if (choose_check(w, c.standby, &ignored) < 0) /* the volume would be moved back */
        return "is drained, paused or ruled out by the placement of a service";
    /* A hanging disk counts as a failed one, so swarm.lost-volume decides about the local volume. After the
     * other faults the node can be a standby, and failback.c would return the volume to it at once. */
    if (!disk_hangs(w) && choose_local_data(w, &local) == c.primary)
        return "lacks a local volume of the tasks";
    return NULL;
}

/* Return: why the primary cannot use its copy, or NULL. A damaged file system is so on both nodes. */
static const char *fault_of(struct review *w, const Swarm__V1__ReplicaReport *copy)
{
    const bool fails =
        copy != NULL && (copy->total_bytes == 0 || (copy->fs_error && !copy->in_use)) &&
        copy->error[0] != '\0' && !copy->damaged && replicated_volume_is_paired(w->record);

    if (plan_duration(w, &w->volume->unmounted_ns, fails) >= MOUNT_NS && copy != NULL)
        return copy->error;
    return disk_hangs(w) ? "its disk does not answer" : NULL;
}

void eviction_plan(struct review *w, struct replica_input *in)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    const char *fault = fault_of(w, in->primary);

    forget_what_is_over(w);
    if (in->primary != NULL && in->primary->fs_error && !record->remounting) {
        record->remounting = true;
        note_incident(w,
                      sw_asprintf("its file system had an error on %s, so the tasks were stopped "
                                  "for a check; see the kernel's log there",
                                  record->primary_hostname),
                      true);
    }
    if (fault != NULL && !in->primary_down && obstacle(w, in) == NULL) {
        w->volume->evicted_ns = w->r->now_ns;
        note_incident(w,
                      sw_asprintf("%s could not serve it, so %s was asked to take over: %s",
                                  record->primary_hostname, record->standby_hostname, fault),
                      true);
    }
    if (w->volume->evicted_ns != 0 && w->r->now_ns < w->volume->evicted_ns + TAKEOVER_NS) {
        in->primary_down = true;
        w->unsettled = true;
    }
}

void eviction_plan_move(struct review *w, const struct replica_input *in)
{
    Swarm__V1__ReplicatedVolume *record = w->record;
    const struct view_task *failed = view_task(w->r->view, w->volume->failed_task);
    const char *error = failed != NULL ? failed->t->status->err : "see \"swarm service ps\"";
    const char *why;

    if (w->volume->start_failures < START_FAILURES || record->move_to != 0 || in->primary_down ||
        record->to_local != 0 || w->volume->tasks.n == 0 || running_since_ns(w) != 0)
        return;
    w->unsettled = true;
    why = obstacle(w, in);
    if (why == NULL && w->r->now_ns < w->volume->move_after_ns)
        why = "cannot take over now";
    if (why != NULL) {
        note_incident(
            w,
            sw_asprintf("%s cannot start its tasks, and %s %s: %.300s", record->primary_hostname,
                        record->config->standby != 0 ? record->standby_hostname : "no standby",
                        record->config->standby != 0 ? why : "exists", error),
            w->volume->blocked_incident_ns != record->incident_ns);
        w->volume->blocked_incident_ns = record->incident_ns;
        return;
    }
    record->move_to = record->config->standby;
    record->evicted = record->config->primary;
    note_incident(w,
                  sw_asprintf("%s could not start its tasks, so %s was asked to take over: %.300s",
                              record->primary_hostname, record->standby_hostname, error),
                  true);
}

void eviction_note_transition(struct review *w, const Swarm__V1__ReplicaConfig *before)
{
    const Swarm__V1__ReplicaConfig *c = w->record->config;

    if (c->primary != before->primary) {
        w->volume->start_failures = 0;
        if (w->volume->evicted_ns != 0)
            w->record->evicted = before->primary;
    }
    if (c->state != before->state)
        w->volume->evicted_ns = 0;
}
