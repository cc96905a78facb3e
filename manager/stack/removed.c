/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/removed.h"

#include <ctype.h>

#include "common/base/strs.h"
#include "common/rules/label.h"
#include "manager/storage/claims/claims.h"
#include "manager/view/each.h"
#include "manager/view/label/list.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

/* The names of those that have data in the cluster. The keys are borrowed from the view. */
struct owners {
    struct sw_map services; /* in lower case */
    struct sw_map stacks;
};

static void owners_fini(struct owners *o)
{
    sw_map_fini(&o->services);
    sw_map_fini(&o->stacks);
}

static void owners_read(struct owners *o, const struct view *v)
{
    view_each(object, v, VIEW_VOLUME)
    {
        const Swarm__V1__Volume *record = object->msg;

        for (size_t i = 0; i < record->n_copies; i++) {
            for (size_t k = 0; k < record->copies[i]->n_users; k++)
                sw_strmap_set(&o->services, record->copies[i]->users[k]->service, o);
        }
    }
    replicated_volume_each(r, v)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, r);
        const char *stack = label_list_find(record->labels, record->n_labels, SW_LABEL_STACK);

        if (stack != nullptr && record->config->state != REPLICA_STATE(REMOVING))
            sw_strmap_set(&o->stacks, stack, o);
    }
}

/* True if the stack @name has data of another one, which none of its tasks may have used. */
static bool has_claimed_data(const struct view *v, const char *name)
{
    const Swarm__V1__StackClaims *all = claims_stored(v, name);

    for (size_t i = 0; i < all->n_claims; i++) {
        if (all->claims[i]->state != CLAIM_STATE(LEFT) &&
            claim_data(v, all->claims[i], 0).node != 0)
            return true;
    }
    return false;
}

/* @removed may be NULL. */
static bool has_data(const struct view *v, const struct owners *o, const char *name,
                     const Swarm__V1__RemovedStack *removed)
{
    for (size_t i = 0; removed != nullptr && i < removed->n_services; i++) {
        if (sw_strmap_get(&o->services, removed->services[i]) != nullptr)
            return true;
    }
    return removed != nullptr &&
           (sw_strmap_get(&o->stacks, name) != nullptr || has_claimed_data(v, name));
}

static const Swarm__V1__RemovedStack *payload_of(const struct view *v, const Swarm__V1__Resource *r)
{
    return resource_payload(v, r, &swarm__v1__removed_stack__descriptor);
}

static void add_services(const struct view *v, const Swarm__V1__StackManifest *m,
                         struct sw_strs *out)
{
    for (size_t i = 0; i < m->n_services + m->n_kept; i++) {
        const Swarm__V1__StackService *item = stack_service_at(v, m, i);
        SW_CLEANUP(sw_free_ptr) char *name = nullptr;

        if (item == nullptr)
            continue;
        name = sw_strdup(item->spec->annotations->name);
        for (char *c = name; *c != '\0'; c++)
            *c = (char)tolower((unsigned char)*c);
        sw_strs_insert(out, name);
    }
}

void stack_removed_store(const struct view *v, const char *name, const Swarm__V1__Stack *s,
                         struct txn *x)
{
    Swarm__V1__RemovedStack removed;
    SW_CLEANUP(sw_strs_fini) struct sw_strs services = { 0 };
    SW_CLEANUP(owners_fini) struct owners owners = { 0 };

    if (s->inputs[0] == '\0')
        return;
    swarm__v1__removed_stack__init(&removed);
    for (size_t i = 0; i < s->n_revisions; i++) {
        add_services(v, stack_manifest(v, s, s->revisions[i]->number), &services);
        if (s->revisions[i]->result == STACK_RESULT(WORKED))
            removed.commit = s->revisions[i]->commit;
    }
    removed.inputs = s->inputs;
    removed.services = services.v;
    removed.n_services = services.n;
    owners_read(&owners, v);
    if (has_data(v, &owners, name, &removed))
        resource_put(x, v, RESOURCE_STACK_REMOVED, name, &removed);
}

const Swarm__V1__RemovedStack *stack_removed_find(const struct view *v, const char *name)
{
    const Swarm__V1__RemovedStack *removed =
        payload_of(v, resource_find(v, RESOURCE_STACK_REMOVED, name));
    SW_CLEANUP(owners_fini) struct owners owners = { 0 };

    if (removed == nullptr)
        return nullptr;
    owners_read(&owners, v);
    return has_data(v, &owners, name, removed) ? removed : nullptr;
}

void stack_removed_resume(const struct view *v, const char *name, Swarm__V1__Stack *s,
                          struct txn *x)
{
    const Swarm__V1__Resource *r = resource_find(v, RESOURCE_STACK_REMOVED, name);
    const Swarm__V1__RemovedStack *removed = stack_removed_find(v, name);

    if (removed != nullptr)
        pb_set_string(&s->inputs, removed->inputs);
    if (r != nullptr)
        resource_delete(x, r);
}

void stack_removed_collect(const struct view *v, size_t batch, struct txn *x)
{
    SW_CLEANUP(owners_fini) struct owners owners = { 0 };

    if (resource_after(v, RESOURCE_STACK_REMOVED, 0) == nullptr)
        return;
    owners_read(&owners, v);
    resource_each(r, v, RESOURCE_STACK_REMOVED)
    {
        if (txn_len(x) < batch && !has_data(v, &owners, r->name, payload_of(v, r)))
            resource_delete(x, r);
    }
}
