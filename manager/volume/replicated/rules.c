/* SPDX-License-Identifier: Apache-2.0
 * rules.c - uses no predicate of protocol.c, so that a mistake there is not repeated here. Epochs are
 * compared by their difference, which also holds for a stored one that is about to wrap around. */
#include "manager/volume/replicated/rules.h"

#include <assert.h>

#include "common/base/macro.h"

#define TO(x) (1u << REPLICA_STATE(x))

struct change {
    const Swarm__V1__ReplicaConfig *was, *is;
    const Swarm__V1__ReplicaReport *primary,
        *standby; /* the roles of @was; NULL unless of its epoch */
};

static const Swarm__V1__ReplicaReport *of_epoch(const Swarm__V1__ReplicaConfig *c,
                                                const Swarm__V1__ReplicaReport *report)
{
    /* The protocol ignores a diverged copy that has the same epoch by coincidence. */
    return report != NULL && report->accepted->epoch == c->epoch &&
                   report->accepted->promoted_ns == c->promoted_ns
               ? report
               : NULL;
}

static bool reports(const Swarm__V1__ReplicaReport *report, Swarm__V1__ReplicaReport__Status status)
{
    return report != NULL && report->status == status;
}

static bool enters(const struct change *c, Swarm__V1__ReplicaConfig__State state)
{
    return c->is->state == state && c->was->state != state;
}

static bool are_both(const struct change *c, Swarm__V1__ReplicaReport__Status status)
{
    return reports(c->primary, status) && reports(c->standby, status);
}

static bool changes_primary(const struct change *c)
{
    return c->is->primary != c->was->primary && c->is->state > REPLICA_STATE(CREATING);
}

/* Rule 1, and the table of states. No state after CREATING leads back to it, which would format the copies. */
static void assert_next_epoch(const struct change *c)
{
    static const unsigned next_states[] = {
        [REPLICA_STATE(PENDING)] = TO(CREATING),
        [REPLICA_STATE(CREATING)] = TO(PENDING) | TO(SINGLE) | TO(PROTECTED),
        [REPLICA_STATE(SINGLE)] = TO(SYNCING),
        [REPLICA_STATE(SYNCING)] = TO(SINGLE) | TO(PROTECTED) | TO(RECOVERING),
        [REPLICA_STATE(PROTECTED)] = TO(SINGLE) | TO(SWITCHING) | TO(RECOVERING),
        [REPLICA_STATE(SWITCHING)] = TO(SINGLE) | TO(PROTECTED) | TO(RECOVERING),
        [REPLICA_STATE(RECOVERING)] = TO(SINGLE),
    };

    assert(c->is->epoch - c->was->epoch == 1);
    assert(c->is->state == c->was->state || ((size_t)c->was->state < SW_ARRAY_LEN(next_states) &&
                                             next_states[c->was->state] & 1u << c->is->state));
}

/* Rules 3 and 8: only a report of this epoch makes a copy the one that counts. */
static void assert_chosen_copy_is_current(const struct change *c)
{
    const bool recovers = c->was->state == REPLICA_STATE(RECOVERING);
    const bool examined = recovers && are_both(c, REPLICA_STATUS(EXAMINED));

    if (changes_primary(c)) {
        assert(c->is->primary == c->was->standby);
        assert(c->was->state >= REPLICA_STATE(PROTECTED));
        if (c->is->state == REPLICA_STATE(PROTECTED))
            assert(c->was->state == REPLICA_STATE(SWITCHING) && are_both(c, REPLICA_STATUS(READY)));
        else
            assert(reports(c->standby, REPLICA_STATUS(CURRENT)) || examined ||
                   (recovers && reports(c->standby, REPLICA_STATUS(EXAMINED)) &&
                    reports(c->primary, REPLICA_STATUS(SET_BACK))));
    } else if (enters(c, REPLICA_STATE(SINGLE)) && c->was->state != REPLICA_STATE(CREATING) &&
               c->was->primary != c->was->standby) {
        assert(reports(c->primary, REPLICA_STATUS(CURRENT)) || examined ||
               (recovers && reports(c->standby, REPLICA_STATUS(STALE))));
    }
}

/* Rule 5: the primary reports READY only after the seal. */
static void assert_protection_is_reported(const struct change *c)
{
    if (enters(c, REPLICA_STATE(PROTECTED)) && c->was->state != REPLICA_STATE(SWITCHING))
        assert(reports(c->primary, REPLICA_STATUS(READY)));
}

