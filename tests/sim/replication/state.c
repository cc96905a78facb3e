/* SPDX-License-Identifier: Apache-2.0
 * state.c - joins the product's two state machines to the model of DRBD. The key of a node is its index
 * plus 1.
 *
 * Receiving an order, observing, running the step, reporting and the leader's decision are separate
 * events, so each acts on information of any age. */
#include "tests/sim/replication/state.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"
#include "manager/volume/replicated/protocol.h"

enum { ORDER_NONE, ORDER_HOLD, ORDER_GIVEN };

/* ---- nodes ----------------------------------------------------------------------------------- */

struct order {
    Swarm__V1__ReplicaOrder order;
    Swarm__V1__ReplicaConfig config;
};

static const Swarm__V1__ReplicaOrder *order_of(const struct state *s, int n, struct order *o)
{
    o->config = config_unpack(&s->agents[n].order);
    o->order = (Swarm__V1__ReplicaOrder){ .config = &o->config,
                                          .node = (uint64_t)n + 1,
                                          .hold = s->agents[n].order_kind == ORDER_HOLD,
                                          .size_bytes = 1 << 20,
                                          .peer_addr = 1 };
    return s->agents[n].order_kind != ORDER_NONE ? &o->order : NULL;
}

static struct replica_decision decide(const struct state *s, int n)
{
    struct replica_facts facts = drbd_facts(&s->drbd, n);
    struct order o;

    if (s->stores_old_data) /* so it closes no pairing */
        facts.closed = facts.paired;
    return replica_decide(order_of(s, n, &o), &facts);
}

static void set_step(struct agent *a, struct replica_decision d)
{
    a->step = (uint8_t)d.step;
    a->force = d.force;
    a->discard = d.discard;
    a->paired = (uint32_t)d.paired;
    a->connection = (uint32_t)d.connection;
}

/* Return: false if no event between the decision and @step can change what that does. Without a
 * connection, only a failed disk could. */
static bool can_race(const struct state *s, int n, enum replica_step step)
{
    if (s->drbd.kernel[n].link == REPLICA_STANDALONE && s->left[EVENT_FAULT] == 0)
        return false;
    return step != REPLICA_ACCEPT && step != REPLICA_CREATE && step != REPLICA_UP &&
           step != REPLICA_DELETE && step != REPLICA_CLOSE && step != REPLICA_EXAMINE &&
           step != REPLICA_KEEP && step != REPLICA_OUTDATE;
}

static bool work(struct state *s, int n)
{
    struct agent *a = &s->agents[n];
    struct replica_decision d = { .step = a->step,
                                  .force = a->force,
                                  .discard = a->discard,
                                  .paired = a->paired,
                                  .connection = a->connection };
    struct order o;

    if (d.step == REPLICA_WAIT) {
        d = decide(s, n);
        if (d.step == REPLICA_WAIT)
            return false;
        if (can_race(s, n, d.step)) {
            set_step(a, d);
            return true;
        }
    }
    drbd_run(&s->drbd, n, &d, order_of(s, n, &o), a->order.primary + a->order.standby - n - 2);
    if (d.step == REPLICA_ACCEPT)
        s->drbd.files[n].accepted = a->order;
    set_step(a, (struct replica_decision){ 0 });
    return true;
}

static bool is_member(const struct packed_config *c, int n)
{
    return c->primary == n + 1 || c->standby == n + 1;
}

static bool is_protected(const struct state *s)
{
    return !s->unconfirmed && s->config.state == REPLICA_STATE(PROTECTED) &&
           !(s->config.flags & (CONFIG_DISCONNECT | CONFIG_ACCEPT_OUTDATED | CONFIG_HOLD_STANDBY));
}

static bool is_proven(const struct state *s)
{
    return is_protected(s) && (s->config.flags & (CONFIG_PROVEN | CONFIG_DOUBTED)) == CONFIG_PROVEN;
}

