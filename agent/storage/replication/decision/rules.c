/* SPDX-License-Identifier: Apache-2.0
 * rules.c - uses no predicate of decision.c, so that a mistake there is not repeated here. */
#include "agent/storage/replication/decision/rules.h"

#include <assert.h>

#include "proto/replica_config.h"

#define STATE(x)  SWARM__V1__REPLICA_CONFIG__STATE__##x
#define STATUS(x) SWARM__V1__REPLICA_REPORT__STATUS__##x

struct choice {
    const Swarm__V1__ReplicaConfig *config; /* in effect */
    bool is_primary;                        /* according to @config */
    const struct replica_facts *f;
    const struct replica_decision *d;
};

static bool only_takes_down(const struct replica_decision *d)
{
    return (d->step == REPLICA_WAIT || d->step == REPLICA_ABANDON || d->step == REPLICA_UNMOUNT ||
            d->step == REPLICA_DEMOTE || d->step == REPLICA_CLOSE ||
            d->step == REPLICA_DISCONNECT || d->step == REPLICA_DOWN) &&
           (d->status == STATUS(WORKING) || d->status == STATUS(DETACHED));
}

/* True if the peer may have acknowledged writes together with this copy. */
static bool is_paired(const struct choice *c)
{
    return c->config->state == STATE(PROTECTED) || c->config->state == STATE(SWITCHING) ||
           (c->config->state == STATE(SYNCING) && c->f->paired == c->config->pairing);
}

/* Rule 6, and invariant 3 of agent/storage/replication: only REPLICA_ABANDON gives up a suspended primary. */
static void assert_safe_take_down(const struct replica_facts *f, const struct replica_decision *d)
{
    if (d->step == REPLICA_DOWN)
        assert(f->link == REPLICA_STANDALONE && !f->primary);
    if (d->step == REPLICA_UNMOUNT || d->step == REPLICA_DEMOTE)
        assert(!f->suspended && (!f->in_use || !f->mounted));
}

/* Rules 1, 9, 11 and 12, and invariant 5 of agent/storage/replication. */
static void assert_order_counts(const struct choice *c, bool hold)
{
    const struct replica_decision *d = c->d;

    if (hold)
        assert(d->step == REPLICA_WAIT && d->status == STATUS(WORKING));
    else if (replica_has_diverged(c->f->promoted_ns, c->f->confirmed_ns, c->config))
        assert(only_takes_down(d) && !d->usable);
    else if (c->config->epoch < c->f->accepted)
        assert(d->step == REPLICA_WAIT && d->status == STATUS(WORKING));
    if (d->step == REPLICA_DELETE)
        assert(c->config->state == STATE(REMOVING) && !c->f->up);
    else if (d->step == REPLICA_ACCEPT)
        assert(c->is_primary || !c->config->hold_standby);
    else if (!only_takes_down(d) || d->usable)
        assert(c->config->epoch == c->f->accepted);
}

/* Rule 2. */
static void assert_only_single_writes_alone(const struct choice *c)
{
    const bool is_single = c->config->state == STATE(SINGLE);

    if (c->d->step == REPLICA_PROMOTE || c->d->usable)
        assert(c->is_primary);
    if (c->d->step == REPLICA_RESUME)
        assert(c->is_primary && is_single);
    if (c->d->step == REPLICA_PROMOTE && c->d->force)
        assert(is_single || (c->config->state == STATE(CREATING) && c->config->standby == 0));
}

/* Rules 3, 4, 8 and 15. */
static void assert_current_copy_stayed_attached(const struct choice *c)
{
    const struct replica_facts *f = c->f;

    if (!is_paired(c))
        return;
    assert(c->d->step != REPLICA_UP);
    if (c->d->status != STATUS(CURRENT))
        return;
    assert(f->up && f->disk == REPLICA_DISK_UP_TO_DATE && f->connection == c->config->pairing);
    assert(f->link == REPLICA_STANDALONE);
    assert(f->closed == f->paired || f->paired != f->connection || f->paired == 0);
}

/* Rule 5. */
static void assert_ready_pair_is_sealed(const struct choice *c)
{
    if (c->d->status == STATUS(READY) &&
        (c->config->state == STATE(SYNCING) ||
         (c->config->state == STATE(CREATING) && c->config->standby != 0)))
        assert(c->is_primary && c->f->sealed && c->f->link == REPLICA_CONNECTED &&
               c->f->disk == REPLICA_DISK_UP_TO_DATE && c->f->peer_disk == REPLICA_DISK_UP_TO_DATE);
}

/* Rules 7, 13 and 17: the steps that give up the data of a copy. */
static void assert_only_replaceable_data_is_lost(const struct choice *c)
{
    const Swarm__V1__ReplicaConfig *config = c->config;
    const struct replica_facts *f = c->f;
    const bool prepares = config->state == STATE(SINGLE) && !c->is_primary;

    if (c->d->step == REPLICA_OUTDATE || (c->d->step == REPLICA_CONNECT && c->d->discard))
        assert(config->state == STATE(SYNCING) && !c->is_primary && f->paired != config->pairing);
    if (c->d->step == REPLICA_FORMAT || c->d->step == REPLICA_SKIP_SYNC)
        assert(config->state == STATE(CREATING));
    if (c->d->step == REPLICA_CREATE)
        assert((config->state == STATE(CREATING) || prepares) &&
               (f->image_bytes == 0 || f->created < config->recreate));
    if (prepares && c->d->status == STATUS(READY))
        assert(f->created >= config->recreate);
    if (prepares && (c->d->step == REPLICA_CREATE || c->d->status == STATUS(READY)))
        assert(f->image_bytes == 0 || f->kept >= config->keep || f->created >= config->keep);
}

/* Rules 14 to 16. */
static void assert_set_back_copy_is_not_used(const struct choice *c)
{
    const Swarm__V1__ReplicaConfig *config = c->config;
    const struct replica_facts *f = c->f;

    if (c->d->step == REPLICA_CLOSE)
        assert(f->up && f->disk != REPLICA_DISK_NONE && f->link == REPLICA_STANDALONE &&
               f->connection == f->paired);
    if (c->d->step == REPLICA_CONNECT && c->d->discard)
        assert(f->closed == config->basis || f->created > config->basis);
    if (c->d->step == REPLICA_UP && c->is_primary && config->state != STATE(CREATING))
        assert(f->paired >= config->min_paired && f->closed >= config->min_closed);
    if (config->state == STATE(RECOVERING) && config->compare)
        assert(c->d->step != REPLICA_CONNECT);
}

void replica_assert_decision(const Swarm__V1__ReplicaOrder *order, const struct replica_facts *f,
                             const struct replica_decision *d)
{
    Swarm__V1__ReplicaConfig config;
    struct choice c = { .config = &config, .f = f, .d = d };

    assert_safe_take_down(f, d);
    if (order == NULL) {
        assert(only_takes_down(d) && !d->usable);
        return;
    }
    config = replica_in_effect(order->config);
    c.is_primary = order->node == config.primary;
    assert_order_counts(&c, order->hold);
    assert_only_single_writes_alone(&c);
    assert_current_copy_stayed_attached(&c);
    assert_ready_pair_is_sealed(&c);
    assert_only_replaceable_data_is_lost(&c);
    assert_set_back_copy_is_not_used(&c);
}
