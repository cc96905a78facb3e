/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/policy/node_group.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/service/engine_socket.h"
#include "manager/service/scheduler/policy/policy.h"
#include "manager/view/description.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/volume/moving_volume.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/tasks.h"

struct score {
    uint32_t homes, constrained, tasks; /* compared in this order */
    bool excluded;                      /* a member with the Docker socket is tied to other nodes */
};

static bool is_usable(const struct nodes *t, uint32_t node)
{
    const Swarm__V1__Node *n = node != NODES_NONE ? t->rare[node].msg : NULL;

    return n != NULL && !node_is_down(n) && !node_is_drained(n) && !node_reboot_is_planned(n);
}

/* Return: the primary of the replicated volumes of @spec, or the standby that is about to take over; or NODES_NONE. */
static uint32_t primary_of(const struct filter_run *f, const Swarm__V1__ServiceSpec *spec)
{
    const size_t n = replicated_mounts_any(spec->task) ? spec->task->container->n_mounts : 0;

    for (size_t i = 0; i < n; i++) {
        const Swarm__V1__Mount *m = spec->task->container->mounts[i];
        SW_CLEANUP(sw_free_ptr)
        char *name = m->replicated ? replicated_mount_name(m, spec->annotations, NULL, 1) : NULL;
        const Swarm__V1__ReplicatedVolume *record =
            name != NULL ? replicated_volume_find(f->view, name) : NULL;
        uint32_t primary, standby;

        if (record == NULL || record->config->primary == 0)
            continue;
        primary = nodes_find(f->nodes, record->config->primary);
        standby = record->config->standby != 0 ? nodes_find(f->nodes, record->config->standby)
                                               : NODES_NONE;
        return !is_usable(f->nodes, primary) && is_usable(f->nodes, standby) ? standby : primary;
    }
    return NODES_NONE;
}

/* Return: the node that has data of @p or is getting it; or NODES_NONE. */
static uint32_t home_of(const struct filter_run *f, const struct policy *p)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
    const Swarm__V1__ServiceSpec *spec = p->svc->msg->spec;

    local_data_of_slot(f->view, spec, NULL, 1, &data);
    for (size_t i = 0; i < data.n; i++) {
        const Swarm__V1__VolumeMove *move = moving_volume_find(f->view, data.names[i], 0);
        const Swarm__V1__VolumeCopy *home =
            volume_home_for(volume_record(f->view, data.names[i]), spec, 1);

        if (move != NULL && move->stage <= MOVE_STAGE(CLEANING))
            return nodes_find(f->nodes, move->target);
        if (home != NULL && home->has_data)
            return nodes_find(f->nodes, home->node);
    }
    return primary_of(f, spec);
}

static struct filter_run run_of(const struct filter_run *f, const struct policy *p)
{
    return (struct filter_run){ .view = f->view,
                                .nodes = f->nodes,
                                .svc = p->svc,
                                .spec = specs_find(p->svc, p->svc->msg->spec_version) };
}

static bool mounts_socket(const struct spec *spec)
{
    const Swarm__V1__ContainerSpec *c = spec != NULL ? spec->task->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (c->mounts[i]->type == SWARM__V1__MOUNT__TYPE__BIND &&
            sw_is_engine_socket(c->mounts[i]->source))
            return true;
    }
    return false;
}

/* True if the member of @f, whose data is on @home, can run on @node. */
static bool can_run_on(const struct filter_run *f, uint32_t home, uint32_t node)
{
    return is_usable(f->nodes, home) ? node == home
                                     : is_usable(f->nodes, node) && filter_allows(f, node);
}

/* Excludes the nodes on which the member of @f cannot run, unless no other would be left. */
static void exclude_other_nodes(const struct filter_run *f, uint32_t home, struct score *scores)
{
    bool any = false;

    for (uint32_t node = 0; node < f->nodes->n && !any; node++)
        any = !scores[node].excluded && can_run_on(f, home, node);
    for (uint32_t node = 0; node < f->nodes->n && any; node++)
        scores[node].excluded |= !can_run_on(f, home, node);
}

