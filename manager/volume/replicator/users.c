/* SPDX-License-Identifier: Apache-2.0
 * users.c - the tasks and services of each volume. Entries are added as objects change, and dropped
 * when they are next read. */
#include <string.h>

#include "common/base/alloc.h"
#include "manager/view/status.h"
#include "manager/volume/replicated/tasks.h"
#include "manager/volume/replicator/loop.h"

void key_set_add(uint64_t **v, size_t *n, uint64_t key)
{
    for (size_t i = 0; i < *n; i++) {
        if ((*v)[i] == key)
            return;
    }
    *v = sw_realloc(*v, (*n + 1) * sizeof(key));
    (*v)[(*n)++] = key;
}

/* A service without tasks counts as a user of its first slot's volumes. */
static void volumes_of_service(const struct view_service *s, struct sw_strs *out)
{
    const Swarm__V1__ServiceSpec *spec = s != NULL ? s->s->spec : NULL;
    size_t n =
        spec != NULL && replicated_mounts_any(spec->task) ? spec->task->container->n_mounts : 0;

    for (size_t i = 0; i < n; i++) {
        const Swarm__V1__Mount *m = spec->task->container->mounts[i];
        char *name =
            m->replicated ? replicated_mount_name(m, spec->annotations, s->o->id, 1) : NULL;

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

/* Adds the users of @volume to @g, and their other volumes to @found. */
static void add_users(struct replicator *r, struct tracked_volume *volume, struct volume_group *g,
                      struct sw_strs *found)
{
    users_refresh(r, volume);
    for (size_t i = 0; i < volume->services.n; i++) {
        key_set_add(&g->services.v, &g->services.n, volume->services.v[i]);
        volumes_of_service(view_service(r->view, volume->services.v[i]), found);
    }
    for (size_t i = 0; i < volume->tasks.n; i++) {
        const struct view_task *t = view_task(r->view, volume->tasks.v[i]);

        g->has_placed_task |= t->node != NULL;
        if (t->service == NULL || !status_wanted(t->t))
            continue;
        g->has_pending_task |= t->t->node == 0;
        g->has_running_job |= t->node != NULL && t->service->s->job_status != NULL;
        key_set_add(&g->services.v, &g->services.n, t->t->service);
        replicated_task_volumes(t, found);
    }
}

void users_group(struct replicator *r, const char *name, struct volume_group *out)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs found = { 0 };

    sw_strs_add(&found, name);
    for (size_t i = 0; i < found.n; i++) {
        struct tracked_volume *volume = sw_strmap_get(&r->volumes, found.v[i]);

        if (sw_strs_has(&out->names, found.v[i]))
            continue;
        sw_strs_insert(&out->names, found.v[i]);
        if (volume != NULL)
            add_users(r, volume, out, &found);
    }
}

void volume_group_fini(struct volume_group *g)
{
    sw_strs_fini(&g->names);
    sw_free(g->services.v);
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