static bool receive_order(struct state *s, int n)
{
    struct agent *a = &s->agents[n];

    if (a->step != REPLICA_WAIT)
        return false;
    if (a->has_old_report)
        a->report = (struct packed_report){ 0 };
    a->has_old_report = false;
    a->has_session = s->unconfirmed;
    a->order = (struct packed_config){ 0 };
    a->order_kind = ORDER_NONE;
    if (is_member(&s->config, n)) {
        a->order = s->config;
        a->order_kind = s->unconfirmed ? ORDER_HOLD : ORDER_GIVEN;
    } else if (is_protected(s) && s->drbd.files[n].accepted.epoch != 0) {
        a->order =
            (struct packed_config){ .epoch = s->config.epoch, .state = REPLICA_STATE(REMOVING) };
        a->order_kind = ORDER_GIVEN;
    }
    return true;
}

/* After a rollback, the exchange of keys takes longer than the reaction to the node's first report. */
static bool rejoins_overlay(const struct state *s, int n)
{
    const struct packed_config *c = &s->config;

    if (s->drbd.files[n].accepted.epoch != c->epoch || s->agents[n].order.epoch != c->epoch ||
        s->agents[n].step != REPLICA_WAIT || decide(s, n).step != REPLICA_WAIT)
        return false;
    if (c->state == REPLICA_STATE(SYNCING))
        return c->primary != n + 1 || s->agents[n].set_back_pairing != c->pairing;
    return c->state == REPLICA_STATE(CREATING) || c->state == REPLICA_STATE(SINGLE) ||
           c->state == REPLICA_STATE(RECOVERING);
}

static bool send_report(struct state *s, int n)
{
    struct agent *a = &s->agents[n];
    Swarm__V1__ReplicaReport r = { 0 };

    if (s->unconfirmed ? !a->has_session : !is_member(&s->config, n))
        return false;
    r.status = decide(s, n).status;
    if (r.status == REPLICA_STATUS(WORKING) && !a->report.is_present && !s->unconfirmed &&
        !s->drbd.with_memory)
        return false; /* it would be forgotten at once */
    if (s->drbd.kernel[n].lacks_keys && rejoins_overlay(s, n))
        s->drbd.kernel[n].lacks_keys = false;
    if (!s->stores_old_data)
        drbd_report(&s->drbd, n, &r);
    a->report = (struct packed_report){ .accepted = s->drbd.files[n].accepted,
                                        .paired = (uint32_t)r.paired,
                                        .closed = (uint32_t)r.closed,
                                        .verified = (uint32_t)r.verified,
                                        .generation = (uint16_t)r.generation,
                                        .parent = (uint16_t)r.parent,
                                        .status = (uint8_t)r.status,
                                        .position = (uint8_t)r.position_kib,
                                        .marked_blocks = (uint8_t)r.marked_blocks,
                                        .carried = (uint8_t)r.carried_kib,
                                        .closed_position = (uint8_t)r.closed_kib,
                                        .has_image = s->drbd.files[n].size_mib != 0,
                                        .is_present = true };
    if (s->unconfirmed) {
        a->report.is_mounted = s->drbd.kernel[n].mounted;
        a->report.is_connected = s->drbd.kernel[n].link == REPLICA_CONNECTED;
    }
    return true;
}

static bool kernel(struct state *s, int n)
{
    return drbd_progress(&s->drbd, n);
}

static bool break_link(struct state *s, int n)
{
    drbd_break_link(&s->drbd, n);
    return true;
}

static bool fail_disk(struct state *s, int n)
{
    if (s->drbd.kernel[n].disk == REPLICA_DISK_NONE)
        return false;
    drbd_fail_disk(&s->drbd, n);
    s->disk_has_failed = true;
    return true;
}

/* The order is kept, as if a leader that has been replaced sent it again. */
static bool cut_power(struct state *s, int n)
{
    drbd_cut_power(&s->drbd, n);
    set_step(&s->agents[n], (struct replica_decision){ 0 });
    return true;
}

static bool shut_down(struct state *s, int n)
{
    s->agents[n].order = (struct packed_config){ 0 };
    s->agents[n].order_kind = ORDER_NONE;
    return s->agents[n].step == REPLICA_WAIT;
}

