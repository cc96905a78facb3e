/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the managers' node list, and the peer addresses that the rate limiter tracks. */
// uses: swarm_rpc
#include <stdlib.h>
#include <string.h>

#include "common/rpc/limiter.h"
#include "common/rpc/node_list.h"
#include "proto/pb.h"

static void node_list(const uint8_t *data, size_t size)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__NodeList *r = NULL;
    struct sw_rpc_peer peer = { .kind = SW_RPC_WORKER, .role = SW_ROLE_WORKER, .serial = 2 };
    struct sw_err err;

    if (pb_unpack(&swarm__v1__node_list__descriptor, data, size, &r, &err) < 0)
        return;
    if (sw_node_list_verify(r, &peer, &err) == 0 && sw_node_list_find(r, &peer) == NULL)
        abort();
    if (peer.role != SW_ROLE_WORKER)
        abort(); /* a node list must never grant a higher role */
}

static void addresses(const uint8_t *data, size_t size)
{
    struct limiter l = { .max = 2, .drain_ms = 3 };
    char *text = strndup((const char *)data, size);
    char *rest = text;

    for (uint64_t now_ms = 0; rest != NULL; now_ms++) {
        const char *address = strsep(&rest, "\n");

        if (address[0] == '-')
            rpc_limiter_pardon(&l, ++address, now_ms);
        else
            rpc_limiter_fail(&l, address, now_ms);
        if (rpc_limiter_blocked(&l, address, now_ms) > l.drain_ms)
            abort();
    }
    free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    node_list(data, size);
    addresses(data, size);
    return 0;
}
