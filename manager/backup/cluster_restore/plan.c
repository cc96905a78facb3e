/* SPDX-License-Identifier: Apache-2.0
 * plan.c - assign the former nodes and their volumes to the new machines. */
#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/macro.h"
#include "common/rules/name.h"
#include "common/rules/service/backup_mount.h"
#include "common/template/service.h"
#include "manager/backup/cluster_restore/homes.h"
#include "manager/backup/cluster_restore/mounts.h"
#include "manager/service/scheduler/constraint.h"
#include "manager/view/each.h"
#include "manager/view/node/release.h"
#include "manager/view/predicates.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

struct machine {
    const struct view_node *node;
    uint64_t n_replaced;
    uint64_t size_bytes;
    struct sw_map used_names; /* of the volumes that it gets and that slots are bound to */
};

struct former {
    Swarm__V1__FormerNode *node;
    Swarm__V1__RestoreVolume **volumes; /* those that were saved; borrowed */
    size_t n_volumes;
    uint64_t size_bytes;
};

struct plan {
    const struct view *view;
    Swarm__V1__Restore *restore;
    struct machine *machines;
    size_t n_machines;
    struct former *formers; /* managers first, then by size */
    size_t n_formers;
    struct restore_index targets;
};

static void plan_fini(struct plan *p)
{
    for (size_t i = 0; i < p->n_machines; i++)
        sw_map_fini(&p->machines[i].used_names);
    for (size_t i = 0; i < p->n_formers; i++)
        sw_free(p->formers[i].volumes);
    sw_free(p->machines);
    sw_free(p->formers);
    restore_index_fini(&p->targets);
    pb_free(p->restore);
}

static bool is_saved(const Swarm__V1__RestoreVolume *volume)
{
    return volume->state == RESTORE_VOLUME(SAVED);
}

/* ---- the manifest ---- */

static bool is_missing_home(const Swarm__V1__RestoreVolume *volume)
{
    return volume->state == RESTORE_VOLUME(MISSING) && volume->copy->n_users > 0 &&
           volume->mount == NULL;
}

/* The state and the volumes were saved at different times, so a volume may have moved in between, or its
 * node may have been lost since its last good backup. If several replicas lack theirs, only the hostname tells whose
 * a copy is. */
static void follow_moved_copy(Swarm__V1__Restore *r, Swarm__V1__RestoreVolume *missing)
{
    Swarm__V1__RestoreVolume *found = NULL;
    Swarm__V1__VolumeCopy *unused;
    size_t n_missing = 0, n = 0;

    for (size_t i = 0; i < r->n_volumes; i++)
        n_missing +=
            is_missing_home(r->volumes[i]) && strcmp(r->volumes[i]->name, missing->name) == 0;
    for (size_t i = 0; i < r->n_volumes; i++) {
        Swarm__V1__RestoreVolume *other = r->volumes[i];

        if (is_saved(other) && other->current &&
            other->copy->n_users + other->copy->n_departed == 0 &&
            strcmp(other->name, missing->name) == 0 &&
            (n_missing == 1 || strcmp(other->hostname, missing->hostname) == 0)) {
            found = other;
            n++;
        }
    }
    if (n != 1)
        return;
    unused = found->copy;
    found->copy = missing->copy;
    missing->copy = unused;
}

static void read_manifest(Swarm__V1__Restore *r, const Swarm__V1__Restore *given)
{
    SW_CLEANUP(restore_index_fini) struct restore_index index = { 0 };

    for (size_t i = 0; i < r->n_volumes; i++)
        restore_index_put(&index, r->volumes[i]->node_id, r->volumes[i]->name, r->volumes[i]);
    for (size_t i = 0; i < given->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *entry = given->volumes[i];
        Swarm__V1__RestoreVolume *volume =
            restore_index_open(&index, r, entry->node_id, entry->hostname, entry->name);

        if (volume->state != RESTORE_VOLUME(EXTERNAL) || is_saved(entry))
            volume->state = entry->state;
        volume->size_bytes = entry->size_bytes;
        volume->current = entry->current;
        pb_set_string(&volume->reason, entry->reason);
    }
    for (size_t i = 0; i < r->n_volumes; i++) {
        if (is_missing_home(r->volumes[i]))
            follow_moved_copy(r, r->volumes[i]);
    }
    /* The state was saved first. A home is current in the manifest only if it had data by then. */
    for (size_t i = 0; i < r->n_volumes; i++)
        r->volumes[i]->copy->has_data |= r->volumes[i]->current && r->volumes[i]->copy->n_users > 0;
}

/* ---- nodes ---- */

