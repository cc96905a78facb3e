/* SPDX-License-Identifier: Apache-2.0
 * protocol.c - one function for each state. Each returns true if it has changed the configuration. */
#include "manager/volume/replicated/protocol.h"

#include "manager/volume/replicated/rules.h"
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

void replica_note_report(Swarm__V1__ReplicaReport *report, const Swarm__V1__ReplicaReport *previous)
{
    report->set_back_pairing = previous != NULL ? previous->set_back_pairing : 0;
    if (previous == NULL || !report->has_positions || previous->paired < report->set_back_pairing)
        return;
    if (report->paired < previous->paired ||
        (report->paired == previous->paired && report->carried_kib < previous->carried_kib))
        report->set_back_pairing = previous->paired;
}

/* Rule 18. This is also true after most power cuts, because the stored position lags. */
static bool has_lost_position(const Swarm__V1__ReplicaConfig *c,
                              const Swarm__V1__ReplicaReport *report)
{
    return report != NULL && c->pairing != 0 && report->set_back_pairing == c->pairing;
}

bool replica_is_rolled_back(const Swarm__V1__ReplicaConfig *c,
                            const Swarm__V1__ReplicaReport *report)
{
    const Swarm__V1__ReplicaReport__Status status = replica_status(c, report);

    return has_lost_position(c, report) && c->state >= REPLICA_STATE(SYNCING) &&
           c->state <= REPLICA_STATE(SWITCHING) &&
           (status == REPLICA_STATUS(READY) || status == REPLICA_STATUS(CURRENT));
}

bool replica_both_reported(const struct replica_input *in)
{
    return in->primary != NULL && in->standby != NULL;
}

bool replica_is_compared(const Swarm__V1__ReplicaConfig *c, const Swarm__V1__ReplicaReport *primary)
{
    const uint64_t verify = replica_in_effect(c).verify;

    return verify != 0 && replica_status(c, primary) == REPLICA_STATUS(READY) &&
           primary->verified == verify;
}

static bool enter(Swarm__V1__ReplicaConfig *c, Swarm__V1__ReplicaConfig__State state)
{
    c->epoch++;
    c->state = state;
    c->disconnect = false;
    c->accept_outdated = false;
    c->compare = c->keep_image = false;
    c->basis = 0;
    if (state == REPLICA_STATE(CREATING) || state == REPLICA_STATE(SYNCING)) {
        c->pairing = c->epoch;
        c->proven = true;
        c->doubted = false;
        c->keep = 0;
    }
    if (state == REPLICA_STATE(PROTECTED)) {
        c->min_paired = c->pairing;
        c->min_closed = c->ended = c->primary_kib = c->standby_kib = 0;
    } else if (state != REPLICA_STATE(SWITCHING)) {
        c->verify = 0;
    }
    c->recreate = state == REPLICA_STATE(CREATING) ? c->epoch : 0;
    if (state == REPLICA_STATE(PENDING))
        c->primary = c->standby = 0;
    return true;
}

static void swap_roles(Swarm__V1__ReplicaConfig *c)
{
    uint64_t former = c->primary;

    c->primary = c->standby;
    c->standby = former;
}

/* Rule 15: the copy of @report, which is the primary's by now, must stay as new as it has reported. */
static bool continue_alone(Swarm__V1__ReplicaConfig *c, const Swarm__V1__ReplicaReport *report)
{
    c->min_closed = report->closed;
    c->ended = report->closed_kib != 0 ? report->closed : 0;
    c->primary_kib = report->closed_kib;
    c->standby_kib = c->ended != 0 ? report->acknowledged_kib : 0;
    return enter(c, REPLICA_STATE(SINGLE));
}

static bool fail_over(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    swap_roles(c);
    return continue_alone(c, in->standby);
}

/* Rule 14: a copy that closes its pairing in this state proves nothing by that. */
static bool recover(Swarm__V1__ReplicaConfig *c)
{
    (void)enter(c, REPLICA_STATE(RECOVERING));
    c->proven = false;
    c->compare = true;
    return true;
}

static bool disconnect(Swarm__V1__ReplicaConfig *c)
{
    if (c->disconnect)
        return false;
    c->epoch++;
    c->disconnect = true;
    return true;
}

