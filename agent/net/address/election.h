/* SPDX-License-Identifier: Apache-2.0
 * election.h - decide whether this node holds one address. README.md has the rules. Pure.
 *
 * Time is counted in probes, so a node whose event loop has stalled does not conclude that the
 * holder was silent. */
#ifndef SWARM_AGENT_NET_ADDRESS_ELECTION_H
#define SWARM_AGENT_NET_ADDRESS_ELECTION_H

#include <stdbool.h>

#include "agent/net/address/service.h"
#include "swarm/v1/address.pb-c.h"

#define ADDRESS_ROLE(x)  SWARM__V1__ADDRESS_ORDER__ROLE__##x
#define ELECTION_TICK_MS 250

struct election { /* {0} at first */
    bool holds;
    uint64_t epoch;
    unsigned misses;        /* consecutive probes that nobody else has answered */
    unsigned answers;       /* consecutive probes that somebody else has answered */
    unsigned announcements; /* still to be sent, one in each tick; the caller counts them down */
    unsigned handover;      /* ticks until a replaced holder releases the address */
    bool heard;             /* somebody else has answered in this epoch */
    bool offering;     /* the node offers the address; the caller sends an offer in each tick */
    unsigned offers;   /* ticks in which another holder has offered it, without a pause */
    bool offer_missed; /* there was no offer in the last tick */
    unsigned accepted; /* ticks for which the holder that has offered it may still answer */
};

struct election_probe {
    bool answered;                /* by another machine, since the last tick */
    bool higher_mac;              /* that machine's MAC address is higher than ours */
    bool connected;               /* this node has a session with the leader */
    bool offered;                 /* another machine has offered the address, since the last tick */
    enum address_service service; /* of this node */
};

/** election_order() - the leader has sent @order. Stored orders are not passed here. */
void election_order(struct election *e, const Swarm__V1__AddressOrder *order);
/** election_adopt() - the address was already on the interface when swarmd started. */
void election_adopt(struct election *e, const Swarm__V1__AddressOrder *order);
/** election_tick() - apply the result of one probe. For an order with a hook, nothing is probed. */
void election_tick(struct election *e, const Swarm__V1__AddressOrder *order,
                   struct election_probe probe);
/** election_withdraw() - the node cannot hold the address at present. */
void election_withdraw(struct election *e);
/** election_is_sole_holder() - true if the node holds the address, and the last probe found no other holder. */
bool election_is_sole_holder(const struct election *e);
/** election_is_blocked() - true if the node should hold the address, but another machine keeps answering. */
bool election_is_blocked(const struct election *e, const Swarm__V1__AddressOrder *order);
/** election_is_unanswered() - true if the node stands by for a holder that has never answered it. */
bool election_is_unanswered(const struct election *e, const Swarm__V1__AddressOrder *order);
/** election_offer_ticks() - for how long an offer must last until the standby of @rank accepts it. */
unsigned election_offer_ticks(unsigned rank);

#endif
