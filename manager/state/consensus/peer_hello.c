/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/state/consensus/peer_hello.h"

#include <endian.h>
#include <string.h>

#include "common/base/alloc.h"

#define HELLO_BYTES 17

int peer_hello_send(struct sw_rpc_stream *s, char kind, uint64_t from, uint64_t to)
{
    const uint64_t ids[] = { htole64(from), htole64(to) };
    uint8_t hello[HELLO_BYTES] = { (uint8_t)kind };
    struct sw_err err;

    memcpy(hello + 1, ids, sizeof(ids));
    return sw_rpc_stream_send(s, hello, sizeof(hello), &err);
}

char peer_hello_read(const uint8_t *bytes, size_t len, uint64_t *from, uint64_t *to)
{
    if (len != HELLO_BYTES || (bytes[0] != HELLO_MAIN && bytes[0] != HELLO_BULK))
        return 0;
    memcpy(from, bytes + 1, sizeof(*from));
    memcpy(to, bytes + 1 + sizeof(*from), sizeof(*to));
    *from = le64toh(*from);
    *to = le64toh(*to);
    return (char)bytes[0];
}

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
    bytes[0] = PREFACE_MARK;
    (void)protobuf_c_message_pack(msg, bytes + 1);
    r = sw_rpc_stream_send(s, bytes, len, &err);
    explicit_bzero(bytes, len);
    sw_free(bytes);
    if (r >= 0)
        *told = edition;
    return r;
}