/* Rule 18. The record keeps this for the next leader, which lacks the earlier reports. */
static bool exclude_standby(Swarm__V1__ReplicaConfig *c)
{
    c->proven = false;
    c->doubted = c->disconnect = true;
    c->epoch++;
    return true;
}

/* Rule 17. */
static bool keep_marked_blocks(Swarm__V1__ReplicaConfig *c)
{
    c->keep = ++c->epoch;
    c->doubted = true;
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
    /* Rule 18: it would pair a second time, without the writes of the first. */
    if (has_lost_position(c, in->primary) || has_lost_position(c, in->standby))
        return enter(c, REPLICA_STATE(PENDING));
    if (replica_status(c, in->primary) == REPLICA_STATUS(READY))
        return enter(c, c->standby != 0 ? REPLICA_STATE(PROTECTED) : REPLICA_STATE(SINGLE));
    if (in->primary_down || in->standby_down || in->timed_out ||
        replica_status(c, in->primary) == REPLICA_STATUS(DETACHED) ||
        replica_status(c, in->standby) == REPLICA_STATUS(DETACHED))
        return enter(c, REPLICA_STATE(PENDING));
    return false;
}

/* Rules 14 and 18: the primary's bitmap lists all that the standby lacks. */
static bool may_sync_partly(const Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    return c->proven && !c->accept_outdated && !in->recreate_standby &&
           in->standby->closed == c->pairing && !has_lost_position(c, in->standby) &&
           (c->ended != c->pairing || in->standby->closed_kib >= c->standby_kib);
}

static bool single(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    /* A pairing has an epoch of its own, so none has closed the one before `recreate`. */
    const uint64_t basis = c->recreate != 0 ? c->recreate - 1 : c->pairing;

    /* Until the primary has mounted its copy, the other one may be all that is left. */
    if (in->primary_down || replica_status(c, in->primary) != REPLICA_STATUS(READY))
        return false;
    if (in->wanted_standby != c->standby) {
        c->standby = in->wanted_standby;
        (void)enter(c, REPLICA_STATE(SINGLE));
        /* Rule 13: this node may have an old copy, for which the primary has no bitmap. */
        c->accept_outdated = true;
        c->keep = 0;
        return true;
    }
    if (in->standby_down || !in->may_pair ||
        replica_status(c, in->standby) != REPLICA_STATUS(READY))
        return false;
    /* Rule 17: the connection has ended a comparison before the primary had reported these marks. */
    if (in->wants_verify && in->standby->marked_blocks != 0 && c->keep == 0 && c->recreate == 0 &&
        !c->accept_outdated)
        return keep_marked_blocks(c);
    if (c->recreate == 0 && !may_sync_partly(c, in)) {
        c->recreate = ++c->epoch;
        c->keep_image = !in->recreate_standby;
        return true;
    }
    (void)enter(c, REPLICA_STATE(SYNCING));
    c->basis = basis;
    c->compare = true;
    return true;
}

static bool syncing(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    Swarm__V1__ReplicaReport__Status status = replica_status(c, in->primary);

    /* Rule 18: until the seal, DRBD reconnects to a node that was rolled back, and trusts its bitmap. */
    if (has_lost_position(c, in->primary))
        return recover(c);
    if (status == REPLICA_STATUS(READY) && has_lost_position(c, in->standby) && !c->doubted)
        return exclude_standby(c);
    if (status == REPLICA_STATUS(READY))
        return enter(c, REPLICA_STATE(PROTECTED));
    if (status == REPLICA_STATUS(CURRENT))
        return continue_alone(c, in->primary);
    /* Rule 8: the resynchronization may have ended, and the primary's disk may have failed then. */
    if (status == REPLICA_STATUS(DETACHED))
        return recover(c);
    if (in->standby_down || in->timed_out || in->wanted_standby != c->standby ||
        replica_status(c, in->standby) == REPLICA_STATUS(DETACHED))
        return disconnect(c);
    return false;
}