/* Rule 11. */
static void assert_standby_stays_held(const struct change *c)
{
    assert(!c->was->hold_standby || c->is->hold_standby || c->primary != NULL);
}

/* Rules 13 and 14. */
static void assert_resync_has_basis(const struct change *c)
{
    if (c->was->state == REPLICA_STATE(SINGLE) && c->is->standby != c->was->standby)
        assert(c->is->accept_outdated && c->is->recreate == 0);
    if (c->is->state == REPLICA_STATE(SINGLE) && c->is->recreate != 0 &&
        c->is->recreate != c->was->recreate)
        assert(are_both(c, REPLICA_STATUS(READY)));
    if (enters(c, REPLICA_STATE(SYNCING))) {
        assert(are_both(c, REPLICA_STATUS(READY)));
        assert(c->was->recreate != 0 || (c->was->proven && !c->was->accept_outdated &&
                                         c->standby->closed == c->was->pairing));
    }
    assert(!enters(c, REPLICA_STATE(RECOVERING)) || !c->is->proven);
}

/* Rule 15. */
static void assert_reported_state_is_recorded(const struct change *c)
{
    const Swarm__V1__ReplicaReport *chosen = changes_primary(c) ? c->standby : c->primary;

    if (enters(c, REPLICA_STATE(SINGLE)) && c->was->state != REPLICA_STATE(CREATING) &&
        c->was->primary != c->was->standby && reports(chosen, REPLICA_STATUS(CURRENT)))
        assert(c->is->min_closed == chosen->closed);
    assert(!enters(c, REPLICA_STATE(PROTECTED)) || c->is->min_paired == c->is->pairing);
}

/* Rule 16. */
static void assert_newer_copy_wins(const struct change *c)
{
    if (c->was->state != REPLICA_STATE(RECOVERING) || c->is->state != REPLICA_STATE(SINGLE) ||
        c->was->primary == c->was->standby || !are_both(c, REPLICA_STATUS(EXAMINED)))
        return;
    if (c->primary->paired != c->was->pairing)
        assert(changes_primary(c));
    else if (c->standby->generation != c->primary->generation &&
             (c->standby->parent == c->primary->generation ||
              c->primary->parent == c->standby->generation))
        assert(changes_primary(c) == (c->standby->parent == c->primary->generation));
    else if (!c->was->doubted)
        assert(changes_primary(c) == (c->standby->position_kib > c->primary->position_kib));
}

/* Rule 17. */
static void assert_doubted_standby_stays_standby(const struct change *c)
{
    assert(!c->was->doubted || !changes_primary(c));
    if (c->is->keep != 0 && c->is->keep != c->was->keep)
        assert(c->is->doubted);
}

/* Rule 18. */
static void assert_rolled_back_copy_does_not_count(const struct change *c)
{
    const Swarm__V1__ReplicaReport *chosen = changes_primary(c) ? c->standby : c->primary;

    if ((c->was->state == REPLICA_STATE(PROTECTED) || c->was->state == REPLICA_STATE(SWITCHING)) &&
        (changes_primary(c) || enters(c, REPLICA_STATE(SINGLE))) && c->was->pairing != 0 &&
        c->was->primary != c->was->standby)
        assert(chosen != NULL && chosen->set_back_pairing != c->was->pairing);
    if (enters(c, REPLICA_STATE(SYNCING)) && c->was->recreate == 0 &&
        c->was->ended == c->was->pairing)
        assert(c->standby != NULL && c->standby->closed_kib >= c->was->standby_kib);
}

void replica_assert_transition(const Swarm__V1__ReplicaConfig *was,
                               const Swarm__V1__ReplicaConfig *is, const struct replica_input *in)
{
    const struct change c = { was, is, of_epoch(was, in->primary), of_epoch(was, in->standby) };

    assert_next_epoch(&c);
    assert_chosen_copy_is_current(&c);
    assert_protection_is_reported(&c);
    assert_standby_stays_held(&c);
    assert_resync_has_basis(&c);
    assert_reported_state_is_recorded(&c);
    assert_newer_copy_wins(&c);
    assert_doubted_standby_stays_standby(&c);
    assert_rolled_back_copy_does_not_count(&c);
}

/* Rule 11. */
void replica_assert_epochs_skipped(uint64_t was_epoch, const Swarm__V1__ReplicaConfig *is)
{
    assert(is->epoch - was_epoch >= REPLICA_EPOCH_GAP);
    assert(is->hold_standby ||
           (is->state != REPLICA_STATE(SINGLE) && is->state != REPLICA_STATE(SYNCING)));
}