static int list_machines(struct plan *p, struct sw_err *err)
{
    p->machines = sw_calloc(view_count(p->view, VIEW_NODE) + 1, sizeof(*p->machines));
    view_each_node(node, p->view)
    {
        if (volume_node_is_down(node) || node->n->description == NULL)
            return sw_err_set(err, SW_E_PRECONDITION, "node %s is down: start it or remove it",
                              view_node_name(node));
        p->machines[p->n_machines++].node = node;
    }
    if (p->n_machines == 0)
        return sw_err_set(err, SW_E_PRECONDITION, "the cluster has no node");
    return release_check(p->view, "a restore", err);
}

static int compare_formers(const void *left, const void *right)
{
    const struct former *a = left;
    const struct former *b = right;
    int by_name = strcmp(a->node->hostname, b->node->hostname);

    if (a->node->spec->desired_role != b->node->spec->desired_role)
        return a->node->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER ? -1 : 1;
    if (a->size_bytes != b->size_bytes)
        return a->size_bytes > b->size_bytes ? -1 : 1;
    return by_name != 0 ? by_name : strcmp(a->node->id, b->node->id);
}

static void list_formers(struct plan *p)
{
    SW_CLEANUP(sw_map_fini) struct sw_map by_id = { 0 };
    const Swarm__V1__Restore *r = p->restore;

    p->formers = sw_calloc(r->n_nodes + 1, sizeof(*p->formers));
    p->n_formers = r->n_nodes;
    for (size_t i = 0; i < r->n_nodes; i++) {
        p->formers[i].node = r->nodes[i];
        r->nodes[i]->replacement = 0;
        sw_strmap_set(&by_id, r->nodes[i]->id, &p->formers[i]);
    }
    for (size_t i = 0; i < r->n_volumes; i++) {
        struct former *f = sw_strmap_get(&by_id, r->volumes[i]->node_id);

        if (f != NULL && is_saved(r->volumes[i])) {
            pb_add(&f->n_volumes, &f->volumes, r->volumes[i]);
            f->size_bytes += r->volumes[i]->size_bytes;
        }
    }
    qsort(p->formers, p->n_formers, sizeof(*p->formers), compare_formers);
}

static void assign(struct former *f, struct machine *m)
{
    f->node->replacement = m->node->o->key;
    m->n_replaced++;
    m->size_bytes += f->size_bytes;
    for (size_t i = 0; i < f->n_volumes; i++) {
        if (f->volumes[i]->copy->n_users > 0)
            sw_strmap_set(&m->used_names, f->volumes[i]->name, f->volumes[i]);
    }
}

/* Return: true if a former node that had no replacement has the hostname or ID @name. */
static bool assign_named(struct plan *p, const char *name, struct machine *m)
{
    bool found = false;

    for (struct former *f = p->formers; f < p->formers + p->n_formers; f++) {
        if (f->node->replacement == 0 &&
            (strcasecmp(f->node->hostname, name) == 0 || strcmp(f->node->id, name) == 0)) {
            assign(f, m);
            found = true;
        }
    }
    return found;
}

/* In order of importance; lower is better. */
enum { COST_ARCH, COST_NAME_CONFLICTS, COST_SHARED, COST_ROLE, COST_BYTES, COST_NODES, COSTS };

static void find_costs(const struct former *f, const struct machine *m, bool is_first,
                       uint64_t costs[COSTS])
{
    costs[COST_ARCH] = !constraint_same_arch(f->node->arch, m->node->n->description->arch);
    costs[COST_NAME_CONFLICTS] = 0;
    for (size_t i = 0; i < f->n_volumes; i++)
        costs[COST_NAME_CONFLICTS] += f->volumes[i]->copy->n_users > 0 &&
                                      sw_strmap_get(&m->used_names, f->volumes[i]->name) != NULL;
    costs[COST_SHARED] = m->n_replaced > 0;
    /* Not the present role, which changes between the repetitions of a restore. */
    costs[COST_ROLE] = m->n_replaced == 0 &&
                       is_first != (f->node->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER);
    costs[COST_BYTES] = m->size_bytes;
    costs[COST_NODES] = m->n_replaced;
}

static void assign_cheapest(struct plan *p, struct former *f)
{
    uint64_t lowest[COSTS];
    size_t best = 0;

    find_costs(f, &p->machines[0], true, lowest);
    for (size_t i = 1; i < p->n_machines; i++) {
        uint64_t costs[COSTS];
        size_t k = 0;

        find_costs(f, &p->machines[i], false, costs);
        while (k < COSTS - 1 && costs[k] == lowest[k])
            k++;
        if (costs[k] < lowest[k]) {
            memcpy(lowest, costs, sizeof(costs));
            best = i;
        }
    }
    assign(f, &p->machines[best]);
}

