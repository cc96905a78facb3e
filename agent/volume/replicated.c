/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/replicated.h"

#include <string.h>

#include "agent/volume/request.h"
#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/io/timer.h"

#define WAIT_S 240u

/* A container that waits for a volume, or has it. */
struct replica_user {
    struct sw_list link; /* volumes.replica_users */
    char *name, *owner;
    bool found_incomplete;
    struct volume_request *request; /* NULL once it has the volume */
    struct sw_timer deadline;
};

static struct volume_replica *replica_of(const struct volume *v)
{
    return v != NULL ? sw_container_of(v, struct volume_replica, base) : NULL;
}

static struct volume_replica *find(const struct volumes *all, const char *name)
{
    return replica_of(volume_get(all, &volume_driver_replicated, name));
}

static bool is_incomplete(const struct volume_replica *v)
{
    return v->marker != NULL && v->marker->incomplete;
}

bool volume_replica_supersedes_local(const struct volume *v)
{
    return replica_of(v)->primary && !replica_of(v)->converting;
}

int volume_replica_check_usable(const struct volume_replica *v, struct sw_err *err)
{
    if (!v->primary)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "this node has the standby copy of volume %s; use its primary, node %s",
                          v->base.name, v->peer);
    if (!v->is_usable(v))
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "the replicated volume %s is frozen, busy or not mounted; see \"swarm "
                          "volume ls --all-nodes\"",
                          v->base.name);
    return 0;
}

int volume_check_not_replicated(const struct volumes *all, const char *name, struct sw_err *err)
{
    if (find(all, name) == NULL)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT,
                      "%s is a replicated volume, which only services and jobs can mount", name);
}

int volume_check_not_converting(const struct volumes *all, const char *name, struct sw_err *err)
{
    const struct volume_replica *v = find(all, name);

    if (v == NULL || !v->converting)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT,
                      "volume %s is being converted to or from a replicated volume", name);
}

/* ---- users ---- */

static void user_free(struct replica_user *u, int code, const char *reason)
{
    struct sw_err err;

    if (u->request != NULL) {
        (void)sw_err_set(&err, code, "the replicated volume %s %s", u->name, reason);
        volume_request_end_part(u->request, &err);
    }
    sw_list_del(&u->link);
    sw_timer_fini(&u->deadline);
    sw_free(u->name);
    sw_free(u->owner);
    sw_free(u);
}

static void on_deadline(void *arg)
{
    struct replica_user *u = arg;

    user_free(u, SW_E_DEADLINE,
              u->found_incomplete ? VOLUME_INCOMPLETE
                                  : "was not mounted in time; see \"swarm volume ls --all-nodes\"");
}

static void grant_if_usable(struct replica_user *u, const struct volume_replica *v)
{
    if (u->request == NULL || v == NULL || strcmp(u->name, v->base.name) != 0 || !v->is_usable(v))
        return;
    u->found_incomplete = is_incomplete(v);
    if (u->found_incomplete)
        return;
    sw_timer_stop(&u->deadline);
    volume_request_end_part(sw_steal(u->request), NULL);
}

void volume_replica_unpublish(struct volumes *all, struct volume_replica *v)
{
    if (v->base.driver != NULL)
        volume_table_remove(all, &v->base);
}

void volume_replica_publish(struct volumes *all, struct volume_replica *v, const char *name)
{
    if (v->base.driver == NULL || strcmp(v->base.name, name) != 0) {
        volume_replica_unpublish(all, v);
        volume_table_add(all, &v->base, &volume_driver_replicated, name);
    }
    sw_list_each(l, &all->replica_users)
    {
        grant_if_usable(sw_list_entry(l, struct replica_user, link), v);
    }
}

bool volume_replica_is_acquired(const struct volumes *all, const char *name)
{
    sw_list_each(l, &all->replica_users)
    {
        const struct replica_user *u = sw_list_entry(l, struct replica_user, link);

        if (u->request == NULL && strcmp(u->name, name) == 0)
            return true;
    }
    return false;
}