/* A node that has deleted its copy can't recognize an old order. Sessions deliver in order, and only a
 * leader that has confirmed its term opens one, so it gets none. */
static bool replay_order(struct state *s, int n)
{
    s->agents[n].order = s->backup;
    s->agents[n].order_kind = ORDER_GIVEN;
    return s->has_backup && is_member(&s->backup, n) && s->agents[n].step == REPLICA_WAIT &&
           s->drbd.files[n].accepted.epoch > s->backup.epoch;
}

/* ---- disks that change by themselves --------------------------------------------------------- */

static bool snapshot(struct state *s, int n)
{
    if (s->snapshot_node != 0 || s->drbd.files[n].size_mib == 0)
        return false;
    drbd_snapshot(&s->drbd, n);
    s->snapshot_node = (uint8_t)(n + 1);
    return true;
}

/* Return: true if the protocol could continue on a copy that has every acknowledged write. */
static bool has_complete_member(const struct state *s)
{
    const struct packed_config *c = &s->config;

    return (c->primary != 0 && drbd_is_complete(&s->drbd, c->primary - 1)) ||
           (c->standby != 0 && drbd_is_complete(&s->drbd, c->standby - 1));
}

/* The node continues with the order that it had. README.md has the assumptions about its task and its reports. */
static void resume(struct state *s, int n, const Swarm__V1__ReplicaReport *before)
{
    struct agent *a = &s->agents[n];
    Swarm__V1__ReplicaReport after = { 0 };

    a->order = s->drbd.files[n].accepted;
    a->order_kind = ORDER_GIVEN;
    a->report = (struct packed_report){ 0 };
    s->drbd.kernel[n].lacks_keys = true;
    drbd_report(&s->drbd, n, &after);
    replica_note_report(&after, s->loses_reports ? NULL : before);
    a->set_back_pairing = (uint32_t)after.set_back_pairing;
    for (int i = 0; s->loses_reports && i < DRBD_NODES; i++)
        s->agents[i].report = (struct packed_report){ 0 };
}

static bool set_back(struct state *s, int unused)
{
    const int n = s->snapshot_node - 1;
    Swarm__V1__ReplicaReport before = { 0 };

    (void)unused;
    if (n < 0 || (s->config.state <= REPLICA_STATE(CREATING) && !s->drbd.with_memory))
        return false;
    if (s->loses_reports &&
        (!state_is_healthy(s) ||
         s->drbd.files[s->config.primary - 1].accepted.epoch != s->config.epoch ||
         s->drbd.files[s->config.standby - 1].accepted.epoch != s->config.epoch))
        return false;
    before.set_back_pairing = s->agents[n].set_back_pairing;
    drbd_report(&s->drbd, n, &before);
    drbd_set_back(&s->drbd, n);
    set_step(&s->agents[n], (struct replica_decision){ 0 });
    (void)shut_down(s, n);
    s->agents[n].was_set_back = true;
    s->agents[n].has_old_report = s->agents[n].report.status == REPLICA_STATUS(EXAMINED);
    if (s->drbd.with_memory)
        resume(s, n, &before);
    s->snapshot_node = s->differing_node = 0;
    s->drbd.may_lose |= !has_complete_member(s);
    return true;
}

/* The position matters only here, so this is where it turns out to have been stored late. */
static bool lag(struct state *s, int n)
{
    if (s->drbd.files[n].position == 0 || decide(s, n).step != REPLICA_EXAMINE)
        return false;
    s->drbd.files[n].position = 0;
    s->agents[n].position_lags = true;
    return true;
}

static bool corrupt(struct state *s, int n)
{
    s->drbd.files[n].blocks[BLOCK_ONCE] |= CONTENTS_CORRUPT;
    return is_member(&s->config, n) && s->drbd.has_data && s->drbd.files[n].size_mib != 0;
}

