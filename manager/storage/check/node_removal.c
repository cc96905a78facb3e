/* SPDX-License-Identifier: Apache-2.0
 * node_removal.c - the current, diverged and only copies on a node that is removed. */
#include "common/base/alloc.h"
#include "manager/storage/check/parts.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"

struct removal {
    const struct view *view;
    const struct view_node *node;
    struct sw_map elsewhere; /* names of the volumes that other nodes have */
    struct sw_map named;
    struct data_answer *answer;
};

static void removal_fini(struct removal *r)
{
    sw_map_fini(&r->elsewhere);
    sw_map_fini(&r->named);
}

static void name_copy(struct removal *r, const char *volume, const char *kind, const char *result)
{
    sw_strmap_set(&r->named, volume, r);
    if (volume_is_unwritten_on(r->view, r->node, volume))
        return;
    check_warn(r->answer,
               sw_asprintf("node %s has %s copy of %s %s%s", view_node_name(r->node),
                           sw_strmap_get(&r->elsewhere, volume) == NULL ? "the only" : kind,
                           folder_noun(volume), volume, result));
}

static bool name_current(void *arg, const struct volume_visit *at)
{
    SW_CLEANUP(sw_free_ptr) char *result = NULL;
    const Swarm__V1__ServiceSpec *spec = at->service != NULL ? at->service->s->spec : NULL;
    struct removal *r = arg;

    if (spec == NULL)
        return false;
    result = sw_asprintf(
        volume_policy_wait_ns(r->view, spec, at->record, at->copy) == SW_LOST_VOLUME_WAIT
            ? ": service %s waits until that data is imported or the machine joins again"
            : ": service %s continues without that data when its wait ends (" SW_LABEL_LOST_VOLUME
              ")",
        spec->annotations->name);
    name_copy(r, at->record->name, "the current", result);
    return false;
}

static void name_other(struct removal *r, const char *volume)
{
    const Swarm__V1__VolumeCopy *copy =
        volume_copy_on(volume_record(r->view, volume), r->node->o->key);

    if (copy != NULL && (copy->n_departed > 0 || volume_copy_holds(copy)))
        name_copy(r, volume, "a diverged", "");
    else if ((copy != NULL && copy->n_users > 0) || sw_strmap_get(&r->elsewhere, volume) == NULL)
        name_copy(r, volume, "the current", "");
}

static void name_replicated(const struct data_change *c, struct data_answer *a)
{
    replicated_volume_each(r, c->view)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(c->view, r);

        if (record->config->primary == c->node->o->key && record->degraded[0] != '\0')
            check_warn(a, sw_asprintf("node %s may have the only current copy of volume %s",
                                      record->primary_hostname, r->name));
    }
}

void check_node_removal(const struct data_change *c, struct data_answer *a)
{
    const struct view *v = c->view;
    const struct view_node *node = c->node;
    SW_CLEANUP(removal_fini) struct removal r = { .view = v, .node = node, .answer = a };
    const Swarm__V1__NodeDescription *own = node->n->description;

    name_replicated(c, a);
    if (own == NULL)
        return;
    view_each_node(n, v)
    {
        const Swarm__V1__NodeDescription *d = n->n->description;

        for (size_t i = 0; d != NULL && d != own && i < d->n_volumes; i++)
            sw_strmap_set(&r.elsewhere, d->volumes[i]->name, &r);
    }
    (void)volume_visit_users(v, node->o->key, name_current, &r);
    for (size_t i = 0; i < own->n_volumes; i++) {
        if (!own->volumes[i]->mounted && sw_strmap_get(&r.named, own->volumes[i]->name) == NULL)
            name_other(&r, own->volumes[i]->name);
    }
    if (!local_volume_list_is_complete(node))
        check_warn(a, sw_asprintf("node %s has not listed all of its volumes, so it may have "
                                  "the only copy of others",
                                  view_node_name(node)));
}
