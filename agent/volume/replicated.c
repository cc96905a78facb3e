/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/replicated.h"

#include <string.h>

#include "agent/volume/plugin/priv.h"
#include "common/base/alloc.h"

#define WAIT_S 240u

/* A container that waits for a volume, or has it. */
struct replica_user {
    struct sw_list link; /* volumes.replica_users */
    char *name, *owner;
    struct volume_request *request; /* NULL once it has the volume */
    struct sw_timer deadline;
};

struct volume_replica *volume_replica_find(const struct volumes *all, const char *name)
{
    if (all == NULL)
        return NULL;
    sw_list_each(l, &all->replicas)
    {
        struct volume_replica *v = sw_list_entry(l, struct volume_replica, link);

        if (strcmp(v->name, name) == 0)
            return v;
    }
    return NULL;
}

struct volume_replica *volume_replica_in_effect(const struct volumes *all, const char *name)
{
    struct volume_replica *v = volume_replica_find(all, name);

    return v != NULL && (local_volume_find(all, name) == NULL || (v->primary && !v->converting))
               ? v
               : NULL;
}

void volume_replicas_each(const struct volumes *all,
                          void (*visit)(void *arg, const struct volume_replica *v), void *arg)
{
    sw_list_each(l, &all->replicas)
    {
        visit(arg, sw_list_entry(l, struct volume_replica, link));
    }
}

int volume_replica_check_usable(const struct volume_replica *v, struct sw_err *err)
{
    if (!v->primary)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "this node has the standby copy of volume %s; use its primary, node %s",
                          v->name, v->peer);
    if (!v->is_usable(v))
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "the replicated volume %s is frozen, busy or not mounted; see \"swarm "
                          "volume ls --all-nodes\"",
                          v->name);
    return 0;
}

int volume_check_not_replicated(const struct volumes *all, const char *name, struct sw_err *err)
{
    if (volume_replica_find(all, name) == NULL)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT,
                      "%s is a replicated volume, which only services and jobs can mount", name);
}

int volume_check_not_converting(const struct volumes *all, const char *name, struct sw_err *err)
{
    const struct volume_replica *v = volume_replica_find(all, name);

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
    user_free(arg, SW_E_DEADLINE, "was not mounted in time; see \"swarm volume ls --all-nodes\"");
}

static void grant_if_usable(struct replica_user *u, const struct volume_replica *v)
{
    if (u->request == NULL || v == NULL || strcmp(u->name, v->name) != 0 || !v->is_usable(v))
        return;
    sw_timer_stop(&u->deadline);
    volume_request_end_part(sw_steal(u->request), NULL);
}

void volume_replica_publish(struct volumes *all, struct volume_replica *v)
{
    if (sw_list_empty(&v->link))
        sw_list_push_back(&all->replicas, &v->link);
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

void volume_replica_acquire(struct volumes *all, const char *name, const char *owner,
                            struct volume_request *r)
{
    struct replica_user *u = sw_calloc(1, sizeof(*u));

    u->name = sw_strdup(name);
    u->owner = sw_strdup(owner);
    u->request = volume_request_add_part(r);
    sw_list_push_back(&all->replica_users, &u->link);
    sw_timer_init(&u->deadline, all->o.loop, on_deadline, u);
    sw_timer_start(&u->deadline, (uint64_t)WAIT_S * 1000);
    grant_if_usable(u, volume_replica_find(all, name));
}

void volume_replicas_release(struct volumes *all, const char *owner)
{
    sw_list_each_safe(l, &all->replica_users)
    {
        struct replica_user *u = sw_list_entry(l, struct replica_user, link);

        if (owner == NULL || strcmp(u->owner, owner) == 0)
            user_free(u, SW_E_CANCELED, "is no longer needed");
    }
}