/* All programs restart, so only what is stored remains, and the state of the kernels. */
static bool upgrade(struct state *s, int unused)
{
    (void)unused;
    s->stores_old_data = false;
    for (struct agent *a = s->agents; a < s->agents + DRBD_NODES; a++) {
        set_step(a, (struct replica_decision){ 0 });
        a->report = (struct packed_report){ 0 };
    }
    return true;
}

/* ---- the leader ------------------------------------------------------------------------------ */

struct report {
    Swarm__V1__ReplicaReport report;
    Swarm__V1__ReplicaConfig accepted;
};

static const Swarm__V1__ReplicaReport *report_of(const struct state *s, uint64_t key,
                                                 struct report *r)
{
    const struct packed_report *p = key != 0 ? &s->agents[key - 1].report : NULL;

    if (p == NULL || p->accepted.epoch == 0)
        return NULL;
    r->accepted = config_unpack(&p->accepted);
    r->report = (Swarm__V1__ReplicaReport){ .accepted = &r->accepted,
                                            .status = p->status,
                                            .image_bytes = p->has_image,
                                            .total_bytes = p->is_mounted,
                                            .connected = p->is_connected,
                                            .paired = p->paired,
                                            .closed = p->closed,
                                            .verified = p->verified,
                                            .marked_blocks = p->marked_blocks,
                                            .generation = p->generation,
                                            .parent = p->parent,
                                            .position_kib = p->position };
    if (s->drbd.with_memory && !s->stores_old_data) {
        r->report.has_positions = true;
        r->report.carried_kib = p->carried;
        r->report.closed_kib = p->closed_position;
        r->report.acknowledged_kib = p->closed == p->paired ? p->closed_position : 0;
        r->report.set_back_pairing = s->agents[key - 1].set_back_pairing;
    }
    /* The primary's position lags by less than the standby's earlier one does. */
    if (s->config.primary == 0 || !s->agents[s->config.primary - 1].position_lags)
        r->report.earlier_kib = p->position;
    return &r->report;
}

static void store_config(struct state *s, Swarm__V1__ReplicaConfig *c)
{
    if (s->stores_old_data)
        c->proof_epoch = 0;
    s->drbd_has_decided |= s->stores_old_data && c->state == REPLICA_STATE(RECOVERING);
    s->config = config_pack(c);
}

static bool confirm(struct state *s)
{
    Swarm__V1__ReplicaConfig c = config_unpack(&s->config);
    struct replica_input in = { 0 };
    bool all_reported = true;
    struct report r[2];

    for (unsigned n = 0; n < DRBD_NODES; n++) {
        all_reported &= s->agents[n].report.is_present;
        if (report_of(s, n + 1, r) != NULL)
            (void)replica_catch_up(&c, &r->report);
    }
    in.primary = report_of(s, c.primary, &r[0]);
    in.standby = report_of(s, c.standby, &r[1]);
    s->unconfirmed = !replica_confirm(&c, &in, all_reported);
    store_config(s, &c);
    return true;
}

enum input {
    NOTHING,
    PRIMARY_DOWN,
    STANDBY_DOWN,
    TIMEOUT,
    OTHER_STANDBY,
    NO_STANDBY,
    RECREATE,
    SWITCH,
    VERIFY
};

/* An old record may order a partial resynchronization without proof, also of a replaced standby. */
static void assume_proofs(struct state *s, Swarm__V1__ReplicaConfig *c, struct report r[2])
{
    if (c->accept_outdated && c->standby != 0 && s->drbd.files[c->standby - 1].paired != 0)
        s->agents[c->standby - 1].was_set_back = true;
    c->proven = true;
    c->accept_outdated = false;
    r[1].report.closed = c->pairing;
}

static void note_difference(struct state *s, const Swarm__V1__ReplicaConfig *next)
{
    const struct packed_report *primary = &s->agents[s->config.primary - 1].report;

    if (next->state == REPLICA_STATE(PROTECTED) && s->config.verify != 0 && !next->disconnect &&
        primary->marked_blocks != 0)
        s->differing_node = s->config.standby;
}

