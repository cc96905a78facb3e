/* SPDX-License-Identifier: Apache-2.0
 * decision.c - one function for each state and role. The numbered rules are those of
 * manager/volume/replicated/README.md. */
#include "agent/storage/replication/decision/decision.h"

#include "agent/storage/replication/decision/rules.h"
#include "proto/replica_config.h"

#define STATE(x)  SWARM__V1__REPLICA_CONFIG__STATE__##x
#define STATUS(x) SWARM__V1__REPLICA_REPORT__STATUS__##x

static struct replica_decision run(enum replica_step step)
{
    return (struct replica_decision){ .step = step };
}

static struct replica_decision report(Swarm__V1__ReplicaReport__Status status)
{
    return (struct replica_decision){ .status = status };
}

static bool is_primary(const Swarm__V1__ReplicaOrder *o)
{
    return o->node == o->config->primary;
}

static bool is_diskless(const struct replica_facts *f)
{
    return f->up && f->disk == REPLICA_DISK_NONE;
}

static bool is_synchronized(const struct replica_facts *f)
{
    return f->link == REPLICA_CONNECTED && f->disk == REPLICA_DISK_UP_TO_DATE &&
           f->peer_disk == REPLICA_DISK_UP_TO_DATE;
}

/* Rule 3: the disk has stayed attached since the two copies were paired. */
static bool is_intact(const Swarm__V1__ReplicaOrder *o, const struct replica_facts *f)
{
    return f->up && !is_diskless(f) && f->connection == o->config->pairing;
}

/* Rule 14: the disk has been attached since the pairing began, and the pairing can write no more. */
static bool must_close(const struct replica_facts *f)
{
    return f->up && !is_diskless(f) && f->link == REPLICA_STANDALONE && f->paired != 0 &&
           f->connection == f->paired && f->closed != f->paired;
}

/* Rule 18: it was rolled back with its memory, and has closed the pairing without its last writes. */
static bool has_closed_early(const Swarm__V1__ReplicaOrder *o, const struct replica_facts *f)
{
    return f->closed == o->config->ended &&
           f->closed_kib < (is_primary(o) ? o->config->primary_kib : o->config->standby_kib);
}

/* Rule 15: it lacks something that it has reported. */
static bool is_set_back(const Swarm__V1__ReplicaOrder *o, const struct replica_facts *f)
{
    return is_primary(o) && f->image_bytes != 0 &&
           (f->paired < o->config->min_paired || f->closed < o->config->min_closed ||
            (f->closed == o->config->min_closed && has_closed_early(o, f)));
}

/* ---- sequences that several states share ----------------------------------------------------- */

static struct replica_decision take_down(const struct replica_facts *f)
{
    if (!f->up)
        return run(REPLICA_WAIT);
    if (f->primary && (f->in_use || f->suspended || is_diskless(f)))
        return run(REPLICA_ABANDON);
    if (f->primary)
        return run(f->mounted ? REPLICA_UNMOUNT : REPLICA_DEMOTE);
    if (must_close(f))
        return run(REPLICA_CLOSE);
    /* Rule 6: an orderly "down" would let the peer continue alone. */
    return run(f->link != REPLICA_STANDALONE ? REPLICA_DISCONNECT : REPLICA_DOWN);
}

static struct replica_decision delete_copy(const struct replica_facts *f)
{
    if (f->up)
        return take_down(f);
    return run(f->accepted != 0 || f->image_bytes != 0 ? REPLICA_DELETE : REPLICA_WAIT);
}

static struct replica_decision give_up(const struct replica_facts *f)
{
    return (struct replica_decision){ .step = take_down(f).step, .status = STATUS(DETACHED) };
}

/* Rule 4: only after the disconnect is it certain that the peer gets no write that this copy lacks. */
static struct replica_decision ask_to_continue_alone(const struct replica_facts *f)
{
    if (f->link != REPLICA_STANDALONE)
        return run(REPLICA_DISCONNECT);
    if (must_close(f))
        return run(REPLICA_CLOSE);
    return f->disk == REPLICA_DISK_UP_TO_DATE ? report(STATUS(CURRENT)) : give_up(f);
}

static struct replica_decision pair(const Swarm__V1__ReplicaOrder *o, bool discard)
{
    return (struct replica_decision){ .step = REPLICA_CONNECT,
                                      .discard = discard,
                                      .checksums = o->config->compare,
                                      .paired = o->config->pairing,
                                      .connection = o->config->pairing };
}

