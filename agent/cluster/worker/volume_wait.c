/* SPDX-License-Identifier: Apache-2.0
 * volume_wait.c - an index from volume name to the tasks that write to it.
 *
 * A start costs one list test per volume. The tasks of a volume are visited only while one of them
 * is stopping, and an exit wakes only the tasks that wait for it. */
#include "agent/cluster/worker/volume_wait.h"

#include <stdio.h>
#include <string.h>

#include "agent/cluster/worker/unit.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/task_status.h"
#include "proto/data_mount.h"

struct written_volume { /* in worker.volumes while it has mounts */
    char *name;
    struct sw_list mounts;   /* volume_mount.link */
    struct sw_list stopping; /* volume_mount.stopping, in the order in which they began to stop */
};

struct volume_mount {
    struct sw_list link;
    struct sw_list stopping;
    struct written_volume *volume;
    struct volume_user *user;
};

struct volume_user {
    struct unit *unit;
    uint64_t stop_seq;        /* worker.volume_seq when it began to stop; 0: it has not */
    uint64_t start_seq;       /* the same when it became ready to start */
    struct sw_timer deadline; /* runs while others have to wait for this task */
    struct sw_list waiters;   /* volume_user.waiting */
    struct sw_list waiting;
    size_t n_mounts;
    struct volume_mount mounts[];
};

/* ---- the index ------------------------------------------------------------------------------- */

static bool is_writable(const Swarm__V1__Mount *m)
{
    return (m->type == SWARM__V1__MOUNT__TYPE__VOLUME || m->type == SWARM__V1__MOUNT__TYPE__BIND) &&
           m->source[0] != '\0' && !m->read_only;
}

/* Unrelated services often bind the same system path, such as the API socket, so its name includes
 * the service's. Release it with sw_free(). */
static char *name_of(const struct unit *u, const Swarm__V1__Mount *m)
{
    const Swarm__V1__AssignedTask *t = u->task != NULL ? task_assigned(u->task) : u->old_task;

    return m->type == SWARM__V1__MOUNT__TYPE__BIND && data_mount_is_system_path(m->source)
               ? sw_asprintf("%s of service %s", m->source, t->service_name)
               : sw_strdup(m->source);
}

static struct written_volume *volume_get(struct worker *w, const char *name)
{
    struct written_volume *v = sw_strmap_get(&w->volumes, name);

    if (v != NULL)
        return v;
    v = sw_calloc(1, sizeof(*v));
    sw_list_init(&v->mounts);
    sw_list_init(&v->stopping);
    v->name = sw_strdup(name);
    sw_strmap_set(&w->volumes, v->name, v);
    return v;
}

static void add_mount(struct volume_user *user, const char *name)
{
    struct volume_mount *m = &user->mounts[user->n_mounts];

    m->volume = volume_get(user->unit->w, name);
    m->user = user;
    sw_list_init(&m->stopping);
    sw_list_push_back(&m->volume->mounts, &m->link);
    user->n_mounts++;
}

static void release_waiters(struct volume_user *user)
{
    struct sw_list *l;

    sw_timer_stop(&user->deadline);
    for (size_t i = 0; i < user->n_mounts; i++)
        sw_list_del(&user->mounts[i].stopping);
    while ((l = sw_list_pop_front(&user->waiters)) != NULL)
        sw_timer_start(&sw_list_entry(l, struct volume_user, waiting)->unit->step, 0);
}

static void on_deadline(void *arg)
{
    struct volume_user *user = arg;

    log_warn("task has not exited after its stop grace period, releasing its volumes task=%s",
             task_assigned(user->unit->task)->id);
    release_waiters(user);
}

void volume_wait_add(struct unit *u, const Swarm__V1__ContainerConfig *spec)
{
    const Swarm__V1__AssignedTask *t = u->task != NULL ? task_assigned(u->task) : u->old_task;
    const Swarm__V1__ContainerSpec *c = spec->container;
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct volume_user *user;

    volume_wait_remove(u);
    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (is_writable(c->mounts[i]))
            sw_strs_take(&names, name_of(u, c->mounts[i]));
    }
    for (size_t i = 0; i < u->slots.n; i++) {
        if ((u->slots.v[i].applies || u->slots.v[i].is_kept) && !u->slots.v[i].named)
            sw_strs_add(&names, u->slots.v[i].name);
    }
    if (translate_label(t, SW_LABEL_COMPOSE) != NULL) /* the next task may take over its files */
        sw_strs_take(&names, sw_asprintf("container-%s", unit_series(t)));
    if (names.n == 0)
        return;
    user = sw_calloc(1, sizeof(*user) + names.n * sizeof(user->mounts[0]));
    user->unit = u;
    sw_list_init(&user->waiters);
    sw_list_init(&user->waiting);
    sw_timer_init(&user->deadline, u->w->o.loop, on_deadline, user);
    u->volumes = user;
    for (size_t i = 0; i < names.n; i++)
        add_mount(user, names.v[i]);
}