/* With NULL, this releases the volumes of all owners. */
static void release(struct volumes *all, const char *owner)
{
    sw_list_each_safe(l, &all->replica_users)
    {
        struct replica_user *u = sw_list_entry(l, struct replica_user, link);

        if (owner == NULL || strcmp(u->owner, owner) == 0)
            user_free(u, SW_E_CANCELED, "is no longer needed");
    }
}

void volume_replicas_fini(struct volumes *all)
{
    release(all, NULL);
    for (size_t i = volume_table_count(all, &volume_driver_replicated); i-- > 0;)
        volume_table_remove(all, volume_table_at(all, &volume_driver_replicated, i));
}

/* ---- the driver ---- */

static struct volume_info describe(const struct volume *base)
{
    const struct volume_replica *v = replica_of(base);

    return (struct volume_info){ .driver = base->driver->name,
                                 .labels = v->labels,
                                 .n_labels = v->n_labels,
                                 .marker = v->marker,
                                 .mount_id = v->mount_id,
                                 .standby = !v->primary,
                                 .unmount_due = v->unmount_due || !v->primary,
                                 .may_freeze = true };
}

static json_t *inspect(const struct volume *base)
{
    const struct volume_replica *v = replica_of(base);
    const unsigned long long size_mib = v->size_bytes >> 20;
    const struct volume_json_fields f = {
        .mountpoint = v->primary ? v->path : "",
        .options = json_pack("{s:o}", "size", json_sprintf("%lluM", size_mib)),
        .status =
            json_pack("{s:s,s:s}", "Role", v->primary ? "primary" : "standby", "Peer", v->peer),
        .global = true,
    };

    return volume_json(base, &f);
}

static int remove_volume(struct volumes *all, const char *name, bool force, volume_done *done,
                         void *arg, struct sw_err *err)
{
    (void)all, (void)force, (void)done, (void)arg;
    return sw_err_set(err, SW_E_CONFLICT,
                      "remove %s: it is a replicated volume; run the command on a manager", name);
}

/* The primary keeps the volume mounted, so a container only waits until it is usable. */
static void mount(struct volumes *all, const Swarm__V1__Mount *m, const char *owner, bool create,
                  struct volume_request *r)
{
    struct replica_user *u = sw_calloc(1, sizeof(*u));

    (void)create;
    u->name = sw_strdup(m->source);
    u->owner = sw_strdup(owner);
    u->request = volume_request_add_part(r);
    sw_list_push_back(&all->replica_users, &u->link);
    sw_timer_init(&u->deadline, all->o.loop, on_deadline, u);
    sw_timer_start(&u->deadline, (uint64_t)WAIT_S * 1000);
    grant_if_usable(u, find(all, u->name));
}

static void unmount(struct volumes *all, const Swarm__V1__Mount *m, const char *owner,
                    struct volume_request *r)
{
    (void)m, (void)r;
    release(all, owner);
}

static const char *mounted_path(const struct volume *v, const char *owner)
{
    (void)owner;
    return replica_of(v)->path;
}

static int files(const struct volume *v, const char **path, struct sw_err *err)
{
    if (volume_replica_check_usable(replica_of(v), err) < 0)
        return err->code;
    if (is_incomplete(replica_of(v)))
        return sw_err_set(err, SW_E_CONFLICT, "volume %s " VOLUME_INCOMPLETE, v->name);
    *path = replica_of(v)->path;
    return 0;
}

static int replace_files(const struct volume *v, const struct volume_replacement *r,
                         struct sw_err *err)
{
    return replica_of(v)->replace_files(replica_of(v), r, err);
}

static bool is_busy(const struct volume *v)
{
    return !replica_of(v)->is_usable(replica_of(v));
}

const struct volume_driver volume_driver_replicated = {
    .name = "replicated",
    .cluster_wide = true,
    .describe = describe,
    .inspect = inspect,
    .remove = remove_volume,
    .mount = mount,
    .unmount = unmount,
    .mounted_path = mounted_path,
    .files = files,
    .replace_files = replace_files,
    .is_busy = is_busy,
};