static bool lead(struct state *s, int input)
{
    Swarm__V1__ReplicaConfig c = config_unpack(&s->config);
    uint64_t primary = c.primary != 0 ? c.primary : 1;
    uint64_t standby = s->wanted_standby != 0 ? s->wanted_standby
                       : c.standby != 0       ? c.standby
                                              : primary % DRBD_NODES + 1;
    struct report r[2];
    const struct replica_input in = {
        .primary = report_of(s, c.primary, &r[0]),
        .standby = report_of(s, c.standby, &r[1]),
        .primary_down = input == PRIMARY_DOWN,
        .standby_down = input == STANDBY_DOWN,
        .timed_out = input == TIMEOUT,
        .awaits_standby = s->loses_reports && input != TIMEOUT,
        .wanted_primary = primary,
        .wanted_standby = input == NO_STANDBY      ? 0
                          : input == OTHER_STANDBY ? 1 + 2 + 3 - primary - standby
                                                   : standby,
        .may_pair = true,
        .recreate_standby = input == RECREATE || s->drbd.refused,
        .wants_verify =
            !s->stores_old_data && (input == VERIFY || c.state == REPLICA_STATE(SINGLE)),
        .may_repair = true,
        .wants_switch = (input == SWITCH) != (c.state == REPLICA_STATE(SWITCHING)),
    };

    if (s->unconfirmed)
        return input == NOTHING && confirm(s);
    if (s->stores_old_data)
        assume_proofs(s, &c, r);
    if (!replica_advance(&c, &in) || (input == VERIFY && c.verify != c.epoch))
        return false;
    if (s->config.primary != 0)
        note_difference(s, &c);
    if (c.recreate == c.epoch)
        s->drbd.refused = false;
    if (s->wanted_standby == c.standby || s->wanted_standby == c.primary)
        s->wanted_standby = 0;
    store_config(s, &c);
    return true;
}

/* Unlike OTHER_STANDBY, the wish stays until the standby is replaced. */
static bool replace_standby(struct state *s, int unused)
{
    (void)unused;
    if (s->config.standby == 0 || s->wanted_standby != 0)
        return false;
    s->wanted_standby = (uint8_t)(1 + 2 + 3 - s->config.primary - s->config.standby);
    return lead(s, NOTHING);
}

/* The fault that has ended the connection also pays for the choice of the standby. */
static bool fail_over(struct state *s, int unused)
{
    (void)unused;
    return s->config.standby != 0 && !s->loses_reports &&
           s->agents[s->config.standby - 1].report.status == REPLICA_STATUS(CURRENT) &&
           lead(s, PRIMARY_DOWN);
}

/* This reaches the first resynchronization without a fault. */
static bool create_alone(struct state *s, int unused)
{
    (void)unused;
    return lead(s, NO_STANDBY);
}

static bool back_up(struct state *s, int unused)
{
    (void)unused;
    if (s->has_backup)
        return false;
    s->backup = s->config;
    s->has_backup = true;
    return true;
}

static bool restore(struct state *s, int unused)
{
    (void)unused;
    if (!s->has_backup)
        return false;
    s->config = s->backup;
    s->backup = (struct packed_config){ 0 };
    s->has_backup = false;
    s->wanted_standby = s->differing_node = 0;
    s->unconfirmed = true;
    for (int n = 0; n < DRBD_NODES; n++)
        s->agents[n].report = (struct packed_report){ 0 };
    return true;
}

/* ---- the guarantees -------------------------------------------------------------------------- */

/* README.md gives the reasons. set_back() has excused the loss of the only complete copy. */
static void excuse_losses(struct state *s)
{
    s->lacks_proofs |= s->stores_old_data || s->unconfirmed;
    for (int n = 0; n < DRBD_NODES; n++) {
        const bool lags = s->agents[(n + 1) % DRBD_NODES].position_lags ||
                          s->agents[(n + 2) % DRBD_NODES].position_lags ||
                          (s->agents[n].position_lags && (s->config.flags & CONFIG_DOUBTED));

        s->drbd.may_lose |= s->agents[n].was_set_back && (lags || s->lacks_proofs);
    }
}