void volume_wait_remove(struct unit *u)
{
    struct volume_user *user = sw_steal(u->volumes);

    if (user == NULL)
        return;
    release_waiters(user);
    sw_list_del(&user->waiting);
    for (size_t i = 0; i < user->n_mounts; i++) {
        struct written_volume *v = user->mounts[i].volume;

        sw_list_del(&user->mounts[i].link);
        if (sw_list_empty(&v->mounts)) {
            (void)sw_strmap_del(&u->w->volumes, v->name);
            sw_free(v->name);
            sw_free(v);
        }
    }
    sw_timer_fini(&user->deadline);
    sw_free(user);
}

/* ---- tasks that stop ------------------------------------------------------------------------- */

void volume_wait_update(struct unit *u)
{
    struct volume_user *user = u->volumes;
    int64_t grace_ms;

    if (user == NULL || !task_is_ending(u->task))
        return;
    if (!unit_has_process(u) && !slot_volumes_are_pending(u)) {
        release_waiters(user);
        return;
    }
    if (user->stop_seq != 0)
        return;
    user->stop_seq = ++u->w->volume_seq;
    for (size_t i = 0; i < user->n_mounts; i++)
        sw_list_push_back(&user->mounts[i].volume->stopping, &user->mounts[i].stopping);
    grace_ms = SW_MAX(task_stop_grace_ns(u->task), 0) / SW_NS_PER_MS;
    if (translate_setting(task_assigned(u->task), SW_LABEL_LISTEN_TIMEOUT) > 0)
        grace_ms *= 2; /* see ctr_await_requests() */
    if (task_assigned(u->task)->n_networks > 0)
        grace_ms += CTR_DRAIN_MAX_MS; /* the grace period begins with the stop signal */
    if (slot_volumes_are_pending(u))
        grace_ms += WORKER_EXAMINATION_MS;
    sw_timer_start(&user->deadline, (uint64_t)grace_ms + VOLUME_WAIT_KILL_MS);
}

/* ---- tasks that start ------------------------------------------------------------------------ */

#define IN_USE_NOW INT64_MAX

/* Return: when a task of @service last exited with the volume; 0: never; IN_USE_NOW: one is running
 * and is not being stopped. */
static int64_t last_use_ns(const struct written_volume *v, uint64_t service)
{
    int64_t last_ns = 0;

    sw_list_each(l, &v->mounts)
    {
        const struct unit *u = sw_list_entry(l, struct volume_mount, link)->user->unit;
        struct ctr_info info;

        if (task_assigned(u->task)->service != service)
            continue;
        info = unit_info(u);
        if (info.stage == CTR_RUNNING && !task_is_ending(u->task))
            return IN_USE_NOW;
        if (info.stage == CTR_DEAD && info.exit->started)
            last_ns = SW_MAX(last_ns, info.finished_ns);
    }
    return last_ns;
}

static bool must_wait_for(const struct volume_user *user, const struct volume_user *other,
                          const struct written_volume *v, int64_t last_ns)
{
    const Swarm__V1__AssignedTask *a = task_assigned(user->unit->task);
    const Swarm__V1__AssignedTask *b = task_assigned(other->unit->task);

    if (other->stop_seq > user->start_seq || last_ns == IN_USE_NOW)
        return false;
    if (v->name[0] == '/' && b->desired == SWARM__V1__TASK_STATE__TASK_SHUTDOWN &&
        strcmp(a->service_name, b->service_name) != 0)
        return false;
    if (a->service == b->service && a->slot == b->slot)
        return true;
    return last_ns <= unit_info(other->unit).started_ns;
}

/* Return: a task that @user has to wait for because of @v, or NULL. */
static struct volume_user *find_blocker(const struct volume_user *user,
                                        const struct written_volume *v)
{
    int64_t last_ns;

    if (sw_list_empty(&v->stopping))
        return NULL;
    last_ns = last_use_ns(v, task_assigned(user->unit->task)->service);
    /* The task that began to stop last tends to exit last, which saves wake-ups. */
    for (struct sw_list *l = v->stopping.prev; l != &v->stopping; l = l->prev) {
        struct volume_user *other = sw_list_entry(l, struct volume_mount, stopping)->user;

        if (must_wait_for(user, other, v, last_ns))
            return other;
    }
    return NULL;
}

void volume_wait_check(struct unit *u)
{
    struct volume_user *user = u->volumes;
    char why[SW_ERR_MSG_MAX];

    if (user == NULL || !task_is_about_to_start(u->task))
        return;
    if (user->start_seq == 0)
        user->start_seq = ++u->w->volume_seq;
    sw_list_del(&user->waiting);
    for (size_t i = 0; i < user->n_mounts; i++) {
        const struct written_volume *v = user->mounts[i].volume;
        struct volume_user *other = find_blocker(user, v);

        if (other == NULL)
            continue;
        sw_list_push_back(&other->waiters, &user->waiting);
        (void)snprintf(why, sizeof(why), "waiting for volume %s: task %s" SW_TASK_WAIT_STOPPING,
                       v->name, task_assigned(other->unit->task)->name);
        task_block_start(u->task, SW_REASON_WRITER_STOPPING, why);
        return;
    }
    task_block_start(u->task, SW_REASON_NONE, NULL);
}