static void add_scores(const struct filter_run *f, const struct policy *p, struct score *scores)
{
    const struct filter_run member = run_of(f, p);
    const struct spec *spec = member.spec;
    const uint32_t home = home_of(f, p);

    if (mounts_socket(spec))
        exclude_other_nodes(&member, home, scores);
    if (home != NODES_NONE)
        scores[home].homes++;
    for (size_t i = 0; i < p->svc->cap_counts; i++) {
        const struct spec_count *c = &p->svc->counts[i];

        if (c->node == 0)
            continue;
        scores[c->node - 1].tasks += c->n;
        scores[c->node - 1].constrained += c->n > 0 && spec != NULL && spec->constraints.n > 0;
    }
}

static bool exceeds(struct score a, struct score b)
{
    if (a.homes != b.homes)
        return a.homes > b.homes;
    return a.constrained != b.constrained ? a.constrained > b.constrained : a.tasks > b.tasks;
}

static bool all_allow(const struct filter_run *f, uint32_t node)
{
    for (const struct policy *p = f->svc->policy->next_member; p != f->svc->policy;
         p = p->next_member) {
        const struct filter_run other = run_of(f, p);

        if (other.spec != NULL && !filter_allows(&other, node))
            return false;
    }
    return true;
}

static uint32_t choose_node(const struct filter_run *f)
{
    SW_CLEANUP(sw_free_ptr) struct score *scores = sw_calloc(f->nodes->n, sizeof(*scores));
    const struct policy *first = f->svc->policy, *p;
    uint32_t best = NODES_NONE;
    struct score most = { 0 };

    /* All members must get the same result if several have the socket. */
    for (p = first->next_member; p != f->svc->policy; p = p->next_member)
        first = p->svc->key < first->svc->key ? p : first;
    p = first;
    do {
        add_scores(f, p, scores);
    } while ((p = p->next_member) != first);
    for (uint32_t node = 0; node < f->nodes->n; node++) {
        if (!scores[node].excluded && exceeds(scores[node], most) && is_usable(f->nodes, node))
            most = scores[best = node];
    }
    if (best != NODES_NONE)
        return best;
    for (uint32_t node = 0; node < f->nodes->n; node++) {
        if (is_usable(f->nodes, node) &&
            (best == NODES_NONE || f->nodes->active[node] < f->nodes->active[best]) &&
            filter_refusal(f, node) == FILTERS && all_allow(f, node))
            best = node;
    }
    return best;
}

/* A member with the Docker socket would not see a task on another node, or from there. */
static bool may_avoid(const struct filter_run *f, uint32_t node)
{
    const struct policy *p = f->svc->policy;

    if (!node_is_paused(f->nodes->rare[node].msg) && filter_types[FILTER_PROBLEM].passes(f, node))
        return false;
    do {
        if (mounts_socket(run_of(f, p).spec))
            return false;
    } while ((p = p->next_member) != f->svc->policy);
    return true;
}

bool node_group_passes(const struct filter_run *f, uint32_t node)
{
    struct policy *p = f->svc->policy;

    if (p == NULL || p->next_member == NULL)
        return true;
    if (p->choice.view_index != view_index(f->view) || p->choice.n_changes != f->nodes->n_changes) {
        /* Until the node is set, this filter passes for choose_node(). */
        p->choice = (struct node_group_choice){ view_index(f->view), f->nodes->n_changes,
                                                NODES_NONE, home_of(f, p) };
        if (!is_usable(f->nodes, p->choice.home))
            p->choice.node = choose_node(f);
    }
    return p->choice.node == NODES_NONE || node == p->choice.node || node == p->choice.home ||
           !filter_allows(f, p->choice.node) || may_avoid(f, p->choice.node);
}

void node_group_describe(const struct filter_run *f, uint32_t node, struct sw_buf *out)
{
    (void)node;
    sw_buf_printf(
        out, "its node group is on %s",
        description_hostname(f->nodes->rare[f->svc->policy->choice.node].msg->description));
}
