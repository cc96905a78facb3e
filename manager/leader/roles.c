/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/leader/roles_priv.h"

#include <string.h>
#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "manager/view/each.h"
#include "manager/view/node/reboot.h"
#include "manager/view/node/removal.h"
#include "manager/view/node_index.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

#define LOOK_MS     1000
#define TRANSFER_MS 30000 /* between attempts: nothing can be written during one */
/* A new leader removes no member for this long. A demoted predecessor stops right after its removal,
 * and first has to refuse the writes that followers have already sent it, so that they are repeated. */
#define HANDOVER_MS 250
/* One that was admitted and never had a session is forgotten: its join broke off. */
#define ABANDONED_NS (10 * 60 * SW_NS_PER_S)
#define SWEEP_NODES  64 /* examined for that by one look() */

static void membership_changed(void *arg, int status, uint64_t index, int result)
{
    struct roles *r = arg;

    (void)index;
    (void)result;
    r->busy = false;
    if (status != 0)
        log_info("raft membership change: %s", sw_err_name(status));
    leader_loop_wake(r->loop, status == 0 ? 0 : LOOK_MS);
}

static void transferred(void *arg, int status, uint64_t index, int result)
{
    struct roles *r = arg;

    if (status != 0)
        r->transfer_after = uv_now(r->o.loop) + TRANSFER_MS;
    membership_changed(arg, status, index, result);
}

static void write_role(struct view_node *n, Swarm__V1__NodeRole role, struct txn *x)
{
    Swarm__V1__Node *copy = txn_edit_node(x, n);

    copy->role = role;
    if (role == SWARM__V1__NODE_ROLE__WORKER) {
        pb_free(sw_steal(copy->manager));
        if (copy->certificate != NULL)
            copy->certificate->min_serial = copy->certificate->serial + 1;
    }
    log_info("role changed node=%s hostname=%s role=%s", n->o->id, node_hostname(n->n),
             role == SWARM__V1__NODE_ROLE__MANAGER ? "manager" : "worker");
}

static void leave_raft(struct roles *r, const struct view_node *n, uint64_t member)
{
    const int64_t wait_ms = r->since_ms + HANDOVER_MS - (int64_t)uv_now(r->o.loop);
    struct sw_err err;
    int rc;

    if (member == r->self && uv_now(r->o.loop) < r->transfer_after)
        return;
    if (wait_ms > 0) {
        leader_loop_wake(r->loop, wait_ms);
        return;
    }
    if (member == r->self)
        rc = consensus_transfer(r->consensus, 0, transferred, r, &err);
    else
        rc = consensus_member_remove(r->consensus, member, membership_changed, r, &err);
    if (rc == 0) {
        log_info("manager leaves raft node=%s hostname=%s", n != NULL ? n->o->id : "removed",
                 node_hostname(view_node_msg(n)));
        r->busy = true;
    } else if (rc != SW_E_CONFLICT) {
        log_warn("manager can't leave raft now: %s", err.msg);
    }
}

/* With two managers, the other one could not lead alone. */
static void yield_before_reboot(struct roles *r, const struct view_node *n)
{
    struct sw_err err;

    if (!node_reboot_is_planned(n->n) || n->n->manager == NULL ||
        n->n->manager->raft_id != r->self || r->n_members < 3 ||
        uv_now(r->o.loop) < r->transfer_after)
        return;
    r->busy = consensus_transfer(r->consensus, 0, transferred, r, &err) == 0;
    if (r->busy)
        log_info("transferring the leadership before a reboot node=%s", n->o->id);
}

static bool is_member(const struct roles *r, uint64_t member)
{
    for (size_t i = 0; i < r->n_members; i++) {
        if (r->members[i].member == member)
            return true;
    }
    return false;
}

static struct view_node *node_of_member(const struct roles *r, uint64_t member)
{
    view_each_manager(n, r->o.view)
    {
        if (n->n->manager != NULL && n->n->manager->raft_id == member)
            return n;
    }
    return NULL;
}

bool roles_has_member_without_node(struct roles *r)
{
    r->n_members = consensus_members(r->consensus, r->members, CONSENSUS_MEMBERS_MAX);
    for (size_t i = 0; i < r->n_members; i++) {
        if (r->members[i].member != r->self && node_of_member(r, r->members[i].member) == nullptr)
            return true;
    }
    return false;
}

static const char *address_of(const struct roles *r, const struct view_node *n)
{
    for (size_t i = 0; n->n->manager != NULL && i < r->n_members; i++) {
        if (r->members[i].member == n->n->manager->raft_id)
            return r->members[i].address;
    }
    return "";
}

