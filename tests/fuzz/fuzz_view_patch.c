// uses: manager_view
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes node patches. The input holds two node descriptions, as a worker may send them, and the
 * second must be restored exactly from its patch against the first. Arbitrary bytes are also
 * applied as a patch. */
#include <stdint.h>
#include <stdlib.h>

#include "common/base/alloc.h"
#include "manager/view/description.h"
#include "manager/view/patch.h"
#include "proto/pb.h"

enum { CLUSTER = 1, NODE, VERSION };

static Swarm__V1__Meta *meta(uint64_t key)
{
    Swarm__V1__Meta *m = pb_new(&swarm__v1__meta__descriptor);
    const uint8_t id[SW_ID_BYTES] = { (uint8_t)key };

    m->key = key;
    m->version = VERSION;
    (void)pb_set_bytes(&m->id, id, sizeof(id));
    return m;
}

static Swarm__V1__Node *node(const uint8_t *data, size_t size)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeDescription *said = NULL;
    Swarm__V1__Node *n = pb_new(&swarm__v1__node__descriptor);
    struct sw_err err;

    n->meta = meta(NODE);
    if (pb_unpack(&swarm__v1__node_description__descriptor, data, size, &said, &err) == 0)
        n->description = pb_clone(said); /* like the leader */
    if (n->description == NULL)
        n->description = pb_new(&swarm__v1__node_description__descriptor);
    return n;
}

static size_t size_of(const void *msg)
{
    return protobuf_c_message_get_packed_size(msg);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    Swarm__V1__Cluster *cluster = pb_new(&swarm__v1__cluster__descriptor);
    Swarm__V1__Transaction *txn = pb_new(&swarm__v1__transaction__descriptor);
    Swarm__V1__Change *c = pb_new(&swarm__v1__change__descriptor);
    Swarm__V1__Node *sent = node(data + size / 2, size - size / 2);
    struct view *v = view_new();
    struct sw_err err;

    cluster->meta = meta(CLUSTER);
    (void)view_load(v, VIEW_CLUSTER, cluster);
    (void)view_load(v, VIEW_NODE, node(data, size / 2));
    c->action = SWARM__V1__CHANGE__ACTION__UPDATE;
    c->expect_version = VERSION;
    c->object_case = SWARM__V1__CHANGE__OBJECT_NODE;
    c->node = pb_clone(sent);
    (void)pb_add(&txn->n_changes, &txn->changes, c);
    patch_shrink(v, txn);
    if (patch_restore(v, txn, &err) < 0 || size_of(c->node) != size_of(sent) ||
        (sent->description->base.n_unknown_fields == 0 && !pb_equal(c->node, sent)))
        abort(); /* unknown fields are reordered by field number */
    pb_free(sw_steal(c->node));
    c->object_case = SWARM__V1__CHANGE__OBJECT_NODE_PATCH;
    if (pb_unpack(&swarm__v1__node_patch__descriptor, data + size / 2, size - size / 2,
                  &c->node_patch, &err) == 0) {
        c->node_patch->key = NODE;
        if (patch_restore(v, txn, &err) == 0)
            (void)view_check(v, txn, &err);
    }
    pb_free(txn);
    pb_free(sent);
    view_free(v);
    return 0;
}
