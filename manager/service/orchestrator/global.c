/* SPDX-License-Identifier: Apache-2.0
 * global.c - which nodes a global service runs on (SwarmKit, orchestrator/global). */
#include "manager/service/orchestrator/step.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"

enum fitness global_fitness(const struct orch_step *x, const struct svc *s, uint64_t node)
{
    const struct view_node *vn = view_node(x->view, node);

    if (vn == NULL)
        return FIT_NODE_GONE;
    if (node_is_drained(vn->n))
        return FIT_NO;
    if (s->constraints_bad || !constraint_match(&s->constraints, vn->n))
        return FIT_NO;
    if (node_is_down(vn->n) || node_is_disconnected(vn->n))
        return FIT_AWAY;
    if (node_is_paused(vn->n))
        return FIT_PAUSED;
    /* A global job gets its task, which waits for the node. */
    if (s->mode == SVC_GLOBAL && node_reboot_is_planned(vn->n))
        return FIT_PAUSED;
    return FIT_YES;
}

bool global_is_prevented(const struct orch_step *x, const struct svc *s, uint64_t node)
{
    const struct view_node *vn = view_node(x->view, node);
    const Swarm__V1__ServiceSpec *spec = s->msg->spec;

    return vn != NULL && node_problem_for(x->view, vn->n, spec->task,
                                          endpoint_needs_ingress(spec->endpoint)) != NULL;
}

void global_add_slot(struct orch_step *x, struct svc *s)
{
    const struct view_object *node = view_after(x->view, VIEW_NODE, s->nodes_after);

    s->nodes_missing = node != NULL;
    if (node == NULL)
        return;
    s->nodes_after = node->key;
    (void)cache_make_slot(x->o, s, node->key);
}

void global_note_node(struct orch_step *x, uint64_t node)
{
    bool exists = view_node(x->view, node) != NULL;

    sw_list_each(l, &x->o->globals)
    {
        struct svc *s = sw_list_entry(l, struct svc, global);
        struct slot *slot = exists ? cache_make_slot(x->o, s, node) : cache_slot(s, node);

        if (slot != NULL)
            cache_dirty_slot(x->o, slot);
        step_spend(x, 1);
    }
}
