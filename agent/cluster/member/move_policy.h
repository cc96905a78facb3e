/* SPDX-License-Identifier: Apache-2.0
 * move_policy.h - decides when a running node replaces its lost address, and by which. Pure.
 *
 * An address may be missing for a while during a DHCP renewal or a restart of the network. Any
 * address that the interface has ever had next to it may be a floating one, which will move to
 * another machine. A new address is therefore preferred, and the others are a last resort. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_MOVE_POLICY_H
#define SWARM_AGENT_CLUSTER_MEMBER_MOVE_POLICY_H

#include <stddef.h>

#include "common/base/ip.h"

#define MOVE_NEW_MS          10000  /* for which a new address must be the only choice */
#define MOVE_SECONDARY_MS    600000 /* likewise for one that was there next to the lost one */
#define MOVE_SECONDARIES_MAX 32u    /* once as many are known, no address counts as new */

struct move_policy { /* all zero: nothing has been seen */
    struct sw_ip secondaries[MOVE_SECONDARIES_MAX];
    size_t n_secondaries;
    struct sw_ip choice; /* empty: there is none */
    int64_t chosen_ms;
};

/** move_policy_present() - the node has its address @own, and its interface has the @n @addrs. */
void move_policy_present(struct move_policy *p, struct sw_ip own, const struct sw_ip *addrs,
                         size_t n);
/** move_policy_missing() - the node lacks its address, and its interface has the @n @addrs. Call it
 * regularly while that lasts. @now_ms is monotonic.
 *
 * Return: the address to move to; an empty one to keep waiting. */
struct sw_ip move_policy_missing(struct move_policy *p, const struct sw_ip *addrs, size_t n,
                                 int64_t now_ms);

#endif