static bool is_replicating(const struct state *s)
{
    const int n = s->config.primary - 1;
    const struct drbd_kernel *k = &s->drbd.kernel[n];

    return drbd_is_connected(&s->drbd, n) && k->disk == REPLICA_DISK_UP_TO_DATE &&
           k->disk == k->peer_disk;
}

static bool has_detected_block(const struct state *s, int key)
{
    return s->drbd.files[key - 1].blocks[BLOCK_ONCE] & CONTENTS_DETECTED;
}

/* Corruption counts once a comparison has read it and has ended. */
static const char *check_equality(struct state *s)
{
    const struct packed_config *c = &s->config;
    unsigned ignored = CONTENTS_DETECTED;

    if (!is_proven(s) || !is_replicating(s))
        return NULL;
    if (c->verify != 0 || !(has_detected_block(s, c->primary) || has_detected_block(s, c->standby)))
        ignored |= CONTENTS_CORRUPT;
    if (drbd_differing(&s->drbd, c->primary - 1, c->standby - 1, ignored) != 0)
        return "the copies of a protected volume differ";
    if (!drbd_is_complete(&s->drbd, c->primary - 1))
        return NULL;
    s->drbd.may_lose = s->lacks_proofs = s->drbd_has_decided = false;
    for (struct agent *a = s->agents; a < s->agents + DRBD_NODES; a++)
        a->was_set_back = a->position_lags = false;
    return NULL;
}

static const char *check_repair(struct state *s)
{
    const int key = s->differing_node;

    if (key != 0 && (!is_member(&s->config, key - 1) || s->lacks_proofs))
        s->differing_node = 0;
    if (s->differing_node == 0)
        return NULL;
    if (s->config.primary == key)
        return "a standby that is known to differ takes over";
    if (s->config.state != REPLICA_STATE(SYNCING))
        return NULL;
    s->differing_node = 0;
    return s->drbd.files[key - 1].kept == 0 ? "a repair does not keep the blocks" : NULL;
}

/* Forgetting the other reports saves states. A new leader does not have them either. */
static bool counts(const struct state *s, int n)
{
    const Swarm__V1__ReplicaConfig c = config_unpack(&s->config);
    struct report r;

    return (c.pairing != 0 && s->agents[n].set_back_pairing == c.pairing) ||
           replica_status(&c, report_of(s, (uint64_t)n + 1, &r)) != REPLICA_STATUS(WORKING);
}

/* A task starts as soon as it may, and writes after every event. */
static const char *finish_event(struct state *s)
{
    const char *violation;
    int copies;

    for (int n = 0; n < DRBD_NODES; n++) {
        struct drbd_kernel *k = &s->drbd.kernel[n];
        struct agent *a = &s->agents[n];

        k->in_use = k->mounted && !k->lacks_keys && a->order.state != REPLICA_STATE(SWITCHING) &&
                    (k->in_use || decide(s, n).usable);
        if (a->set_back_pairing < s->config.pairing)
            a->set_back_pairing = 0;
        if (s->unconfirmed)
            continue;
        a->has_session = false;
        if (a->report.is_present && !counts(s, n))
            a->report = (struct packed_report){ 0 };
    }
    excuse_losses(s);
    violation = drbd_write(&s->drbd, &copies);
    if (violation == NULL && copies == 1 && is_protected(s) && !s->disk_has_failed)
        violation = "a protected volume acknowledges a write that is on one disk";
    if (violation == NULL)
        violation = check_equality(s);
    if (violation == NULL)
        violation = check_repair(s);
    state_renumber(s);
    return violation;
}

