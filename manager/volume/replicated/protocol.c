/* SPDX-License-Identifier: Apache-2.0
 * protocol.c - one function for each state. Each returns true if it has changed the configuration. */
#include "manager/volume/replicated/protocol.h"

#include "proto/replica_config.h"

/* A diverged copy may have the same epoch by coincidence. */
static bool has_stored(const Swarm__V1__ReplicaConfig *c, const Swarm__V1__ReplicaReport *report)
{
    return report != NULL && report->accepted->epoch == c->epoch &&
           report->accepted->promoted_ns == c->promoted_ns;
}

bool replica_is_diverged(const Swarm__V1__ReplicaConfig *c, const Swarm__V1__ReplicaReport *report)
{
    return report != NULL &&
           replica_has_diverged(report->accepted->promoted_ns, report->accepted->confirmed_ns, c);
}

Swarm__V1__ReplicaReport__Status replica_status(const Swarm__V1__ReplicaConfig *c,
                                                const Swarm__V1__ReplicaReport *report)
{
    /* Rule 1: of two requests in one epoch, only the first is granted. */
    return has_stored(c, report) ? report->status : REPLICA_STATUS(WORKING);
}

static bool enter(Swarm__V1__ReplicaConfig *c, Swarm__V1__ReplicaConfig__State state)
{
    c->epoch++;
    c->state = state;
    c->disconnect = false;
    c->accept_outdated = false;
    if (state == REPLICA_STATE(CREATING) || state == REPLICA_STATE(SYNCING))
        c->pairing = c->epoch;
    c->recreate = state == REPLICA_STATE(CREATING) ? c->epoch : 0;
    if (state == REPLICA_STATE(PENDING))
        c->primary = c->standby = 0;
    return true;
}

static bool swap_roles(Swarm__V1__ReplicaConfig *c, Swarm__V1__ReplicaConfig__State state)
{
    uint64_t former = c->primary;

    c->primary = c->standby;
    c->standby = former;
    return enter(c, state);
}

static bool disconnect(Swarm__V1__ReplicaConfig *c)
{
    if (c->disconnect)
        return false;
    c->epoch++;
    c->disconnect = true;
    return true;
}

static bool pending(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    if (in->wanted_primary == 0)
        return false;
    c->primary = in->wanted_primary;
    c->standby = in->wanted_standby;
    return enter(c, REPLICA_STATE(CREATING));
}

static bool creating(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    if (replica_status(c, in->primary) == REPLICA_STATUS(READY))
        return enter(c, c->standby != 0 ? REPLICA_STATE(PROTECTED) : REPLICA_STATE(SINGLE));
    if (in->primary_down || in->standby_down || in->timed_out ||
        replica_status(c, in->primary) == REPLICA_STATUS(DETACHED) ||
        replica_status(c, in->standby) == REPLICA_STATUS(DETACHED))
        return enter(c, REPLICA_STATE(PENDING));
    return false;
}

static bool single(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    /* Until the primary has mounted its copy, the other one may be all that is left. */
    if (in->primary_down || replica_status(c, in->primary) != REPLICA_STATUS(READY))
        return false;
    if (in->wanted_standby != c->standby) {
        c->standby = in->wanted_standby;
        (void)enter(c, REPLICA_STATE(SINGLE));
        /* Rule 13: this node may have an old copy, for which the primary has no bitmap. */
        c->accept_outdated = true;
        return true;
    }
    if (in->standby_down || !in->may_pair ||
        replica_status(c, in->standby) != REPLICA_STATUS(READY))
        return false;
    if ((in->recreate_standby || c->accept_outdated) && c->recreate == 0) { /* rule 13 */
        c->recreate = ++c->epoch;
        return true;
    }
    return enter(c, REPLICA_STATE(SYNCING));
}

static bool syncing(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    Swarm__V1__ReplicaReport__Status status = replica_status(c, in->primary);

    if (status == REPLICA_STATUS(READY))
        return enter(c, REPLICA_STATE(PROTECTED));
    if (status == REPLICA_STATUS(CURRENT))
        return enter(c, REPLICA_STATE(SINGLE));
    /* Rule 8: the resynchronization may have ended, and the primary's disk may have failed then. */
    if (status == REPLICA_STATUS(DETACHED))
        return enter(c, REPLICA_STATE(RECOVERING));
    if (in->standby_down || in->timed_out || in->wanted_standby != c->standby ||
        replica_status(c, in->standby) == REPLICA_STATUS(DETACHED))
        return disconnect(c);
    return false;
}

