// uses: agent_net
/* SPDX-License-Identifier: Apache-2.0
 * fuzz_net_diff.c - differences of a network table from a manager, and a saved journal.
 *
 * The input is a sequence of NetworkTableDiff, each preceded by its length in one byte. They go
 * through a replica into an index, as on a node. The whole input is also read as a journal. */
#include <assert.h>

#include "agent/net/model/rules.h"
#include "agent/net/model/table_index.h"
#include "agent/net/table_journal.h"
#include "proto/pb.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void update_index(struct replica *replica, struct table_index **index,
                         struct rules_balancers *vips, struct rules_balancers *mesh)
{
    const struct rules_vip_net net = { .ip6 = true };
    SW_CLEANUP(sw_buf_fini) struct sw_buf bytes = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTableDiff *d = NULL;
    SW_CLEANUP(table_free_ptr) struct table *old = NULL;
    SW_CLEANUP(table_free_ptr) struct table *new = NULL;
    struct sw_err err;

    assert(replica_read(replica, REPLICA_KERNEL, SIZE_MAX, &bytes) == 0);
    assert(pb_unpack(&swarm__v1__network_table_diff__descriptor, bytes.data, bytes.len, &d, &err) ==
           0);
    if (d->complete) {
        table_index_free(sw_steal(*index));
        assert(table_index_new(index, d, 1, NULL, &err) == 0);
        rules_vip_base(&bytes, vips, true, 7);
        rules_mesh_base(&bytes, mesh, "swgw", true, 7);
        return;
    }
    table_index_change(*index, d, &old, &new);
    rules_vip(&bytes, vips, &net, old, new);
    rules_mesh(&bytes, mesh, old, new);
    rules_isolation(&bytes, old, new);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(replica_free_ptr) struct replica *replica = replica_new_table(7);
    SW_CLEANUP(table_index_free_ptr) struct table_index *index = NULL;
    SW_CLEANUP(rules_balancers_fini) struct rules_balancers vips = { 0 };
    SW_CLEANUP(rules_balancers_fini) struct rules_balancers mesh = { 0 };
    const struct sw_buf journal = { .data = (uint8_t *)(uintptr_t)data, .len = size };
    const struct sw_buf snapshot = SW_BUF_INIT;
    struct sw_err err;

    for (size_t at = 0; at < size && data[at] < size - at; at += 1u + data[at]) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__NetworkTableDiff *d = NULL;

        if (pb_unpack(&swarm__v1__network_table_diff__descriptor, data + at + 1, data[at], &d,
                      &err) == 0 &&
            replica_apply_table(replica, d, &err) == 0 &&
            replica_has_unread(replica, REPLICA_KERNEL))
            update_index(replica, &index, &vips, &mesh);
    }
    assert(table_journal_replay(replica, &snapshot, &journal, &err) == 0);
    return 0;
}