bool state_needs_promotion(const struct state *s)
{
    const struct packed_config *c = &s->config;
    const struct agent *primary = &s->agents[c->primary != 0 ? c->primary - 1 : 0];

    if (c->state == REPLICA_STATE(RECOVERING) && (c->flags & CONFIG_DOUBTED))
        return primary->was_set_back || !drbd_is_complete(&s->drbd, c->primary - 1);
    if (c->state ==
        REPLICA_STATE(RECOVERING)) /* before it has seen the end of a resynchronization */
        return c->min_paired != c->pairing && (primary->was_set_back || primary->position_lags) &&
               primary->report.status == REPLICA_STATUS(EXAMINED) && primary->report.parent != 0 &&
               primary->report.generation == s->agents[c->standby - 1].report.generation;
    if (c->state != REPLICA_STATE(SINGLE))
        return false;
    if (primary->report.status == REPLICA_STATUS(UNUSABLE))
        return primary->was_set_back || s->drbd.may_lose || s->drbd_has_decided;
    return primary->report.status == REPLICA_STATUS(SET_BACK) && primary->was_set_back;
}

bool state_is_healthy(const struct state *s)
{
    const struct drbd_kernel *k;

    if (!is_protected(s))
        return false;
    k = &s->drbd.kernel[s->config.primary - 1];
    return k->in_use && !k->suspended && is_replicating(s) && is_proven(s) && s->config.verify == 0;
}

/* ---- events ---------------------------------------------------------------------------------- */

