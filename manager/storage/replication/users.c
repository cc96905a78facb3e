/* SPDX-License-Identifier: Apache-2.0
 * users.c - the tasks and services of each volume. Entries are added as objects change, and dropped
 * when they are next read. */

#include "common/base/alloc.h"
#include "manager/storage/replication/loop.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/project.h"
#include "manager/volume/replicated/tasks.h"

char *users_first_volume(const struct view_service *s, const Swarm__V1__Mount *m)
{
    const Swarm__V1__ServiceSpec *spec = s->s->spec;

    return m->replicated
               ? replicated_mount_name(m, spec->annotations, s->o->id, mode_is_job(spec) ? 0 : 1)
               : NULL;
}

/* A service without tasks counts as a user of its first slot's volumes. */
static void volumes_of_service(const struct view_service *s, struct sw_strs *out)
{
    const Swarm__V1__ServiceSpec *spec = s != NULL ? s->s->spec : NULL;
    size_t n =
        spec != NULL && replicated_mounts_any(spec->task) ? spec->task->container->n_mounts : 0;

    for (size_t i = 0; i < n; i++) {
        char *name = users_first_volume(s, spec->task->container->mounts[i]);

        if (name != NULL)
            sw_strs_take(out, name);
    }
}

void users_add_task(struct replicator *r, const struct view_task *t)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    replicated_task_volumes(t, &names);
    for (size_t i = 0; i < names.n; i++) {
        struct tracked_volume *volume = replicator_track(r, names.v[i]);

        key_set_add(&volume->tasks.v, &volume->tasks.n, t->o->key);
        volume->tasks_changed = true;
    }
}

void users_add_service(struct replicator *r, const struct view_service *s)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

    volumes_of_service(s, &names);
    for (size_t i = 0; i < names.n; i++) {
        struct key_set *services = &replicator_track(r, names.v[i])->services;

        key_set_add(&services->v, &services->n, s->o->key);
    }
}

static bool is_user(const struct view_task *t)
{
    return t != NULL && !status_ended(t->t) &&
           ((status_wanted(t->t) && t->service != NULL) ||
            (t->node != NULL && !view_task_is_away(t)));
}

void users_refresh(struct replicator *r, struct tracked_volume *volume)
{
    for (size_t i = volume->tasks.n; i-- > 0;) {
        if (!is_user(view_task(r->view, volume->tasks.v[i])))
            volume->tasks.v[i] = volume->tasks.v[--volume->tasks.n];
    }
    for (size_t i = volume->services.n; i-- > 0;) {
        SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };

        volumes_of_service(view_service(r->view, volume->services.v[i]), &names);
        if (!sw_strs_has(&names, volume->name))
            volume->services.v[i] = volume->services.v[--volume->services.n];
    }
}

bool users_has_service(struct replicator *r, const char *name)
{
    struct tracked_volume *volume = sw_strmap_get(&r->volumes, name);

    if (volume == NULL)
        return false;
    users_refresh(r, volume);
    for (size_t i = 0; i < volume->services.n; i++) {
        if (!mode_is_job(view_service(r->view, volume->services.v[i])->s->spec))
            return true;
    }
    for (size_t i = 0; i < volume->tasks.n; i++) {
        const struct view_task *t = view_task(r->view, volume->tasks.v[i]);

        if (t->service != NULL && !mode_is_job(t->service->s->spec))
            return true;
    }
    return false;
}

struct group_search {
    struct volume_group *g;
    struct sw_strs found;
    bool follows_jobs; /* the other volumes of jobs belong to the group */
    bool has_pending_job;
};

static bool is_on_node_of(const struct view_service *other, const struct view_service *s)
{
    return other != NULL && !mode_is_job(other->s->spec) &&
           volume_services_share_node(other->s->spec, s->s->spec);
}