/* Rule 17. Both copies are READY. The resynchronization after a disconnect copies the marked blocks. */
static bool compare_copies(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    const bool marked = in->primary->marked_blocks != 0;

    if (c->verify == 0) {
        if (c->proven && !in->wants_verify && !marked)
            return false;
        c->verify = ++c->epoch;
        c->doubted = !c->proven;
        return true;
    }
    if (marked && c->keep == 0)
        return keep_marked_blocks(c);
    if (!replica_is_compared(c, in->primary) || (c->keep != 0 && !in->may_repair))
        return false;
    c->proven = true;
    c->verify = 0;
    if (c->keep == 0) {
        c->doubted = false;
        c->epoch++;
        return true;
    }
    if (in->only_written) {
        c->keep = 0;
        c->doubted = false;
    }
    return disconnect(c);
}

/* Rule 18, for a primary that is CURRENT. A standby cannot have received more than that has sent. */
static bool check_and_continue(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    const bool is_behind = in->standby != NULL && in->primary->has_positions &&
                           in->standby->paired == c->pairing &&
                           in->standby->carried_kib > in->primary->carried_kib;

    /* Data that was lost in a reconnect before the seal also makes the positions differ. So this must not
     * make the volume depend on a standby that may be gone. */
    if (!in->standby_down && is_behind && replica_status(c, in->standby) == REPLICA_STATUS(CURRENT))
        return recover(c);
    if (!in->standby_down && in->awaits_standby && (is_behind || in->standby == NULL))
        return false;
    return continue_alone(c, in->primary);
}

static bool protected_pair(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    Swarm__V1__ReplicaReport__Status primary = replica_status(c, in->primary);
    Swarm__V1__ReplicaReport__Status standby = replica_status(c, in->standby);
    bool primary_lost = in->primary_down || primary == REPLICA_STATUS(DETACHED);
    bool ready = primary == REPLICA_STATUS(READY) && standby == REPLICA_STATUS(READY) &&
                 !in->primary_down && !in->standby_down;

    if (replica_is_rolled_back(c, in->primary))
        return recover(c);
    if (replica_is_rolled_back(c, in->standby) && (c->proven || !c->doubted))
        return exclude_standby(c);
    if (primary == REPLICA_STATUS(CURRENT) && !in->primary_down)
        return check_and_continue(c, in);
    if (standby == REPLICA_STATUS(CURRENT) && !c->doubted && !in->standby_down &&
        (primary_lost || in->timed_out))
        return fail_over(c, in);
    if (primary == REPLICA_STATUS(DETACHED) &&
        (standby == REPLICA_STATUS(DETACHED) || (standby == REPLICA_STATUS(CURRENT) && c->doubted)))
        return recover(c);
    /* A standby that is down is no reason: its kernel may still be replicating. */
    if (primary_lost ? !in->standby_down : in->wanted_standby != c->standby)
        return disconnect(c);
    if (c->disconnect)
        return false;
    if (c->state == REPLICA_STATE(PROTECTED))
        return ready && (compare_copies(c, in) ||
                         (in->wants_switch && !c->doubted && enter(c, REPLICA_STATE(SWITCHING))));
    /* Rule 17: the connection could end before the next report of the marked blocks. */
    if (ready && c->verify != 0 && in->primary->marked_blocks != 0 && !c->doubted)
        return compare_copies(c, in);
    if (!in->wants_switch || c->doubted || (ready && in->primary->marked_blocks != 0))
        return enter(c, REPLICA_STATE(PROTECTED));
    if (!ready)
        return false;
    swap_roles(c);
    return enter(c, REPLICA_STATE(PROTECTED));
}

/* Rule 16, for two EXAMINED copies. */
static bool standby_is_newer(const Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    const Swarm__V1__ReplicaReport *primary = in->primary;
    const Swarm__V1__ReplicaReport *standby = in->standby;

    if (primary->paired != c->pairing)
        return true;
    /* Neither descends from the other if the primary was rolled back, and has begun the pairing again. */
    if (standby->generation != primary->generation &&
        (standby->parent == primary->generation || primary->parent == standby->generation))
        return standby->parent == primary->generation;
    /* A doubted standby cannot take over, so the lag of a stored position must not count against the primary. */
    return (c->doubted ? standby->earlier_kib : standby->position_kib) > primary->position_kib;
}