/* Rule 5: the report rests on an observation that was made after the seal. The seal does not wait for the
 * resynchronization: data that a broken connection loses counts only in the sender's position (rule 18). */
static struct replica_decision seal(const struct replica_facts *f)
{
    if (!f->sealed)
        return run(f->link == REPLICA_CONNECTED ? REPLICA_SEAL : REPLICA_WAIT);
    return is_synchronized(f) ? report(STATUS(READY)) : run(REPLICA_WAIT);
}

/* Before the seal, DRBD may still connect. */
static bool pairing_has_failed(const struct replica_facts *f)
{
    return f->suspended || f->link == REPLICA_STANDALONE ||
           (f->sealed && f->link != REPLICA_CONNECTED) ||
           (f->link == REPLICA_CONNECTED && f->peer_disk == REPLICA_DISK_NONE);
}

static struct replica_decision promote(bool force)
{
    return (struct replica_decision){ .step = REPLICA_PROMOTE, .force = force };
}

static struct replica_decision serve(const Swarm__V1__ReplicaOrder *o,
                                     const struct replica_facts *f)
{
    if (!f->mounted)
        return run(REPLICA_MOUNT);
    if (f->fs_error) /* the next mount checks it */
        return run(f->in_use ? REPLICA_WAIT : REPLICA_UNMOUNT);
    if (o->to_local != 0 && f->copied_out != o->to_local && !f->in_use)
        return run(REPLICA_COPY_OUT);
    return report(STATUS(READY));
}

/* Adds the next step of a resize to @d if that has none. */
static struct replica_decision grow(const Swarm__V1__ReplicaOrder *o, const struct replica_facts *f,
                                    struct replica_decision d)
{
    if (d.step == REPLICA_WAIT && f->image_bytes < o->size_bytes) {
        d.step = REPLICA_GROW_IMAGE;
    } else if (d.step == REPLICA_WAIT && f->mounted && !f->fs_error &&
               f->file_system_bytes < o->usable_bytes) {
        d.step = f->verifying ? REPLICA_STOP_VERIFY : REPLICA_RESIZE; /* DRBD cannot do both */
        d.force = o->config->state == STATE(SINGLE);
    }
    return d;
}

/* Provides an attached copy whose contents do not matter. Return: READY once there is one. */
static struct replica_decision prepare_copy(const Swarm__V1__ReplicaOrder *o,
                                            const struct replica_facts *f)
{
    const bool is_new = f->image_bytes != 0 && f->created >= o->config->recreate;

    if (is_diskless(f) || (f->up && !is_new))
        return take_down(f);
    /* A resize assumes zeros in the part of an image that the primary does not use yet. */
    if (!is_new)
        return (struct replica_decision){ .step = REPLICA_CREATE,
                                          .keep_image = o->config->keep_image &&
                                                        f->image_bytes != 0 &&
                                                        f->image_bytes <= o->usable_bytes };
    return f->up ? report(STATUS(READY)) : run(REPLICA_UP);
}

/* ---- the states ------------------------------------------------------------------------------ */

static struct replica_decision creating(const Swarm__V1__ReplicaOrder *o,
                                        const struct replica_facts *f)
{
    bool alone = o->config->standby == 0;

    if (f->paired != o->config->pairing) {
        struct replica_decision d = prepare_copy(o, f);

        if (d.status != STATUS(READY))
            return d;
        if (!alone)
            return pair(o, false);
    } else if (!is_intact(o, f) || pairing_has_failed(f)) {
        return give_up(f);
    }
    if (!is_primary(o) || (!alone && f->link != REPLICA_CONNECTED))
        return run(REPLICA_WAIT);
    if (!alone && f->disk == REPLICA_DISK_INCONSISTENT)
        return run(REPLICA_SKIP_SYNC);
    if (!f->primary)
        return promote(alone);
    if (!f->formatted)
        return run(f->in_use ? REPLICA_WAIT : REPLICA_FORMAT);
    return alone ? report(STATUS(READY)) : seal(f);
}

static struct replica_decision single_primary(const Swarm__V1__ReplicaOrder *o,
                                              const struct replica_facts *f)
{
    enum replica_disk needed =
        o->config->accept_outdated ? REPLICA_DISK_OUTDATED : REPLICA_DISK_CONSISTENT;

    if (is_diskless(f))
        return take_down(f);
    if (is_set_back(o, f))
        return f->up ? take_down(f) : report(STATUS(SET_BACK));
    if (!f->up)
        return f->image_bytes != 0 ? run(REPLICA_UP) : report(STATUS(UNUSABLE));
    if (f->link != REPLICA_STANDALONE)
        return run(REPLICA_DISCONNECT);
    if (f->disk < needed) /* --force would promote even a partly synchronized copy */
        return report(STATUS(UNUSABLE));
    if (f->suspended) /* rule 2: this is the only place that resumes or forces a used copy */
        return run(REPLICA_RESUME);
    return f->primary ? grow(o, f, serve(o, f)) : promote(true);
}