static int assign_nodes(struct plan *p, const Swarm__V1__Restore *given, struct sw_err *err)
{
    for (struct machine *m = p->machines; m < p->machines + p->n_machines; m++) {
        for (size_t i = 0; i < given->n_nodes; i++) {
            if (given->nodes[i]->replacement == m->node->o->key &&
                !assign_named(p, given->nodes[i]->hostname, m))
                return sw_err_set(err, SW_E_INVALID,
                                  "the backup has no node %s, or it was mapped twice",
                                  given->nodes[i]->hostname);
        }
    }
    for (struct machine *m = p->machines; m < p->machines + p->n_machines; m++)
        (void)assign_named(p, view_node_name(m->node), m);
    for (size_t i = 0; i < p->n_formers; i++) {
        if (p->formers[i].node->replacement == 0)
            assign_cheapest(p, &p->formers[i]);
    }
    return 0;
}

/* ---- the names of volumes ---- */

static char *expand_on(const char *source, const struct view_service *s, const char *node_id,
                       const char *hostname)
{
    const Swarm__V1__Annotations *a = s->s->spec->annotations;
    /* In a global service, the slot is the node's ID. */
    const struct sw_template values = { .service_id = s->o->id,
                                        .service_name = a->name,
                                        .node_id = node_id,
                                        .node_hostname = hostname,
                                        .task_slot = node_id,
                                        .labels = a->labels,
                                        .n_labels = a->n_labels };
    struct sw_err err;
    char *name = NULL;

    (void)sw_template_expand(source, &values, &name, &err);
    return name;
}

static bool has_template(const Swarm__V1__Mount *m)
{
    return m->type == SWARM__V1__MOUNT__TYPE__VOLUME && strstr(m->source, "{{") != NULL;
}

bool restore_mounts_template(const struct view_service *s, const Swarm__V1__FormerNode *node,
                             const char *name)
{
    const Swarm__V1__ContainerSpec *c = s->s->spec->task->container;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *expanded = has_template(c->mounts[i])
                             ? expand_on(c->mounts[i]->source, s, node->id, node->hostname)
                             : NULL;

        if (expanded != NULL && strcmp(expanded, name) == 0)
            return true;
    }
    return false;
}

/* A volume that is named after its node gets the name that the template has on the replacement. */
static void rename_by_template(struct plan *p, const struct view_service *s, const char *source)
{
    for (struct former *f = p->formers; f < p->formers + p->n_formers; f++) {
        const struct view_node *node = view_node(p->view, f->node->replacement);
        SW_CLEANUP(sw_free_ptr) char *before = expand_on(source, s, f->node->id, f->node->hostname);
        SW_CLEANUP(sw_free_ptr)
        char *after = expand_on(source, s, node->o->id, view_node_name(node));

        for (size_t i = 0; before != NULL && after != NULL && i < f->n_volumes; i++) {
            if (strcmp(f->volumes[i]->name, before) == 0 && f->volumes[i]->copy->n_users == 0)
                pb_set_string(&f->volumes[i]->target_name, after);
        }
    }
}

/* A volume with the name of a mount would keep that mount out of later backups. Release it with sw_free(). */
static char *preferred_name(const Swarm__V1__RestoreVolume *volume)
{
    const char *name = restore_volume_name(volume);

    return sw_backup_is_mount(name) ? sw_backup_restored_name(name) : sw_strdup(name);
}

static void choose_targets(struct plan *p)
{
    for (size_t i = 0; i < p->restore->n_volumes; i++) {
        Swarm__V1__RestoreVolume *volume = p->restore->volumes[i];
        const Swarm__V1__FormerNode *former = restore_former_node(p->restore, volume->node_id);
        SW_CLEANUP(sw_free_ptr) char *name = preferred_name(volume);

        volume->target = former != NULL ? former->replacement : p->machines[0].node->o->key;
        volume->displaced = false;
        pb_set_string(&volume->target_name, name);
    }
    view_each_service(s, p->view)
    {
        const Swarm__V1__ContainerSpec *c = s->s->spec->task->container;

        for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
            if (has_template(c->mounts[i]))
                rename_by_template(p, s, c->mounts[i]->source);
        }
    }
}

/* Which copy keeps its name if several come to one machine. */
enum precedence { FIRST_SLOT, OTHER_SLOT, DIVERGED, SAME_HOSTNAME, UNBOUND, OUTDATED, PRECEDENCES };

static enum precedence precedence_of(const struct plan *p, const Swarm__V1__RestoreVolume *volume)
{
    const Swarm__V1__VolumeCopy *copy = volume->copy;