/* Rule 16, for a standby that seems newer. The primary has not seen the end of the resynchronization.
 * Either it was set back, or it has continued in the same generation and its position lags. */
static bool is_ambiguous(const Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    return c->min_paired != c->pairing && in->primary->parent != 0 &&
           in->primary->generation == in->standby->generation;
}

static bool recovering(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    Swarm__V1__ReplicaReport__Status primary = replica_status(c, in->primary);
    Swarm__V1__ReplicaReport__Status standby = replica_status(c, in->standby);
    bool examined = primary == REPLICA_STATUS(EXAMINED) && standby == REPLICA_STATUS(EXAMINED);

    if (primary == REPLICA_STATUS(CURRENT) || (examined && !standby_is_newer(c, in)))
        return continue_alone(c, in->primary);
    if (standby == REPLICA_STATUS(STALE))
        return enter(c, REPLICA_STATE(SINGLE));
    if (!c->doubted &&
        (standby == REPLICA_STATUS(CURRENT) || (examined && !is_ambiguous(c, in)) ||
         (standby == REPLICA_STATUS(EXAMINED) && primary == REPLICA_STATUS(SET_BACK))))
        return fail_over(c, in);
    /* A node connects once in each epoch. */
    return in->timed_out && !in->primary_down && !in->standby_down &&
           !(c->compare && replica_both_reported(in)) && recover(c);
}

static bool make_transition(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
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

bool replica_advance(Swarm__V1__ReplicaConfig *c, const struct replica_input *in)
{
    const Swarm__V1__ReplicaConfig was = replica_in_effect(c);
    Swarm__V1__ReplicaConfig next = was;

    if (!make_transition(&next, in))
        return false;
    replica_assert_transition(&was, &next, in);
    next.proof_epoch = next.epoch;
    *c = next;
    return true;
}

static void add_epochs(Swarm__V1__ReplicaConfig *c, uint64_t n)
{
    *c = replica_in_effect(c);
    c->epoch += n;
    c->proof_epoch = c->epoch;
}

void replica_next_epoch(Swarm__V1__ReplicaConfig *c)
{
    add_epochs(c, 1);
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

/* After a restart, a copy stays down until the record is confirmed. So one that is mounted or connected has
 * been running since it stored its configuration, and its disk was not set back. */
static bool has_kept_running(const Swarm__V1__ReplicaReport *report)
{
    return report->total_bytes != 0 || report->connected;
}

/* Return: true if @report shows that its node has stored no newer configuration, or if every node that
 * could have used one has reported. */
static bool confirms(const Swarm__V1__ReplicaReport *report, bool all_reported)
{
    return has_copy(report) && (all_reported || has_kept_running(report));
}

/* Rule 11: in these states, the next restore may hear only from the primary. */
static void skip_epochs(Swarm__V1__ReplicaConfig *c)
{
    add_epochs(c, REPLICA_EPOCH_GAP);
    c->hold_standby = c->state == REPLICA_STATE(SINGLE) || c->state == REPLICA_STATE(SYNCING);
}

bool replica_confirm(Swarm__V1__ReplicaConfig *c, const struct replica_input *in, bool all_reported)
{
    const uint64_t was_epoch = c->epoch;

    if (c->state <= REPLICA_STATE(CREATING)) {
        if (!all_reported)
            return false;
        (void)enter(c, REPLICA_STATE(PENDING));
    } else if (!confirms(in->primary, all_reported) ||
               (c->state != REPLICA_STATE(SINGLE) && !confirms(in->standby, all_reported))) {
        return false;
    }
    skip_epochs(c);
    replica_assert_epochs_skipped(was_epoch, c);
    return true;
}

void replica_force(Swarm__V1__ReplicaConfig *c, uint64_t node)
{
    const uint64_t was_epoch = c->epoch;

    if (node != c->primary)
        c->standby = c->primary;
    c->primary = node;
    *c = replica_without_proofs(c);
    (void)enter(c, REPLICA_STATE(SINGLE));
    skip_epochs(c);
    c->accept_outdated = true;
    replica_assert_epochs_skipped(was_epoch, c);
}
