/* SPDX-License-Identifier: Apache-2.0 */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/rules/name.h"
#include "manager/api/control/submit.h"
#include "manager/https/certs/exposure.h"
#include "manager/view/each.h"
#include "manager/view/node/reboot.h"
#include "manager/view/node/removal.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

static size_t count_managers(const struct view *v)
{
    size_t n = 0;

    view_each_node(node, v)
    {
        n += node->n->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER;
    }
    return n;
}

struct update {
    uint64_t version; /* that the user saw */
    Swarm__V1__NodeSpec *spec;
};

static void update_free(void *op)
{
    struct update *u = op;

    pb_free(u->spec);
    sw_free(u);
}

static int update_check(const struct control *c, const Swarm__V1__Node *n,
                        const Swarm__V1__NodeSpec *next, struct sw_err *err)
{
    if (next->annotations != NULL && next->annotations->name[0] != '\0' &&
        !sw_name_is_dns(next->annotations->name))
        return sw_err_set(
            err, SW_E_INVALID,
            "rpc error: code = InvalidArgument desc = name must be valid as a DNS name "
            "component");
    if (n->spec->desired_role == SWARM__V1__NODE_ROLE__MANAGER &&
        next->desired_role == SWARM__V1__NODE_ROLE__WORKER && count_managers(c->view) == 1)
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "rpc error: code = FailedPrecondition desc = attempting to demote the last "
            "manager of the swarm");
    return 0;
}

/* Two demotions at once may not both count the other's manager: each changes the cluster object as
 * well, so that the second is out of sequence, tried again, and then counts right. */
static void guard_managers(const struct control *c, const Swarm__V1__Node *n,
                           const Swarm__V1__NodeSpec *next, struct txn *x)
{
    const Swarm__V1__Cluster *cluster = view_cluster(c->view);

    if (n->spec->desired_role != SWARM__V1__NODE_ROLE__MANAGER ||
        next->desired_role != SWARM__V1__NODE_ROLE__WORKER || cluster == NULL)
        return;
    (void)txn_edit(x, view_object(c->view, cluster->meta->key));
}

static int update_make(struct control *c, void *op, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    const struct update *u = op;
    const Swarm__V1__Node *n = o->msg;
    Swarm__V1__Node *copy;
    int r = control_spec_version(o, u->version, n->spec_base, err);

    if (r == 0)
        r = update_check(c, n, u->spec, err);
    if (r < 0)
        return r;
    copy = txn_edit_node(x, view_as_node(o));
    pb_free(copy->spec);
    copy->spec = pb_clone(u->spec);
    guard_managers(c, n, u->spec, x);
    copy->spec->membership = n->spec->membership;
    copy->spec_base = n->meta->version;
    return 0;
}

int control_node_update(struct control *c, const char *what, uint64_t version,
                        Swarm__V1__NodeSpec *spec, control_done *done, void *arg,
                        struct sw_err *err)
{
    static const struct control_change how = { VIEW_NODE, update_make, update_free };
    struct update *u = sw_calloc(1, sizeof(*u));

    *u = (struct update){ version, spec };
    return control_change(c, &how, what, u, done, arg, err);
}

static int check_new_reboot(const struct view *v, const Swarm__V1__Node *n,
                            const Swarm__V1__NodeReboot *plan, struct sw_err *err)
{
    if (n->status == NULL || plan->boot_id[0] == '\0' ||
        strcmp(n->status->boot_id, plan->boot_id) != 0)
        return sw_err_set(err, SW_E_CONFLICT, "BootID is not the node's current boot ID");
    view_each(o, v, VIEW_NODE)
    {
        const Swarm__V1__Node *other = o->msg;

        if (other != n && other->reboot != NULL)
            return sw_err_set(err, SW_E_CONFLICT, "node %s is being rebooted",
                              node_hostname(other));
    }
    return 0;
}

