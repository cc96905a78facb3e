/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/storage/move/target.h"

#include "manager/storage/move/other_mounts.h"
#include "manager/view/level.h"
#include "manager/view/node/reboot.h"
#include "manager/volume/folder.h"

bool target_is_failed_attempt(const struct move_plan *p, const Swarm__V1__VolumeMove *move)
{
    return move->for_drain && move->stage == MOVE_STAGE(ABORTED) &&
           move->source == p->source->o->key && move->drain_version == p->source->n->spec_base &&
           moving_volume_among(move, p->volumes, p->n_volumes) != NULL;
}

static bool has_failed_on(const struct move_plan *p, const struct view_node *target)
{
    const Swarm__V1__VolumeMove *move;

    for (size_t i = 0; (move = moving_volume_at(p->view, i)) != NULL; i++) {
        if (move->target == target->o->key && target_is_failed_attempt(p, move))
            return true;
    }
    return false;
}

static uint64_t rank_of(const struct move_plan *p, const struct view_node *node)
{
    return (uint64_t)has_failed_on(p, node) << 32 | node->n_tasks;
}

/* Return: 0; otherwise the refusal of the first node that could run the services but has a
 * conflicting copy or move, or else that of the first node that is active. */
static int choose_node(const struct move_plan *p, struct scheduler *scheduler,
                       const struct view_node **out, struct sw_err *err)
{
    bool explained = false;

    *out = NULL;
    (void)sw_err_set(err, SW_E_PRECONDITION, "no other node is active");
    sw_list_each(l, view_list(p->view, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));
        struct sw_err why;

        if (node == p->source || !plan_node_is_ready(node) || node_reboot_is_planned(node->n) ||
            node->n->spec->availability != SWARM__V1__NODE_AVAILABILITY__AVAILABILITY_ACTIVE ||
            (*out != NULL && rank_of(p, node) >= rank_of(p, *out)))
            continue;
        if (plan_check_target(p, scheduler, node, &why) == 0) {
            *out = node;
            continue;
        }
        /* Removing a copy is bad advice if the services cannot run there anyway. */
        if (why.code == SW_E_CONFLICT)
            (void)plan_check_users(p, scheduler, node, &why);
        if (!explained || (why.code == SW_E_CONFLICT && err->code != SW_E_CONFLICT)) {
            (void)sw_err_set(err, why.code, "no suitable node: %s", why.msg);
            explained = true;
        }
    }
    return *out != NULL ? 0 : err->code;
}

int target_choose(const struct move_plan *p, struct scheduler *scheduler,
                  const struct view_node **out, struct sw_err *err)
{
    if (folder_is_name(p->volumes[0]))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "it is a path of the host: copy it to another node and run \"swarm "
                          "volume use NODE/%s\"",
                          p->volumes[0]);
    if (plan_check_source(p, err) < 0 || level_check(p->view, &plan_feature, err) < 0)
        return err->code;
    for (size_t i = 0; i < p->n_users; i++) {
        const struct move_user *u = &p->users[i];

        if (u->service != NULL && other_mounts_check(p->source, u->service, u->task, err) < 0)
            return err->code;
    }
    return choose_node(p, scheduler, out, err);
}