#define EACH_NODE(apply, kind)                                                                     \
    { #apply " 1", apply, 0, kind }, { #apply " 2", apply, 1, kind },                              \
    {                                                                                              \
#apply " 3", apply, 2, kind                                                                \
    }
#define LEADER(input, kind)                                                                        \
    {                                                                                              \
        "lead " #input, lead, input, kind                                                          \
    }

/* The routine events come first. state_recover() prefers the earlier ones. */
static const struct event {
    const char *name;
    bool (*apply)(struct state *s, int argument);
    int argument;
    enum event_kind kind;
} events[] = {
    EACH_NODE(kernel, EVENT_FREE),
    EACH_NODE(receive_order, EVENT_FREE),
    EACH_NODE(send_report, EVENT_FREE),
    LEADER(NOTHING, EVENT_FREE),
    EACH_NODE(work, EVENT_FREE),
    LEADER(TIMEOUT, EVENT_FAULT),
    LEADER(PRIMARY_DOWN, EVENT_FAULT),
    LEADER(STANDBY_DOWN, EVENT_FAULT),
    LEADER(OTHER_STANDBY, EVENT_FAULT),
    LEADER(NO_STANDBY, EVENT_FAULT),
    LEADER(RECREATE, EVENT_FAULT),
    LEADER(SWITCH, EVENT_FAULT),
    { "fail_over", fail_over, 0, EVENT_FREE },
    { "create_alone", create_alone, 0, EVENT_FREE },
    EACH_NODE(break_link, EVENT_FAULT),
    EACH_NODE(fail_disk, EVENT_FAULT),
    EACH_NODE(cut_power, EVENT_FAULT),
    EACH_NODE(shut_down, EVENT_FAULT),
    EACH_NODE(replay_order, EVENT_FAULT),
    EACH_NODE(lag, EVENT_FREE),
    { "back_up", back_up, 0, EVENT_FREE },
    { "restore", restore, 0, EVENT_RESTORE },
    { "replace_standby", replace_standby, 0, EVENT_REPLACEMENT },
    EACH_NODE(snapshot, EVENT_FREE),
    { "set_back", set_back, 0, EVENT_SET_BACK },
    EACH_NODE(corrupt, EVENT_CORRUPTION),
    LEADER(VERIFY, EVENT_COMPARISON),
    { "upgrade", upgrade, 0, EVENT_FREE },
};

static_assert(SW_ARRAY_LEN(events) <= 64, "a set of events is a uint64_t");

unsigned state_events(void)
{
    return SW_ARRAY_LEN(events);
}

unsigned state_find_event(const char *name)
{
    unsigned event = 0;

    while (event < state_events() && strcmp(events[event].name, name) != 0)
        event++;
    return event;
}

bool state_allows(const struct state *s, unsigned event)
{
    const struct event *e = &events[event];

    /* These tests only save the time of copying the state. */
    if ((e->apply == kernel || e->apply == break_link) &&
        s->drbd.kernel[e->argument].link == REPLICA_STANDALONE &&
        !s->drbd.kernel[e->argument].verifying)
        return false;
    if (e->apply == send_report && !s->unconfirmed && !is_member(&s->config, e->argument))
        return false;
    if (e->kind != EVENT_FREE)
        return s->left[e->kind] > 0;
    if (e->apply == snapshot || e->apply == back_up)
        return s->left[e->apply == snapshot ? EVENT_SET_BACK : EVENT_RESTORE] > 0;
    if (e->apply == upgrade)
        return s->stores_old_data;
    if (e->apply == create_alone)
        return s->config.epoch == 0 && !s->starts_paired;
    if (e->apply == lag)
        return s->agents[e->argument].order.state == REPLICA_STATE(RECOVERING);
    return true;
}

static bool happen(struct state *s, const struct state *before, const struct event *e,
                   const char **violation)
{
    *s = *before;
    if (!e->apply(s, e->argument) || memcmp(s, before, sizeof(*s)) == 0)
        return false;
    *violation = finish_event(s);
    return memcmp(s, before, sizeof(*s)) != 0 || *violation != NULL;
}

bool state_apply(struct state *next, const struct state *s, unsigned event, const char **violation)
{
    if (!happen(next, s, &events[event], violation))
        return false;
    next->left[events[event].kind] -= events[event].kind != EVENT_FREE;
    return true;
}

void state_end_faults(struct state *s)
{
    if (s->stores_old_data)
        (void)upgrade(s, 0);
    memset(s->left, 0, sizeof(s->left));
    s->drbd.files[DRBD_NODES] = (struct drbd_files){ 0 };
    s->drbd.kernel[DRBD_NODES] = (struct drbd_kernel){ 0 };
    s->backup = (struct packed_config){ 0 };
    s->snapshot_node = 0;
    s->has_backup = false;
    state_renumber(s);
}

/* The event after the routine ones, a timeout, is the last resort. */
bool state_recover(struct state *s, const char **violation)
{
    const struct state before = *s;

    for (unsigned event = 0; event <= STATE_ROUTINE_EVENTS; event++) {
        if (happen(s, &before, &events[event], violation))
            return true;
    }
    *s = before;
    return false;
}

static char block_letter(uint8_t contents)
{
    if (contents & CONTENTS_CORRUPT)
        return 'c';
    return (contents & VERSION_MASK) == VERSION_LATEST ? '+' : '-';
}

void state_print(const struct state *s, unsigned event)
{
    const struct packed_config *c = &s->config;

    printf("%-20s %s%s%s%s%s%s %u>%u", event < state_events() ? events[event].name : "",
           swarm__v1__replica_config__state__descriptor.values[c->state].name,
           c->flags & CONFIG_DISCONNECT ? "+disconnect" : "", c->verify != 0 ? "+verify" : "",
           c->flags & CONFIG_PROVEN ? "" : "+unproven", c->flags & CONFIG_DOUBTED ? "+doubted" : "",
           s->unconfirmed ? "?" : "", c->primary, c->standby);
    for (int n = 0; n < DRBD_NODES; n++) {
        const struct drbd_kernel *k = &s->drbd.kernel[n];
        const struct drbd_files *f = &s->drbd.files[n];

        printf(" | %s %c%c%c%s%s ",
               !k->up       ? "down"
               : k->primary ? "primary"
                            : "secondary",
               "-IOCU"[k->disk], k -> broken ? 'x' : " .="[k->link], "-IOCU"[k->peer_disk],
               k -> suspended ? " frozen" : "", k->in_use ? " task" : "");
        for (int block = 0; block < DRBD_BLOCKS; block++)
            printf("%c%s", block_letter(f->blocks[block]), f->bitmap >> block & 1 ? "*" : "");
        printf(" %x:%x next=%u", f->uuids.current, f->uuids.bitmap, s->agents[n].step);
    }
    printf("\n");
}
