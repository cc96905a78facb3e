/* SPDX-License-Identifier: Apache-2.0
 * mtu.h - path MTU discovery for one route, without ICMP (RFC 8899). Pure.
 *
 * Sizes are those of sealed packets: the UDP payload, not counting what a relay adds.
 *
 *   IDLE --begin, a size is known--> CONFIRM --acknowledged--> IDLE
 *     \                                 | three probes lost, or it is time to try larger sizes
 *      \--begin, none is known--> TRY_MAX --lost--> SEARCH --three rounds without progress--> IDLE
 *
 * A round of SEARCH probes the confirmed size plus 1, 2, 4, 8 and so on. Every acknowledgement
 * raises the confirmed size, so a lost probe only delays the result.
 *
 * Unlike RFC 8899, a new peer has no limit until the first probe is lost, because nearly all paths
 * carry what the interfaces do. */
#ifndef SWARM_AGENT_NET_NETD_PATH_MTU_H
#define SWARM_AGENT_NET_NETD_PATH_MTU_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PATH_MTU_BASE      1192u /* fits IPv6's minimum of 1280 bytes, even through a relay */
#define PATH_MTU_ROUND_MAX 17u   /* probes in one round */

enum path_mtu_phase { PATH_MTU_IDLE, PATH_MTU_CONFIRM, PATH_MTU_TRY_MAX, PATH_MTU_SEARCH };

struct path_mtu {   /* all zero: nothing is known, and there is no limit */
    uint16_t limit; /* what senders may send; 0: anything */
    uint16_t size;  /* the largest that is confirmed; 0: none */
    uint16_t max;   /* the largest that is of use */
    enum path_mtu_phase phase;
    unsigned rounds;       /* in this phase, since the last progress */
    int64_t raise_ms;      /* when larger sizes are tried again */
    int64_t raise_wait_ms; /* the last distance to that time */
};

/** path_mtu_begin() - confirm or find the size, up to @max bytes, unless that is under way. */
void path_mtu_begin(struct path_mtu *m, uint16_t max);
/** path_mtu_round() - start the next round; the probes of the last one count as lost.
 * Return: the number of @sizes to probe now, 0 if the work is done. */
size_t path_mtu_round(struct path_mtu *m, int64_t now_ms, uint16_t sizes[PATH_MTU_ROUND_MAX]);
/** path_mtu_acked() - a probe of @size bytes has arrived. Sizes that are never probed are ignored. */
void path_mtu_acked(struct path_mtu *m, uint16_t size, int64_t now_ms);

#endif