/* Adds the volumes of the services that must run on the node of @s. */
static void add_neighbors(const struct replicator *r, struct group_search *q,
                          const struct view_service *s)
{
    const struct tracked_volume *volume;

    if (!volume_services_share_node(s->s->spec, s->s->spec)) /* it is in no group */
        return;
    for (size_t it = 0; (volume = sw_map_next(&r->volumes, &it)) != NULL;) {
        for (size_t i = 0; i < volume->services.n; i++) {
            const struct view_service *other = view_service(r->view, volume->services.v[i]);

            if (is_on_node_of(other, s))
                volumes_of_service(other, &q->found);
        }
        for (size_t i = 0; i < volume->tasks.n; i++) {
            const struct view_task *t = view_task(r->view, volume->tasks.v[i]);

            if (is_user(t) && status_wanted(t->t) && is_on_node_of(t->service, s))
                replicated_task_volumes(t, &q->found);
        }
    }
}

/* Return: true if the other volumes of @s belong to the group. */
static bool add_service(const struct replicator *r, struct group_search *q,
                        const struct view_service *s)
{
    struct key_set *set = mode_is_job(s->s->spec) ? &q->g->jobs : &q->g->services;
    const bool follows = !mode_is_job(s->s->spec) || q->follows_jobs;
    const size_t n_before = set->n;

    key_set_add(&set->v, &set->n, s->o->key);
    if (follows && set->n > n_before)
        add_neighbors(r, q, s);
    return follows;
}

static void add_users(struct replicator *r, struct tracked_volume *volume, struct group_search *q)
{
    users_refresh(r, volume);
    for (size_t i = 0; i < volume->services.n; i++) {
        const struct view_service *s = view_service(r->view, volume->services.v[i]);

        if (add_service(r, q, s))
            volumes_of_service(s, &q->found);
    }
    for (size_t i = 0; i < volume->tasks.n; i++) {
        const struct view_task *t = view_task(r->view, volume->tasks.v[i]);

        q->g->has_placed_task |= t->node != NULL;
        /* A one-off command has no service, and like a job it must not be stopped halfway. */
        q->g->has_running_job |= t->node != NULL && one_off_of(t->t) != NULL;
        if (t->service == NULL || !status_wanted(t->t))
            continue;
        q->g->has_pending_task |= t->t->node == 0 && !mode_is_job(t->service->s->spec);
        q->has_pending_job |= t->t->node == 0 && mode_is_job(t->service->s->spec);
        q->g->has_running_job |= t->node != NULL && mode_is_job(t->service->s->spec);
        if (add_service(r, q, t->service))
            replicated_task_volumes(t, &q->found);
    }
}

void users_group(struct replicator *r, const char *name, struct volume_group *out)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(r->view, name);
    /* No task is stopped if a new volume is created beside the other volumes of a job. */
    struct group_search q = { .g = out,
                              .follows_jobs = record == NULL || record->config->primary == 0 ||
                                              !users_has_service(r, name) };

    sw_strs_add(&q.found, name);
    for (size_t i = 0; i < q.found.n; i++) {
        struct tracked_volume *volume = sw_strmap_get(&r->volumes, q.found.v[i]);

        if (sw_strs_has(&out->names, q.found.v[i]))
            continue;
        sw_strs_insert(&out->names, q.found.v[i]);
        if (volume != NULL)
            add_users(r, volume, &q);
    }
    sw_strs_fini(&q.found);
    if (out->services.n > 0)
        return;
    out->has_pending_task = q.has_pending_job;
    for (size_t i = 0; i < out->jobs.n; i++)
        key_set_add(&out->services.v, &out->services.n, out->jobs.v[i]);
}

void volume_group_fini(struct volume_group *g)
{
    sw_strs_fini(&g->names);
    sw_free(g->services.v);
    sw_free(g->jobs.v);
}

void replicator_services(struct replicator *r, const char *name, struct sw_strs *out)
{
    struct tracked_volume *volume = sw_strmap_get(&r->volumes, name);

    if (volume == NULL)
        return;
    users_refresh(r, volume);
    for (size_t i = 0; i < volume->services.n; i++)
        sw_strs_insert(out,
                       view_service(r->view, volume->services.v[i])->s->spec->annotations->name);
    for (size_t i = 0; i < volume->tasks.n; i++) {
        const Swarm__V1__Annotations *a = view_task_service(view_task(r->view, volume->tasks.v[i]));

        if (a != NULL)
            sw_strs_insert(out, a->name);
    }
}
