/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/address/election.h"

#include "common/base/macro.h"

#define HOLDER_MISSES   2
#define MISSES_PER_RANK 4
#define ANNOUNCEMENTS   3
#define HANDOVER_TICKS  40 /* the leader replaces a new holder that is down by then */
#define RELEASE_TICKS   4
#define BLOCKED_ANSWERS 8
#define LAST_RANKS      4 /* added to the rank of a standby that cannot serve; there are no more */
#define ACCEPTED_TICKS  8
#define SILENT_MISSES   8
#define COUNT_MAX       1000u

static void take(struct election *e)
{
    *e = (struct election){
        .holds = true, .epoch = e->epoch, .heard = e->heard, .announcements = ANNOUNCEMENTS
    };
}

void election_withdraw(struct election *e)
{
    *e = (struct election){ .epoch = e->epoch, .heard = e->heard };
}

void election_order(struct election *e, const Swarm__V1__AddressOrder *order)
{
    const bool is_new = order->epoch != e->epoch;

    e->epoch = order->epoch;
    e->heard = e->heard && !is_new;
    if (order->role == ADDRESS_ROLE(HOLDER)) {
        e->handover = 0;
        if (is_new && order->preempt)
            take(e);
    } else if (is_new && !e->holds) {
        e->misses = 0; /* the new holder goes first */
    } else if (is_new && e->handover == 0) {
        e->handover = HANDOVER_TICKS;
    }
    if (!order->moving)
        e->handover = SW_MIN(e->handover, (unsigned)RELEASE_TICKS);
}

void election_adopt(struct election *e, const Swarm__V1__AddressOrder *order)
{
    e->holds = true;
    if (order->role == ADDRESS_ROLE(CHECK) && order->moving)
        e->handover = HANDOVER_TICKS;
}

/* How many answers of another holder make this one yield. Two holders always differ by at least two,
 * because their ticks are not in phase. */
static unsigned tolerated_answers(const Swarm__V1__AddressOrder *order, struct election_probe probe)
{
    const bool recorded = order->role == ADDRESS_ROLE(HOLDER);
    unsigned priority;

    if (probe.connected)
        priority = recorded ? 3 : 2;
    else /* the recorded holder was probably away, or no standby would have taken over */
        priority = recorded ? 0 : 1;
    return 4 * priority + (probe.higher_mac ? 1 : 3);
}

static bool must_yield(struct election *e, const Swarm__V1__AddressOrder *order,
                       struct election_probe probe)
{
    if (e->handover > 0)
        return --e->handover == 0 || probe.answered;
    if (order->role == ADDRESS_ROLE(CHECK))
        return true;
    if (e->offering)
        return probe.answered;
    return e->answers >= tolerated_answers(order, probe);
}

/* The leader says that the holder has the address, so the network does not pass the probes. If the
 * holder has failed instead, the leader replaces it. */
static bool has_never_heard(const struct election *e, const Swarm__V1__AddressOrder *order)
{
    return order->role == ADDRESS_ROLE(STANDBY) && order->confirmed && !e->heard;
}

static bool may_take(const struct election *e, const Swarm__V1__AddressOrder *order,
                     struct election_probe probe)
{
    const unsigned later = probe.service == ADDRESS_CANNOT_SERVE ? LAST_RANKS : 0;

    if (order->role == ADDRESS_ROLE(HOLDER))
        return e->misses >= HOLDER_MISSES;
    if (probe.connected && has_never_heard(e, order))
        return false;
    return order->role == ADDRESS_ROLE(STANDBY) &&
           e->misses / MISSES_PER_RANK >= (uint64_t)order->rank + later;
}

unsigned election_offer_ticks(unsigned rank)
{
    return MISSES_PER_RANK * (SW_MIN(rank, COUNT_MAX) + 1);
}

/* The ticks of two nodes are not in phase, so one of them may pass without an offer. */
static void count_offers(struct election *e, struct election_probe probe)
{
    if (probe.service != ADDRESS_SERVES || (!probe.offered && e->offer_missed))
        e->offers = 0;
    else if (probe.offered || e->offers > 0)
        e->offers = SW_MIN(e->offers + 1, COUNT_MAX);
    e->offer_missed = !probe.offered;
}

static bool may_accept(const struct election *e, const Swarm__V1__AddressOrder *order)
{
    return order->role != ADDRESS_ROLE(CHECK) && e->offers >= election_offer_ticks(order->rank);
}

void election_tick(struct election *e, const Swarm__V1__AddressOrder *order,
                   struct election_probe probe)
{
    /* Neighbors may have learned the address from the holder that has just yielded. */
    if (e->holds && e->handover == 0 && e->answers > 0 && !probe.answered)
        e->announcements = ANNOUNCEMENTS;
    e->answers = probe.answered ? SW_MIN(e->answers + 1, COUNT_MAX) : 0;
    e->misses = probe.answered ? 0 : SW_MIN(e->misses + 1, COUNT_MAX);
    e->heard = e->heard || probe.answered;
    count_offers(e, probe);
    if (e->accepted > 0 && --e->accepted > 0 && e->handover == 0) {
        e->answers = SW_MIN(e->answers, 1u);
    } else if (e->holds && must_yield(e, order, probe)) {
        election_withdraw(e);
    } else if (!e->holds && may_take(e, order, probe)) {
        take(e);
    } else if (!e->holds && may_accept(e, order)) {
        take(e);
        e->accepted = ACCEPTED_TICKS;
    }
    e->offering = probe.service == ADDRESS_CANNOT_SERVE && election_is_sole_holder(e);
}

bool election_is_unanswered(const struct election *e, const Swarm__V1__AddressOrder *order)
{
    return !e->holds && has_never_heard(e, order) && e->misses >= SILENT_MISSES;
}

bool election_is_sole_holder(const struct election *e)
{
    return e->holds && e->handover == 0 && e->misses > 0;
}

bool election_is_blocked(const struct election *e, const Swarm__V1__AddressOrder *order)
{
    return order->role == ADDRESS_ROLE(HOLDER) && !e->holds && e->answers >= BLOCKED_ANSWERS;
}
