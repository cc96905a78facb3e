/* SPDX-License-Identifier: Apache-2.0
 * import.c - choose the node for a volume that a deploy fills first, and refuse a volume that has data.
 *
 * The tasks follow the imported data, so the node must suit all services that run together with it. */
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/placement.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/service/scheduler/proposal.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/check/parts.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/project.h"
#include "manager/volume/replicated/record.h"

/* ---- the node -------------------------------------------------------------------------------- */

static bool allows(const Swarm__V1__ServiceSpec *spec, const struct view_node *node)
{
    return volume_drain_allows(spec->task, node->n) &&
           constraint_match_platform(spec->task->placement, node->n);
}

static bool can_run(const struct check_group *g, const struct view_node *node)
{
    bool can = node_is_ready(node->n) && node_is_active(node->n);

    for (size_t i = 0; can && i < g->n; i++)
        can = (i > 0 && g->specs[i] == g->specs[i - 1]) || allows(g->specs[i], node);
    return can;
}

/* Return: a volume that keeps @g on @node, or NULL. */
static const char *data_on(const struct view *v, const struct check_group *g,
                           const struct view_node *node)
{
    if (g->tied != NULL)
        return g->home == node->o->key ? g->tied : NULL;
    for (size_t i = 0; i < g->volumes.n; i++) {
        const Swarm__V1__ReplicatedVolume *r = replicated_volume_find(v, g->volumes.v[i]);

        if (r != NULL && !r->from_local
                ? r->config->primary == node->o->key
                : source_is_unused_import(v, node, local_volume_on(node, g->volumes.v[i])))
            return g->volumes.v[i];
    }
    return NULL;
}

static bool in_same_node_group(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b)
{
    const char *x = view_label(a->annotations, SW_LABEL_NODE_GROUP);
    const char *y = view_label(b->annotations, SW_LABEL_NODE_GROUP);

    return x != NULL && y != NULL && *x != '\0' && strcmp(x, y) == 0;
}

/* The highest rank wins. The criteria are in the order of their importance.
 * @tasks: those of @g; NULL while the scheduler of a new leader is being loaded. */
static uint64_t rank_of(const struct check_cluster *k, const struct check_group *g,
                        const struct proposal *tasks, const char *volume,
                        const struct view_node *node)
{
    const struct sw_map *avoided = k->deploy->without_drbd;
    bool suits = avoided == NULL || sw_map_get(avoided, node->o->key) == NULL, has_peer = false;
    uint32_t n_tasks = 0;

    suits &= tasks == NULL || proposal_fits(tasks, node->o->key);
    for (size_t i = 0; i < k->deploy->n_specs; i++)
        suits &= !in_same_node_group(g->specs[0], k->services[i].spec) ||
                 allows(k->services[i].spec, node);
    node_each_task(t, node)
    {
        if (status_ended(t->t) || t->service == NULL)
            continue;
        n_tasks++;
        has_peer |= in_same_node_group(g->specs[0], t->service->s->spec);
    }
    return (uint64_t)(data_on(k->view, g, node) != NULL) << 36 | (uint64_t)can_run(g, node) << 35 |
           (uint64_t)suits << 34 | (uint64_t)has_peer << 33 |
           (uint64_t)(local_volume_on(node, volume) != NULL) << 32 | (UINT32_MAX - n_tasks);
}

/* ---- refusals, for sw_free(); NULL if there is none ------------------------------------------- */

static bool is_empty(const Swarm__V1__NodeVolume *there)
{
    return there != NULL && there->content == MOUNT_CONTENT(EMPTY);
}

bool check_has_data_on(const struct view *v, const struct view_node *node, const char *volume)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_record(v, volume), node->o->key);
    const Swarm__V1__NodeVolume *there = local_volume_on(node, volume);

    return (there != NULL || (copy != NULL && copy->has_data)) && !is_empty(there);
}

