/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/exclusive/occupants.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/view/exclusive.h"
#include "manager/view/job/one_off.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"

struct occupied_slot {
    char *name;
    struct sw_list occupants; /* never empty */
};

/* The mode of a removed service is not known, but global tasks have no slot number. */
static bool is_global(const struct view_task *t)
{
    if (one_off_of(t->t) != NULL)
        return one_off_of(t->t)->is_global;
    return t->t->slot == 0 && (t->service == NULL || !mode_is_replicated_job(t->service->s->spec));
}

char *occupants_slot_name(const struct view_task *t)
{
    const Swarm__V1__Annotations *service = view_task_service(t);
    char *name;

    if (t->t->lease != NULL)
        return sw_strdup(t->t->lease->slot);
    name = sw_asprintf("%s%c%" PRIu64, service != NULL ? service->name : "",
                       is_global(t) ? '@' : '.', is_global(t) ? t->t->node : t->t->slot);
    for (char *c = name; *c != '\0'; c++)
        *c = (char)tolower((unsigned char)*c);
    return name;
}

/* A task from before its service became exclusive needs no lease. The same holds for one of a removed
 * service, whose name an exclusive service may take. */
static bool may_run_without_lease(const struct view_task *t)
{
    if (t->t->origin == NULL && (t->service == NULL || !exclusive_service(t->service->s)))
        return false;
    return !status_ended(t->t) && !exclusive_task(t) &&
           (status_wanted(t->t) || status_state(t->t) >= SWARM__V1__TASK_STATE__TASK_ASSIGNED);
}

/* The previous leader may have stored the node's new address, but not yet the mark in the lease. */
static bool has_moved(const struct view_task *t)
{
    const Swarm__V1__TaskLease *lease = t->t->lease;

    return lease->node_moved ||
           (lease->address[0] != '\0' &&
            (t->node == NULL || strcmp(lease->address, node_peer_addr(t->node->n)) != 0));
}

static struct occupant *add(struct occupants *all, const struct view_task *t)
{
    SW_CLEANUP(sw_free_ptr) char *name = occupants_slot_name(t);
    struct occupant *o = sw_calloc(1, sizeof(*o));

    o->task = t->o->key;
    o->has_lease = t->t->lease != NULL;
    o->node_moved = o->has_lease && has_moved(t);
    o->slot = sw_strmap_get(&all->by_slot, name);
    if (o->slot == NULL) {
        o->slot = sw_calloc(1, sizeof(*o->slot));
        o->slot->name = sw_steal(name);
        sw_list_init(&o->slot->occupants);
        sw_strmap_set(&all->by_slot, o->slot->name, o->slot);
    }
    sw_list_push_back(&o->slot->occupants, &o->of_slot);
    sw_list_push_back(&all->all, &o->link);
    sw_map_set(&all->by_task, o->task, o);
    return o;
}

static void drop(struct occupants *all, struct occupant *o)
{
    sw_list_del(&o->link);
    sw_list_del(&o->of_slot);
    (void)sw_map_del(&all->by_task, o->task);
    if (sw_list_empty(&o->slot->occupants)) {
        (void)sw_strmap_del(&all->by_slot, o->slot->name);
        sw_free(o->slot->name);
        sw_free(o->slot);
    }
    sw_free(o);
}

void occupants_fini(struct occupants *all)
{
    sw_list_each_safe(l, &all->all) drop(all, sw_list_entry(l, struct occupant, link));
    sw_map_fini(&all->by_task);
    sw_map_fini(&all->by_slot);
}

struct occupant *occupants_update(struct occupants *all, uint64_t key, const struct view_task *t)
{
    struct occupant *o = sw_map_get(&all->by_task, key);
    bool occupies = t != NULL && (t->t->lease != NULL || may_run_without_lease(t));

    if (o != NULL && occupies && o->has_lease == (t->t->lease != NULL))
        return o;
    if (o != NULL)
        drop(all, o);
    return occupies ? add(all, t) : NULL;
}

const struct occupant *occupants_other(const struct occupants *all, const struct view_task *t)
{
    SW_CLEANUP(sw_free_ptr) char *name = occupants_slot_name(t);
    const struct occupied_slot *slot = sw_strmap_get(&all->by_slot, name);

    if (slot == NULL)
        return NULL;
    sw_list_each(l, &slot->occupants)
    {
        const struct occupant *o = sw_list_entry(l, struct occupant, of_slot);

        if (o->task != t->o->key)
            return o;
    }
    return NULL;
}
