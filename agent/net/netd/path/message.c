/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/path/message.h"

#include <string.h>

#include "agent/net/netd/packet/wire.h"

void path_msg_encode(const struct path_msg *m, uint8_t out[PATH_MSG_BYTES])
{
    out[0] = (uint8_t)m->type;
    out[1] = (uint8_t)m->way;
    out[2] = m->flags;
    out[3] = m->addr.ip.len;
    vtep_put_be16(out + 4, m->addr.port);
    vtep_put_be16(out + 6, m->size);
    vtep_put_le64(out + 8, m->nonce);
    vtep_put_le64(out + 16, m->time_us);
    vtep_put_le64(out + 24, m->relay);
    memcpy(out + 32, m->addr.ip.b, sizeof(m->addr.ip.b));
}

bool path_msg_decode(const uint8_t *p, size_t n, struct path_msg *out)
{
    if (n < PATH_MSG_BYTES || (p[0] != PATH_PROBE && p[0] != PATH_ACK) || p[1] > PATH_RELAY ||
        (p[3] != 0 && p[3] != 4 && p[3] != 16) || (p[1] == PATH_RELAY) != (vtep_le64(p + 24) != 0))
        return false;
    *out = (struct path_msg){
        .type = (enum path_msg_type)p[0],
        .way = (enum path_way)p[1],
        .flags = p[2],
        .size = vtep_be16(p + 6),
        .nonce = vtep_le64(p + 8),
        .time_us = vtep_le64(p + 16),
        .relay = vtep_le64(p + 24),
        .addr = { .ip.len = p[3], .port = vtep_be16(p + 4) },
    };
    memcpy(out->addr.ip.b, p + 32, p[3]);
    return true;
}
