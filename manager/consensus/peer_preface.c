/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/consensus/peer_preface.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"

int peer_preface_send(struct sw_rpc_stream *s, const struct raft_peers_options *o, uint64_t member,
                      uint64_t *told)
{
    uint64_t edition = *told;
    const ProtobufCMessage *msg = o->preface != NULL ? o->preface(o->arg, member, &edition) : NULL;
    struct sw_err err;
    uint8_t *bytes;
    size_t len;
    int r;

    if (msg == NULL)
        return 0;
    len = 1 + protobuf_c_message_get_packed_size(msg);
    bytes = sw_malloc(len);
    if (bytes == NULL)
        return -ENOMEM;
    bytes[0] = PREFACE_MARK;
    (void)protobuf_c_message_pack(msg, bytes + 1);
    r = sw_rpc_stream_send(s, bytes, len, &err);
    explicit_bzero(bytes, len);
    sw_free(bytes);
    if (r >= 0)
        *told = edition;
    return r;
}
