/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/model_reboot.h"

#include <assert.h>

#include "common/base/alloc.h"
#include "manager/view/node/reboot.h"
#include "proto/pb.h"

void model_reboot_plan(struct model *m, uint64_t node, int64_t timeout_ns)
{
    struct txn *x = model_begin(m);
    Swarm__V1__Node *n = txn_edit_node(x, view_node(m->view, node));

    pb_set_string(&n->status->boot_id, "1");
    n->reboot = pb_new(&swarm__v1__node_reboot__descriptor);
    pb_set_string(&n->reboot->boot_id, "1");
    n->reboot->since_ns = (uint64_t)m->now_ns;
    n->reboot->until_ns = (uint64_t)(m->now_ns + timeout_ns);
    model_commit(m, x);
}

void model_reboot_stop(struct model *m, uint64_t node)
{
    struct txn *x = model_begin(m);
    Swarm__V1__NodeReboot *reboot = txn_edit_node(x, view_node(m->view, node))->reboot;

    assert(reboot->stage == REBOOT_STAGE(PREPARED));
    reboot->stage = REBOOT_STAGE(STOPPING);
    reboot->stopping_ns = (uint64_t)m->now_ns;
    model_commit(m, x);
}

void model_reboot_return(struct model *m, uint64_t node)
{
    struct txn *x = model_begin(m);
    Swarm__V1__NodeStatus *status = txn_edit_node(x, view_node(m->view, node))->status;

    pb_set_string(&status->boot_id, "2");
    status->state = NODE_STATE(READY);
    status->since_ns = (uint64_t)m->now_ns;
    model_commit(m, x);
}

void model_reboot_end(struct model *m, uint64_t node)
{
    struct txn *x = model_begin(m);

    pb_free(sw_steal(txn_edit_node(x, view_node(m->view, node))->reboot));
    model_commit(m, x);
}