    for (size_t i = 0; !restore_is_unwritten(volume) && i < copy->n_users; i++) {
        if (copy->users[i]->slots[0] <= 1 &&
            view_by_name(p->view, VIEW_SERVICE, copy->users[i]->service) != NULL)
            return FIRST_SLOT;
    }
    if (copy->n_users > 0 && !restore_is_unwritten(volume))
        return OTHER_SLOT;
    if (copy->outdated)
        return OUTDATED;
    if (copy->n_users == 0 && copy->has_data)
        return DIVERGED;
    return strcasecmp(volume->hostname, view_node_name(view_node(p->view, volume->target))) == 0
               ? SAME_HOSTNAME
               : UNBOUND;
}

/* A node without a copy of a replicated volume can have a local one of that name, for example from
 * "run -v". If it kept the name, it could be converted instead of the data. */
static bool hides_replicated(const struct plan *p, const Swarm__V1__RestoreVolume *volume)
{
    if (volume->current || replicated_volume_find(p->view, volume->name) == NULL)
        return false;
    for (size_t i = 0; i < p->restore->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *other = p->restore->volumes[i];

        if (other->current && strcmp(other->name, volume->name) == 0)
            return true;
    }
    return false;
}

/* Return: false if the name is taken on the target. */
static bool claim_name(struct plan *p, Swarm__V1__RestoreVolume *volume)
{
    const char *node_id = view_node(p->view, volume->target)->o->id;

    if (restore_index_get(&p->targets, node_id, volume->target_name) != NULL)
        return false;
    restore_index_put(&p->targets, node_id, volume->target_name, volume);
    return true;
}

static void claim_other_name(struct plan *p, Swarm__V1__RestoreVolume *volume)
{
    SW_CLEANUP(sw_free_ptr) char *preferred = preferred_name(volume);
    SW_CLEANUP(sw_free_ptr)
    char *base = sw_asprintf("%.120s-from-%s", preferred,
                             sw_name_is_data(volume->hostname) ? volume->hostname : "node");

    pb_set_string(&volume->target_name, base);
    for (unsigned n = 2; !claim_name(p, volume); n++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_asprintf("%s-%u", base, n);

        pb_set_string(&volume->target_name, name);
    }
}

static void resolve_names(struct plan *p)
{
    const Swarm__V1__Restore *earlier = restore_get(p->view);
    const Swarm__V1__Restore *r = p->restore;

    for (enum precedence level = 0; level < PRECEDENCES; level++) {
        for (size_t i = 0; i < r->n_volumes; i++) {
            if (is_saved(r->volumes[i]) && precedence_of(p, r->volumes[i]) == level)
                r->volumes[i]->displaced =
                    hides_replicated(p, r->volumes[i]) || !claim_name(p, r->volumes[i]);
        }
    }
    for (size_t i = 0; i < r->n_volumes; i++) {
        Swarm__V1__RestoreVolume *volume = r->volumes[i];

        if (volume->displaced)
            claim_other_name(p, volume);
        if (i >= earlier->n_volumes || earlier->volumes[i]->target != volume->target ||
            earlier->volumes[i]->state != volume->state ||
            strcmp(earlier->volumes[i]->target_name, volume->target_name) != 0)
            volume->generation = r->generation;
        if (volume->mount != NULL && volume->generation == r->generation)
            volume->mount->installed = false;
    }
}

/* Rules 3 and 4. restore_finish() holds the slots of a copy that is displaced, and binds the others by its name. */
static void assert_saved_copies_have_own_names(const struct plan *p)
{
    for (size_t i = 0; i < p->restore->n_volumes; i++) {
        const Swarm__V1__RestoreVolume *volume = p->restore->volumes[i];
        const struct view_node *target = view_node(p->view, volume->target);

        assert(target != NULL);
        if (!is_saved(volume))
            continue;
        assert(restore_index_get(&p->targets, target->o->id, volume->target_name) == volume);
        assert(volume->displaced || volume->copy->n_users == 0 ||
               sw_backup_is_mount(volume->name) || strcmp(volume->target_name, volume->name) == 0);
    }
}

int restore_plan(const struct view *v, const Swarm__V1__Restore *given, struct txn *x,
                 struct sw_err *err)
{
    SW_CLEANUP(plan_fini) struct plan p = { .view = v };

    if (restore_edit(v, &p.restore, err) < 0 || list_machines(&p, err) < 0)
        return err->code;
    p.restore->generation++;
    read_manifest(p.restore, given);
    restore_find_slot_volumes(v, p.restore);
    list_formers(&p);
    if (assign_nodes(&p, given, err) < 0)
        return err->code;
    choose_targets(&p);
    resolve_names(&p);
    assert_saved_copies_have_own_names(&p);
    restore_add_image_volumes(v, p.restore, x);
    resource_put(x, v, RESOURCE_RESTORE, "", p.restore);
    return 0;
}