static int plan_reboot(struct control *c, void *op, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    const Swarm__V1__NodeReboot *plan = op;
    const Swarm__V1__Node *n = o->msg;
    const bool renews = n->reboot != NULL && strcmp(n->reboot->boot_id, plan->boot_id) == 0;
    Swarm__V1__Node *copy;

    if (plan->stage == REBOOT_STAGE(STOPPING) &&
        (!renews || n->reboot->stage == REBOOT_STAGE(PREPARING)))
        return sw_err_set(err, SW_E_CONFLICT, "the node is not prepared for a reboot");
    if (!renews && check_new_reboot(c->view, n, plan, err) < 0)
        return err->code;
    copy = txn_edit_node(x, view_as_node(o));
    if (!renews) {
        pb_free(copy->reboot);
        copy->reboot = pb_clone(plan);
        /* As in guard_managers(): of two requests for different nodes, the second is tried again. */
        (void)txn_edit(x, view_object(c->view, view_cluster(c->view)->meta->key));
    } else if (plan->stage == REBOOT_STAGE(STOPPING)) {
        copy->reboot->stage = REBOOT_STAGE(STOPPING);
        copy->reboot->stopping_ns = plan->since_ns;
    }
    copy->reboot->until_ns = SW_MAX(copy->reboot->until_ns, plan->until_ns);
    return 0;
}

static int end_reboot(struct control *c, void *op, const struct view_object *o, struct txn *x,
                      struct sw_err *err)
{
    (void)c;
    (void)op;
    if (view_as_node(o)->n->reboot == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "no reboot of node %s is planned", o->id);
    pb_free(sw_steal(txn_edit_node(x, view_as_node(o))->reboot));
    return 0;
}

int control_node_reboot(struct control *c, const char *what, Swarm__V1__NodeReboot *plan,
                        control_done *done, void *arg, struct sw_err *err)
{
    static const struct control_change planning = { VIEW_NODE, plan_reboot, pb_free };
    static const struct control_change ending = { VIEW_NODE, end_reboot, NULL };

    return control_change(c, plan != NULL ? &planning : &ending, what, plan, done, arg, err);
}

static int check_worker(const struct view_object *o, struct sw_err *err)
{
    const Swarm__V1__Node *n = o->msg;

    if (n->manager == NULL && n->spec->desired_role != SWARM__V1__NODE_ROLE__MANAGER)
        return 0;
    return sw_err_set(err, SW_E_PRECONDITION,
                      "rpc error: code = FailedPrecondition desc = node %s is a cluster manager "
                      "and is a member of the raft cluster. It must be demoted to worker before "
                      "removal",
                      o->id);
}

static int drop(struct control *c, void *op, const struct view_object *o, struct txn *x,
                struct sw_err *err)
{
    (void)op;
    (void)err;
    node_remove(x, c->view, view_as_node(o), sw_now_ns());
    return 0;
}

static int remove_by_force(struct control *c, void *op, const struct view_object *o, struct txn *x,
                           struct sw_err *err)
{
    if (check_worker(o, err) < 0 || drop(c, op, o, x, err) < 0)
        return err->code;
    cert_node_removed_by_force(c->view, o->msg, sw_now_ms(), x);
    return 0;
}

static int remove_down(struct control *c, void *op, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    if (check_worker(o, err) < 0)
        return err->code;
    if (node_is_ready(o->msg))
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "rpc error: code = FailedPrecondition desc = node %s is not down and can't "
            "be removed",
            o->id);
    return drop(c, op, o, x, err);
}

int control_node_remove(struct control *c, const char *what, bool force, control_done *done,
                        void *arg, struct sw_err *err)
{
    static const struct control_change forced = { VIEW_NODE, remove_by_force, NULL };
    static const struct control_change careful = { VIEW_NODE, remove_down, NULL };

    return control_change(c, force ? &forced : &careful, what, NULL, done, arg, err);
}

int control_node_drop(struct control *c, const char *what, control_done *done, void *arg,
                      struct sw_err *err)
{
    static const struct control_change how = { VIEW_NODE, drop, NULL };

    return control_change(c, &how, what, NULL, done, arg, err);
}
