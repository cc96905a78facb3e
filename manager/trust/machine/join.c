/* SPDX-License-Identifier: Apache-2.0
 * join.c - finds the former node of a machine that joins, decides whether it may be replaced, and replaces it. */
#include <assert.h>
#include <string.h>

#include "common/base/time.h"
#include "manager/trust/machine/machine.h"
#include "manager/trust/machine/replace.h"
#include "manager/view/each.h"
#include "manager/view/node/machine.h"
#include "manager/view/node/removal.h"
#include "manager/view/predicates.h"
#include "manager/volume/machine.h"
#include "proto/machine.h"
#include "proto/pb.h"

/* How long a node that was admitted may take to open its first session, before a join from another address replaces it. */
static constexpr int64_t FIRST_SESSION_NS = 20 * SW_NS_PER_S;
static constexpr uint32_t FIRST_RELEASE_WITH_KEYS = 17;

static bool has_same_address(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    return node_peer_addr(a)[0] != '\0' && strcmp(node_peer_addr(a), node_peer_addr(b)) == 0;
}

static bool can_prove(const Swarm__V1__Node *n)
{
    return node_proved_machine(n) != 0 || n->description == nullptr ||
           n->description->release >= FIRST_RELEASE_WITH_KEYS;
}

/* 2.0 admitted clones, so several nodes may have one asserted number. If two of them are absent, either may be the
 * joiner's, and it replaces neither. */
static const struct view_node *find_unproved(const struct machine_join *join,
                                             const Swarm__V1__Node *n)
{
    const struct view_node *running = nullptr;
    const struct view_node *absent = nullptr;
    size_t n_absent = 0;

    view_each_node(each, join->view)
    {
        if (node_asserted_machine(n) == 0 ||
            node_asserted_machine(each->n) != node_asserted_machine(n))
            continue;
        /* A node that was downgraded cannot prove its key. It is admitted only while the cluster is mixed. */
        if (has_same_address(each->n, n) && (node_proved_machine(each->n) == 0 || !can_prove(n)))
            return each;
        if (node_proved_machine(each->n) != 0)
            continue;
        if (join->observe(join->arg, each) & MACHINE_HAS_SESSION) {
            running = each;
        } else {
            absent = each;
            n_absent++;
        }
    }
    return n_absent == 0 ? running : n_absent == 1 ? absent : nullptr;
}

static const struct view_node *find_former(const struct machine_join *join,
                                           const Swarm__V1__Node *n)
{
    const struct view_node *proved = machine_node(join->view, node_proved_machine(n));

    return proved != nullptr ? proved : find_unproved(join, n);
}

/* A disk that was copied under 2.0 has the number of the original, but gets a key of its own. */
static bool shares_asserted_number(const struct view *v, const Swarm__V1__Node *n)
{
    view_each_node(each, v)
    {
        if (node_asserted_machine(n) != 0 &&
            node_asserted_machine(each->n) == node_asserted_machine(n))
            return true;
    }
    return false;
}

static bool is_absent(const struct machine_join *join, const Swarm__V1__Node *former,
                      const Swarm__V1__Node *n)
{
    if (node_is_down(former) || node_reason(former) == NODE_REASON(LEFT) ||
        has_same_address(former, n))
        return true;
    return node_state(former) == SWARM__V1__NODE_STATE__NODE_UNKNOWN &&
           join->now_ns - (int64_t)former->meta->created_ns >= FIRST_SESSION_NS;
}

static int check_former(const struct machine_join *join, const struct view_node *former,
                        const Swarm__V1__Node *n, struct sw_err *err)
{
    const unsigned signs = join->observe(join->arg, former);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__Machine *first = machine_new("", node_peer_addr(former->n), view_node_name(former));

    /* At the same address, the session may be one whose end the leader has yet to notice. */
    if ((signs & MACHINE_HAS_SESSION) && !has_same_address(former->n, n))
        return machine_clone_error(first, err);
    if (signs != 0 || !is_absent(join, former->n, n))
        return machine_undecided_error(first, err);
    /* The machine has given this request up, and has the certificate of a later one. */
    if (node_state(former->n) == SWARM__V1__NODE_STATE__NODE_UNKNOWN &&
        has_same_address(former->n, n) && n->join_made_ns < former->n->join_made_ns &&
        join->now_ns - (int64_t)former->n->meta->created_ns < FIRST_SESSION_NS)
        return sw_err_set(err, SW_E_SEQUENCE, "this machine has sent a later request to join");
    return 0;
}

int machine_join(const struct machine_join *join, Swarm__V1__Node *n, struct txn *x, uint64_t *key,
                 struct sw_err *err)
{
    const struct view_node *former = find_former(join, n);
    const uint64_t machine = node_proved_machine(n);
    struct volume_batch b = { .view = join->view, .now_ns = join->now_ns, .txn = x };
    struct view_object object = { .kind = VIEW_NODE, .msg = n };
    const struct view_node node = { .o = &object, .n = n };
    const struct volume_join volumes = {
        .node = &node,
        .former = former != nullptr ? former->o->key : 0,
        .is_copy = join->is_copy || (former == nullptr && shares_asserted_number(join->view, n)),
    };
    bool has_copies;

    if (former != nullptr && check_former(join, former, n, err) < 0) {
        if (!can_prove(n)) /* it has no "swarm new-identity" */
            (void)sw_err_wrap(err, "upgrade swarm on this machine first");
        pb_free(n);
        return err->code;
    }
    if (former != nullptr) {
        if (node_proved_machine(former->n) == machine)
            node_remove_replaced(x, join->view, former, join->now_ns);
        else
            node_remove(x, join->view, former, join->now_ns);
        replace_inherit(n, former->n);
    }
    object.key = txn_next_key(x);
    has_copies = volume_machine_join(&b, &volumes);
    /* With this time it is declared down if the join breaks off. Otherwise it would be forgotten, with its labels. */
    if (has_copies || (former != nullptr && !node_was_never_here(former->n)))
        n->status->since_ns = (uint64_t)join->now_ns;
    *key = txn_create(x, VIEW_NODE, n);
    assert(*key == object.key);
    if (former != nullptr)
        replace_backup_record(join->view, former, n, x);
    if (machine != 0)
        machine_bind(x, join->view, machine, *key);
    volume_batch_write(&b, false);
    return 0;
}
