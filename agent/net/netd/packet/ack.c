/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netd/packet/ack.h"

#include <string.h>

#include "agent/net/netd/packet/wire.h"

#define TCP_ACK 0x10u

/* None, or timestamps only, laid out as all systems do (RFC 7323, appendix A). */
static bool plain_options(const uint8_t *tcp, size_t n)
{
    static const uint8_t stamp[] = { 1, 1, 8, 10 };

    return n == 20 || (n == 32 && memcmp(tcp + 20, stamp, sizeof(stamp)) == 0);
}

bool vtep_ack_is_plain(const uint8_t *p, size_t n, const struct vtep_frame *f)
{
    const uint8_t *tcp = p + f->l4;

    return f->proto == VTEP_L4_TCP && !f->v6 && n == f->payload &&
           vtep_be16(p + f->l3 + 2) == n - f->l3 && tcp[13] == TCP_ACK && (tcp[12] & 15) == 0 &&
           plain_options(tcp, n - f->l4);
}

enum vtep_ack_verdict vtep_ack_judge(const uint8_t *p, size_t n, const struct vtep_frame *f,
                                     const uint8_t *old, size_t old_len)
{
    struct vtep_frame g;
    const uint8_t *tcp = p + f->l4, *old_tcp;

    if (!vtep_frame_parse(old, old_len, &g) || g.proto != VTEP_L4_TCP || g.v6)
        return VTEP_ACK_OTHER;
    old_tcp = old + g.l4;
    /* Stations and VLAN tags; addresses; ports. */
    if (memcmp(p, old, f->l3) != 0 || memcmp(p + f->l3 + 12, old + g.l3 + 12, 8) != 0 ||
        memcmp(tcp, old_tcp, 4) != 0)
        return VTEP_ACK_OTHER;
    /* Type of service, too: each marks how its own way was. */
    if (old_len != n || !vtep_ack_is_plain(old, old_len, &g) || old[g.l3 + 1] != p[f->l3 + 1] ||
        memcmp(tcp + 4, old_tcp + 4, 4) != 0 ||
        (int32_t)(vtep_be32(tcp + 8) - vtep_be32(old_tcp + 8)) <= 0)
        return VTEP_ACK_KEEP;
    return VTEP_ACK_REPLACE;
}