static struct replica_decision single_standby(const Swarm__V1__ReplicaOrder *o,
                                              const struct replica_facts *f)
{
    /* REPLICA_UP grows the image if the primary has grown alone. */
    if (f->primary || f->link != REPLICA_STANDALONE || (f->up && f->image_bytes < o->usable_bytes))
        return take_down(f);
    if (must_close(f))
        return run(REPLICA_CLOSE);
    if (f->kept < o->config->keep && f->image_bytes != 0 && f->created < o->config->keep)
        return run(REPLICA_KEEP); /* rule 17 */
    return prepare_copy(o, f);
}

static struct replica_decision syncing_primary(const Swarm__V1__ReplicaOrder *o,
                                               const struct replica_facts *f)
{
    if (f->paired != o->config->pairing) {
        /* After a restart, its disk may be from before a pairing that has taken place. */
        if (f->image_bytes == 0 || !f->up || is_set_back(o, f))
            return give_up(f);
        /* Nothing here leads back to pair(), so the report stays true for this epoch. */
        if (!f->primary || !f->mounted || is_diskless(f) || o->config->disconnect)
            return report(STATUS(CURRENT));
        return pair(o, false);
    }
    if (!is_intact(o, f))
        return give_up(f);
    if (o->config->disconnect || !f->mounted || f->fs_error || pairing_has_failed(f))
        return ask_to_continue_alone(f);
    return seal(f);
}

static struct replica_decision syncing_standby(const Swarm__V1__ReplicaOrder *o,
                                               const struct replica_facts *f)
{
    /* Rule 7: once paired, it may hold the only copy of a write, so it is not outdated again. */
    if (f->paired == o->config->pairing)
        return is_intact(o, f) && f->link != REPLICA_STANDALONE ? run(REPLICA_WAIT) : give_up(f);
    /* After a rollback, it may still have the role or the connection of an earlier epoch. */
    if (!f->up || is_diskless(f) || f->primary || f->link != REPLICA_STANDALONE ||
        has_closed_early(o, f))
        return give_up(f);
    if (f->closed != o->config->basis && f->created <= o->config->basis) /* rule 14 */
        return give_up(f);
    return f->disk > REPLICA_DISK_OUTDATED ? run(REPLICA_OUTDATE) : pair(o, true);
}

static struct replica_decision protected_copy(const Swarm__V1__ReplicaOrder *o,
                                              const struct replica_facts *f)
{
    struct replica_decision d = report(STATUS(READY));

    if (!is_intact(o, f))
        return give_up(f);
    if (o->config->disconnect || f->link != REPLICA_CONNECTED || f->suspended ||
        (is_primary(o) && !is_synchronized(f)))
        return ask_to_continue_alone(f);
    if (o->config->state == STATE(SWITCHING)) {
        if (f->mounted)
            return run(f->in_use ? REPLICA_WAIT : REPLICA_UNMOUNT);
        return f->primary ? run(REPLICA_DEMOTE) : d;
    }
    /* Rule 5: if it was set back in CREATING, the leader may have acted on its report of a former connection. */
    if (is_primary(o) && !f->mounted && !f->sealed)
        return run(REPLICA_SEAL);
    /* Without --force, DRBD refuses the promotion if the connection has broken since. */
    if (is_primary(o))
        d = f->primary ? serve(o, f) : promote(false);
    d = grow(o, f, d);
    if (is_primary(o) && d.step == REPLICA_WAIT && d.status == STATUS(READY) && !f->verifying &&
        o->config->verify != 0 && f->verify != o->config->verify)
        d.step = REPLICA_VERIFY;
    return d;
}

/* Rule 8. A record that was stored for a node before 1.9 may lack `compare`. Then both connect as
 * secondaries and discard nothing. DRBD's generation identifiers show whether one of them has
 * continued without the other's disk. */