static char *refuse_data(const struct view *v, const struct data_import *im)
{
    view_each_node(node, v)
    {
        const char *word = check_node_word(v, node->o->key);

        if (check_has_data_on(v, node, im->volume) && !(node == im->node && im->has_import))
            return sw_asprintf("volume %s has data on %s\n"
                               "  To continue with that data, deploy without this --import.\n"
                               "  To delete it, remove the services that mount it, and run: swarm "
                               "volume rm %s/%s",
                               im->volume, word, word, im->volume);
    }
    return NULL;
}

/* What a task wrote during the transfer would be lost. */
static char *refuse_users(const struct view *v, const char *volume)
{
    view_each_service(s, v)
    {
        SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
        const char *name = s->s->spec->annotations->name;

        local_data_of_slot(v, s->s->spec, s->o->id, check_first_slot(s->s->spec), &data);
        if (local_volumes_has(&data, volume))
            return sw_asprintf(
                "service %s already mounts volume %s, and could write to it during "
                "the import\n  The deploy creates it again after: swarm service rm %s",
                name, volume, name);
    }
    view_each_node(node, v)
    {
        if (local_volume_on(node, volume) != NULL && local_volume_is_in_use(v, node, volume))
            return sw_asprintf("a task on %s still mounts volume %s\n  Repeat the deploy when it "
                               "has ended.",
                               view_node_name(node), volume);
    }
    return NULL;
}

static char *refuse_node(const struct view *v, const struct check_group *g,
                         const struct data_import *im)
{
    const char *tied = data_on(v, g, im->node);

    if (can_run(g, im->node))
        return NULL;
    if (tied == NULL)
        return sw_asprintf(
            "no node that is ready and active meets the constraints and platforms of "
            "all services that run together with volume %s",
            im->volume);
    return sw_asprintf(
        "the services of volume %s must run on %s, which has %s, but that node is not "
        "ready and active, or their constraints or platforms exclude it",
        im->volume, view_node_name(im->node), tied);
}

char *check_choose_node(const struct check_cluster *k, const struct check_group *g,
                        struct data_import *im)
{
    struct scheduler *s = k->deploy->scheduler;
    struct proposal *tasks =
        s != NULL && inspect_load(s, k->view) ? proposal_new(s, k->view, g->specs, g->n) : NULL;
    uint64_t best = 0;

    view_each_node(node, k->view)
    {
        const uint64_t rank = g->n > 0 ? rank_of(k, g, tasks, im->volume, node) : 0;

        im->node = rank > best ? node : im->node;
        best = SW_MAX(best, rank);
    }
    proposal_free(tasks);
    return im->node != NULL ? refuse_node(k->view, g, im) : NULL;
}

static char *place(const struct check_cluster *k, const struct check_group *g,
                   struct data_import *im)
{
    const struct view *v = k->view;
    const Swarm__V1__NodeVolume *there;
    const Swarm__V1__VolumeCopy *copy;
    SW_CLEANUP(sw_free_ptr) char *unsuitable = check_choose_node(k, g, im);
    char *why;

    if (im->node == NULL || replicated_volume_find(v, im->volume) != NULL)
        return sw_asprintf(
            "volume %s is not a local volume that the stack's services have on one "
            "node\n  If it exists as a replicated one, or each replica or node has its own, use "
            "\"swarm volume import\".",
            im->volume);
    there = local_volume_on(im->node, im->volume);
    copy = volume_copy_on(volume_record(v, im->volume), im->node->o->key);
    im->has_import = source_is_unused_import(v, im->node, there);
    im->is_unwritten =
        is_empty(there) && there->identity != NULL && there->identity->imported_ns == 0 &&
        !there->identity->requested && (copy == NULL || !copy->has_data) &&
        (there->identity->for_reader || volume_is_of_project(g->specs[0]->task, im->volume));
    why = refuse_data(v, im);
    why = why != NULL ? why : refuse_users(v, im->volume);
    return why != NULL ? why : sw_steal(unsuitable);
}

void place_imports(const struct check_cluster *k)
{
    for (size_t i = 0; i < k->deploy->n_imports; i++) {
        SW_CLEANUP(check_group_fini) struct check_group g = { 0 };

        check_group_find(k, k->deploy->imports[i].volume, &g);
        k->deploy->imports[i].refusal = place(k, &g, &k->deploy->imports[i]);
    }
}
