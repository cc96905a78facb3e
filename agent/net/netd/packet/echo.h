/* SPDX-License-Identifier: Apache-2.0
 * echo.h - detects that this machine was rolled back to a snapshot with its memory. Does no I/O.
 *
 * Its counters are then back too, so it reuses nonces, and only its peers can know that. Each heartbeat
 * therefore has a cookie, and echoes the highest one that has been received under the same keys. A cookie
 * is a 32-bit sequence number followed by a 32-bit MAC.
 *
 * - The next cookie is issued only when the last one was echoed. A machine that was rolled back thus cannot
 *   catch up, however long it is cut off. The echo of a cookie that it has not issued yet proves the rollback.
 * - Only the issuer has the MAC's key, and it checks one echo a second, so a peer cannot forge that proof. */
#ifndef SWARM_AGENT_NET_NETD_PACKET_ECHO_H
#define SWARM_AGENT_NET_NETD_PACKET_ECHO_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/crypto/keys.h"

#define VTEP_ECHO_BYTES 16u /* the cookie and the echo, u64 LE */

struct vtep_echo { /* secret; one for each pair of start keys */
    uint8_t key[SW_KEY_BYTES];
    _Atomic uint64_t issued, echoed; /* this node's cookies */
    _Atomic uint64_t received;       /* the peer's highest */
};

/** vtep_echo_write(), vtep_echo_read() - its part of a heartbeat that is sent, or was verified. Any thread. */
void vtep_echo_write(const struct vtep_echo *e, uint8_t out[VTEP_ECHO_BYTES]);
void vtep_echo_read(struct vtep_echo *e, const uint8_t in[VTEP_ECHO_BYTES]);
/** vtep_echo_tick() - once a second, on the control thread. Return: true if the machine was rolled back. */
bool vtep_echo_tick(struct vtep_echo *e);

#endif
