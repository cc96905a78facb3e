/* SPDX-License-Identifier: Apache-2.0
 * message.h - probes and their acknowledgements: the plaintext of a path message (packet/wire.h).
 *
 *    0  type             enum path_msg_type
 *    1  way              enum path_way, by which the probe was sent
 *    2  flags            PATH_F_*; unknown ones are ignored
 *    3  address length   0, 4 or 16
 *    4  port, u16 BE
 *    6  size, u16 BE     in an acknowledgement, the size of the probe's packet
 *    8  nonce, u64 LE    chosen by the probe's sender, repeated in the acknowledgement
 *   16  time, u64 LE     likewise, in microseconds of that sender's clock
 *   24  relay, u64 LE    the relaying node if the way is PATH_RELAY, otherwise 0
 *   32  address, 16 bytes
 *   48  padding, in probes of the path MTU */
#ifndef SWARM_AGENT_NET_NETD_PATH_MESSAGE_H
#define SWARM_AGENT_NET_NETD_PATH_MESSAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/ip.h"

#define PATH_MSG_BYTES 48u

#define PATH_F_SEARCH   0x01u /* the sender is looking for a route, or for a better one */
#define PATH_F_FAILED   0x02u /* its route has stopped working */
#define PATH_F_INVITED  0x04u /* the receiver's probe started this search */
#define PATH_F_NAT      0x08u /* the sender is behind NAT */
#define PATH_F_STOPPING 0x10u /* in an acknowledgement: the sender is stopping its tasks */

enum path_msg_type { PATH_PROBE = 1, PATH_ACK = 2 };

/* How packets travel to a peer, in order of preference. */
enum path_way {
    PATH_PLAIN,     /* from each worker's own port to the peer's advertised address */
    PATH_DATA_PORT, /* from the data port, so that NATs and firewalls see one two-way flow */
    PATH_RELAY,     /* through a third node */
};

struct path_addr {
    struct sw_ip ip; /* empty: there is no address */
    uint16_t port;
};

struct path_msg {
    enum path_msg_type type;
    enum path_way way;
    uint8_t flags;
    uint16_t size;
    uint64_t nonce;
    uint64_t time_us;
    uint64_t relay;
    /* In an acknowledgement, the source address of the probe. In a relayed probe, the address at
     * which the relay sees the sender; the receiver cannot verify that, and only probes it. */
    struct path_addr addr;
};

static inline bool path_addr_equal(struct path_addr a, struct path_addr b)
{
    return a.port == b.port && sw_ip_equal(a.ip, b.ip);
}

/** path_msg_encode() - write @m to @out. */
void path_msg_encode(const struct path_msg *m, uint8_t out[PATH_MSG_BYTES]);
/** path_msg_decode() - read a message from @n bytes. Return: false if they are malformed. */
bool path_msg_decode(const uint8_t *p, size_t n, struct path_msg *out);

#endif