static struct replica_decision recovering(const Swarm__V1__ReplicaOrder *o,
                                          const struct replica_facts *f)
{
    if (f->primary || is_diskless(f))
        return take_down(f);
    if (is_set_back(o, f))
        return report(STATUS(SET_BACK));
    if (!f->up)
        return f->image_bytes != 0 ? run(REPLICA_UP) : report(STATUS(UNUSABLE));
    if (f->link != REPLICA_STANDALONE && f->connection != o->config->epoch)
        return run(REPLICA_DISCONNECT);
    if (!is_primary(o) && (f->paired != o->config->pairing || f->disk <= REPLICA_DISK_OUTDATED))
        return report(STATUS(STALE));
    if (o->config->compare) /* rule 16: a connection would overwrite one copy at once */
        return f->examined == o->config->epoch ? report(STATUS(EXAMINED)) : run(REPLICA_EXAMINE);
    if (f->connection != o->config->epoch)
        return (struct replica_decision){ .step = REPLICA_CONNECT,
                                          .paired = f->paired,
                                          .connection = o->config->epoch };
    if (f->link != REPLICA_CONNECTED || f->disk != REPLICA_DISK_UP_TO_DATE ||
        f->peer_disk == REPLICA_DISK_NONE)
        return run(REPLICA_WAIT);
    /* Of two equal copies, the primary's is used. */
    return is_primary(o) || !is_synchronized(f) ? report(STATUS(CURRENT)) : run(REPLICA_WAIT);
}

static struct replica_decision follow_order(const Swarm__V1__ReplicaOrder *o,
                                            const struct replica_facts *f)
{
    Swarm__V1__ReplicaConfig__State state = o->config->state;

    if (o->hold) /* rule 9 */
        return run(REPLICA_WAIT);
    if (replica_has_diverged(f->promoted_ns, f->confirmed_ns, o->config)) /* rule 12 */
        return give_up(f);
    if (o->config->epoch < f->accepted) /* rule 1 */
        return run(REPLICA_WAIT);
    if (state == STATE(REMOVING))
        return delete_copy(f);
    if (o->config->hold_standby && !is_primary(o)) /* rule 11 */
        return run(REPLICA_WAIT);
    if (o->config->epoch != f->accepted)
        return run(REPLICA_ACCEPT);
    if (state == STATE(CREATING))
        return creating(o, f);
    if (state == STATE(SINGLE))
        return is_primary(o) ? single_primary(o, f) : single_standby(o, f);
    if (state == STATE(SYNCING))
        return is_primary(o) ? syncing_primary(o, f) : syncing_standby(o, f);
    if (state == STATE(PROTECTED) || state == STATE(SWITCHING))
        return protected_copy(o, f);
    return state == STATE(RECOVERING) ? recovering(o, f) : run(REPLICA_WAIT);
}

static bool is_usable(const Swarm__V1__ReplicaOrder *o, const struct replica_facts *f)
{
    Swarm__V1__ReplicaConfig__State state = o->config->state;

    return (state == STATE(SINGLE) || state == STATE(SYNCING) || state == STATE(PROTECTED)) &&
           is_primary(o) && o->config->epoch == f->accepted && o->to_local == 0 && f->mounted &&
           !f->fs_error && !f->busy && !f->suspended && f->disk == REPLICA_DISK_UP_TO_DATE &&
           !is_set_back(o, f);
}

static bool needs_idle_device(enum replica_step step)
{
    return step >= REPLICA_FORMAT || step == REPLICA_DEMOTE || step == REPLICA_DOWN ||
           step == REPLICA_UP || step == REPLICA_CREATE || step == REPLICA_DELETE;
}

static struct replica_decision decide(const Swarm__V1__ReplicaOrder *order,
                                      const struct replica_facts *f)
{
    Swarm__V1__ReplicaConfig config = replica_in_effect(order->config);
    Swarm__V1__ReplicaOrder o = *order;
    struct replica_decision d;

    o.config = &config;
    d = follow_order(&o, f);
    if (d.step == REPLICA_CONNECT && o.peer_addr == 0)
        d.step = REPLICA_WAIT;
    if (d.step == REPLICA_WAIT && d.status == STATUS(READY) && f->kept != 0 &&
        f->kept <= o.discarded)
        d.step = REPLICA_DISCARD;
    d.usable = d.status != STATUS(DETACHED) && is_usable(&o, f);
    return d;
}

struct replica_decision replica_decide(const Swarm__V1__ReplicaOrder *order,
                                       const struct replica_facts *f)
{
    struct replica_decision d = order != NULL ? decide(order, f) : take_down(f);

    if (f->busy && needs_idle_device(d.step))
        d.step = REPLICA_WAIT;
    replica_assert_decision(order, f, &d);
    return d;
}