/* A manager said where it is now: workers and managers that are away learn it from its node. */
static void write_address(struct view_node *n, const char *address, struct txn *x)
{
    pb_set_string(&txn_edit_node(x, n)->manager->addr, address);
    log_info("manager moved node=%s hostname=%s addr=%s", n->o->id, node_hostname(n->n), address);
}

static void look_at_node(struct roles *r, struct view_node *n, struct txn *x)
{
    Swarm__V1__NodeRole wanted = n->n->spec != NULL ? n->n->spec->desired_role : n->n->role;

    if (wanted == SWARM__V1__NODE_ROLE__MANAGER) {
        /* Promoted again while its demotion was under way: a Raft id that was removed never comes
         * back, so that the demotion is finished first. */
        if (n->n->manager != NULL && consensus_is_removed(r->consensus, n->n->manager->raft_id))
            write_role(n, SWARM__V1__NODE_ROLE__WORKER, x);
        else if (n->n->role != wanted)
            write_role(n, wanted, x);
        else if (address_of(r, n)[0] != '\0' && strcmp(address_of(r, n), n->n->manager->addr) != 0)
            write_address(n, address_of(r, n), x);
        else
            yield_before_reboot(r, n);
        return;
    }
    if (n->n->role == SWARM__V1__NODE_ROLE__WORKER && n->n->manager == NULL)
        return;
    if (n->n->manager != NULL && is_member(r, n->n->manager->raft_id))
        leave_raft(r, n, n->n->manager->raft_id);
    else
        write_role(n, SWARM__V1__NODE_ROLE__WORKER, x);
}

/* The node's age was recorded with an earlier leader's clock, which may have been wrong. So the
 * node is removed only after this manager has itself been the leader for that long. */
static void forget_abandoned(struct roles *r, const struct view_node *n, struct txn *x)
{
    int64_t now = sw_now_ns();

    if (((int64_t)uv_now(r->o.loop) - r->since_ms) * SW_NS_PER_MS < ABANDONED_NS ||
        !node_was_never_here(n->n) || now - (int64_t)n->n->meta->created_ns < ABANDONED_NS ||
        (n->n->manager != NULL && is_member(r, n->n->manager->raft_id)))
        return;
    log_info("node=%s was admitted and never came: its record goes", n->o->id);
    node_remove(x, r->o.view, n, now);
}

static bool has_begun_change(const struct roles *r, const struct txn *x)
{
    return r->busy || txn_len(x) > 0;
}

/* Continues after the node that was examined last. */
static void sweep_abandoned(struct roles *r, struct txn *x)
{
    for (unsigned i = 0; i < SWEEP_NODES && !has_begun_change(r, x); i++) {
        const struct view_object *o = view_after(r->o.view, VIEW_NODE, r->swept);

        r->swept = o != NULL ? o->key : 0;
        if (o == NULL)
            return;
        forget_abandoned(r, view_as_node(o), x);
    }
}

static void look(struct roles *r, struct txn *x)
{
    r->n_members = consensus_members(r->consensus, r->members, CONSENSUS_MEMBERS_MAX);
    view_each_manager(node, r->o.view)
    {
        if (has_begun_change(r, x))
            return;
        look_at_node(r, node, x);
    }
    sweep_abandoned(r, x);
    for (size_t i = 0; !has_begun_change(r, x) && i < r->n_members; i++) {
        uint64_t member = r->members[i].member;

        /* A member that is joining has its node written before it is added: none is missed here. */
        if (member != r->self && node_of_member(r, member) == NULL)
            leave_raft(r, NULL, member);
    }
}

static int64_t step(void *arg, struct txn *x)
{
    struct roles *r = arg;

    if (!r->busy)
        look(r, x);
    return LOOK_MS;
}

static bool on_change(void *arg, const struct view_change *c)
{
    (void)arg;
    return c->kind == VIEW_NODE && ((c->before != NULL && view_node_is_manager(c->before)) ||
                                    (c->after != NULL && view_node_is_manager(c->after)));
}

static void start(void *arg)
{
    struct roles *r = arg;
    struct consensus_status st;

    r->consensus = *r->o.consensus;
    consensus_status(r->consensus, &st);
    r->self = st.member;
    r->since_ms = (int64_t)uv_now(r->o.loop);
    r->leading = true;
}

static void stop(void *arg)
{
    ((struct roles *)arg)->leading = false;
}

const struct leader_loop_ops roles_loop_ops = {
    .start = start, .stop = stop, .on_change = on_change, .step = step, .free = sw_free
};

struct roles *roles_new(struct leader_loop *loop, const struct roles_options *o)
{
    struct roles *r = sw_calloc(1, sizeof(*r));

    r->o = *o;
    r->loop = loop;
    return r;
}