static bool protected_pair(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    Swarm__V1__ReplicaReport__Status primary = replica_status(c, in->primary);
    Swarm__V1__ReplicaReport__Status standby = replica_status(c, in->standby);
    bool primary_lost = in->primary_down || primary == REPLICA_STATUS(DETACHED);
    bool ready = primary == REPLICA_STATUS(READY) && standby == REPLICA_STATUS(READY) &&
                 !in->primary_down && !in->standby_down;

    if (primary == REPLICA_STATUS(CURRENT) && !in->primary_down)
        return enter(c, REPLICA_STATE(SINGLE));
    if (standby == REPLICA_STATUS(CURRENT) && !in->standby_down && (primary_lost || in->timed_out))
        return swap_roles(c, REPLICA_STATE(SINGLE));
    if (primary == REPLICA_STATUS(DETACHED) && standby == REPLICA_STATUS(DETACHED))
        return enter(c, REPLICA_STATE(RECOVERING));
    /* A standby that is down is no reason: its kernel may still be replicating. */
    if (primary_lost ? !in->standby_down : in->wanted_standby != c->standby)
        return disconnect(c);
    if (c->disconnect)
        return false;
    if (c->state == REPLICA_STATE(PROTECTED))
        return ready && in->wants_switch && enter(c, REPLICA_STATE(SWITCHING));
    if (!in->wants_switch)
        return enter(c, REPLICA_STATE(PROTECTED));
    return ready && swap_roles(c, REPLICA_STATE(PROTECTED));
}

static bool recovering(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    if (replica_status(c, in->primary) == REPLICA_STATUS(CURRENT) ||
        replica_status(c, in->standby) == REPLICA_STATUS(STALE))
        return enter(c, REPLICA_STATE(SINGLE));
    if (replica_status(c, in->standby) == REPLICA_STATUS(CURRENT))
        return swap_roles(c, REPLICA_STATE(SINGLE));
    /* A node connects once in each epoch. */
    return in->timed_out && !in->primary_down && !in->standby_down &&
           enter(c, REPLICA_STATE(RECOVERING));
}

bool replica_advance(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    static bool (*const states[])(Swarm__V1__ReplicaConfig *, const struct replica_input *) = {
        [REPLICA_STATE(PENDING)] = pending,
        [REPLICA_STATE(CREATING)] = creating,
        [REPLICA_STATE(SINGLE)] = single,
        [REPLICA_STATE(SYNCING)] = syncing,
        [REPLICA_STATE(PROTECTED)] = protected_pair,
        [REPLICA_STATE(SWITCHING)] = protected_pair,
        [REPLICA_STATE(RECOVERING)] = recovering,
    };

    if (c->hold_standby && has_stored(c, in->primary)) {
        c->hold_standby = false;
        c->epoch++;
        return true;
    }
    return c->state < REPLICA_STATE(REMOVING) && states[c->state](c, in);
}

/* ---- after a restore (rule 9) ---------------------------------------------------------------- */

bool replica_catch_up(Swarm__V1__ReplicaConfig *c, const Swarm__V1__ReplicaReport *report)
{
    ProtobufCMessage base = c->base;

    /* Rule 12: a higher epoch is not newer if @c has diverged from it. */
    if (report->accepted->epoch <= c->epoch ||
        replica_has_diverged(c->promoted_ns, c->confirmed_ns, report->accepted))
        return false;
    *c = *report->accepted;
    c->base = base;
    return true;
}

/* A node that has deleted its copy no longer knows which epochs it has accepted. */
static bool has_copy(const Swarm__V1__ReplicaReport *report)
{
    return report != NULL && report->image_bytes != 0;
}

/* Rule 11: in these states, the next restore may hear only from the primary. */
static void skip_epochs(Swarm__V1__ReplicaConfig *c)
{
    c->epoch += REPLICA_EPOCH_GAP;
    c->hold_standby = c->state == REPLICA_STATE(SINGLE) || c->state == REPLICA_STATE(SYNCING);
}

bool replica_confirm(Swarm__V1__ReplicaConfig *c, const struct replica_input *in, bool all_reported)
{
    if (c->state <= REPLICA_STATE(CREATING)) {
        if (!all_reported)
            return false;
        (void)enter(c, REPLICA_STATE(PENDING));
    } else if (!has_copy(in->primary) ||
               (c->state != REPLICA_STATE(SINGLE) && !has_copy(in->standby))) {
        return false;
    }
    skip_epochs(c);
    return true;
}

void replica_force(Swarm__V1__ReplicaConfig *c, uint64_t node)
{
    if (node != c->primary)
        c->standby = c->primary;
    c->primary = node;
    (void)enter(c, REPLICA_STATE(SINGLE));
    skip_epochs(c);
    c->accept_outdated = true;
}
