/* SPDX-License-Identifier: Apache-2.0
 * echo.c - see echo.h.
 *
 * After a rollback the process is replaced. Skipping counters would not do, because a reused
 * nonce can reveal the authentication key. If the snapshot's epochs have been retired, no
 * heartbeat is accepted, and the next session brings new keys anyway. */
#include "agent/net/netd/packet/echo.h"

#include "agent/net/netd/packet/wire.h"
#include "common/crypto/vtep_kdf.h"

static uint64_t cookie_of(const struct vtep_echo *e, uint64_t sequence)
{
    uint8_t mac[SW_KEY_BYTES];

    sw_vtep_subkey(e->key, sequence, mac);
    return sequence << 32 | vtep_le32(mac);
}

void vtep_echo_write(const struct vtep_echo *e, uint8_t out[VTEP_ECHO_BYTES])
{
    vtep_put_le64(out, e->issued);
    vtep_put_le64(out + 8, e->received);
}

void vtep_echo_read(struct vtep_echo *e, const uint8_t in[VTEP_ECHO_BYTES])
{
    /* If two workers race here, the next heartbeat corrects the result. */
    if (vtep_le64(in) > e->received)
        e->received = vtep_le64(in);
    e->echoed = vtep_le64(in + 8);
}

bool vtep_echo_tick(struct vtep_echo *e)
{
    const uint64_t echoed = e->echoed;

    if (echoed == e->issued)
        e->issued = cookie_of(e, (echoed >> 32) + 1);
    return echoed > e->issued && echoed == cookie_of(e, echoed >> 32);
}
