/* SPDX-License-Identifier: Apache-2.0
 * state.c - joins the product's two state machines to the model of DRBD. The key of a node is its index
 * plus 1.
 *
 * Receiving an order, observing, running the step, reporting and the leader's decision are separate
 * events, so each acts on information of any age. */
#include "tests/sim/replication/state.h"

#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"
#include "manager/volume/replicated/protocol.h"

enum { ORDER_NONE, ORDER_HOLD, ORDER_GIVEN };
enum { BACKUP_NONE, BACKUP_DUE, BACKUP_TAKEN };

struct state state_initial(unsigned faults, bool restores)
{
    return (struct state){ .faults_left = (uint8_t)faults,
                           .backup_kind = restores ? BACKUP_DUE : BACKUP_NONE };
}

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
    const struct replica_facts facts = drbd_facts(&s->drbd, n);
    struct order o;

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

/* No event between the decision and one of the other steps can change what the step does. */
static bool can_race(enum replica_step step)
{
    return step != REPLICA_ACCEPT && step != REPLICA_CREATE && step != REPLICA_UP &&
           step != REPLICA_DELETE;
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
        if (can_race(d.step)) {
            set_step(a, d);
            return d.step != REPLICA_WAIT;
        }
    }
    drbd_run(&s->drbd, n, &d, order_of(s, n, &o), a->order.primary + a->order.standby - n - 2);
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
           (s->config.flags & 0x1f) == 8;
}

static bool receive_order(struct state *s, int n)
{
    struct agent *a = &s->agents[n];

    if (a->step != REPLICA_WAIT)
        return false;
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

static bool send_report(struct state *s, int n)
{
    struct agent *a = &s->agents[n];
    Swarm__V1__ReplicaReport r = { .status = decide(s, n).status };

    if (s->unconfirmed ? !a->has_session : !is_member(&s->config, n))
        return false;
    a->has_reported = true;
    a->reported = s->drbd.files[n].accepted;
    a->reported_image = s->drbd.files[n].size_mib != 0;
    drbd_report(&s->drbd, n, &r);
    a->status = (uint8_t)r.status;
    a->reported_paired = (uint32_t)r.paired;
    a->reported_closed = (uint32_t)r.closed;
    a->reported_verified = (uint32_t)r.verified;
    a->reported_generation = (uint16_t)r.generation;
    a->reported_parent = (uint16_t)r.parent;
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
    return s->backup_kind == BACKUP_TAKEN && is_member(&s->backup, n) &&
           s->agents[n].step == REPLICA_WAIT && s->drbd.files[n].accepted.epoch > s->backup.epoch;
}

/* ---- the leader ------------------------------------------------------------------------------ */

struct report {
    Swarm__V1__ReplicaReport report;
    Swarm__V1__ReplicaConfig accepted;
};

static const Swarm__V1__ReplicaReport *report_of(const struct state *s, uint64_t key,
                                                 struct report *r)
{
    const struct agent *a = key != 0 ? &s->agents[key - 1] : NULL;

    if (a == NULL || a->reported.epoch == 0)
        return NULL;
    r->accepted = config_unpack(&a->reported);
    r->report = (Swarm__V1__ReplicaReport){ .accepted = &r->accepted,
                                            .status = a->status,
                                            .image_bytes = a->reported_image,
                                            .proves = true,
                                            .paired = a->reported_paired,
                                            .closed = a->reported_closed,
                                            .verified = a->reported_verified,
                                            .generation = a->reported_generation,
                                            .parent = a->reported_parent };
    return &r->report;
}

static bool confirm(struct state *s)
{
    Swarm__V1__ReplicaConfig c = config_unpack(&s->config);
    struct replica_input in = { 0 };
    bool all_reported = true;
    struct report r[2];

    for (unsigned n = 0; n < DRBD_NODES; n++) {
        all_reported &= s->agents[n].has_reported;
        if (report_of(s, n + 1, r) != NULL)
            (void)replica_catch_up(&c, &r->report);
    }
    in.primary = report_of(s, c.primary, &r[0]);
    in.standby = report_of(s, c.standby, &r[1]);
    s->unconfirmed = !replica_confirm(&c, &in, all_reported);
    s->config = config_pack(&c);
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
    SWITCH
};

static bool lead(struct state *s, int input)
{
    Swarm__V1__ReplicaConfig c = config_unpack(&s->config);
    uint64_t primary = c.primary != 0 ? c.primary : 1;
    uint64_t standby = c.standby != 0 ? c.standby : primary % DRBD_NODES + 1;
    struct report r[2];
    const struct replica_input in = {
        .primary = report_of(s, c.primary, &r[0]),
        .standby = report_of(s, c.standby, &r[1]),
        .primary_down = input == PRIMARY_DOWN,
        .standby_down = input == STANDBY_DOWN,
        .timed_out = input == TIMEOUT,
        .wanted_primary = primary,
        .wanted_standby = input == NO_STANDBY      ? 0
                          : input == OTHER_STANDBY ? 1 + 2 + 3 - primary - standby
                                                   : standby,
        .may_pair = true,
        .recreate_standby = input == RECREATE,
        .wants_switch = (input == SWITCH) != (c.state == REPLICA_STATE(SWITCHING)),
    };

    if (s->unconfirmed)
        return input == NOTHING && confirm(s);
    if (!replica_advance(&c, &in))
        return false;
    s->config = config_pack(&c);
    return true;
}

/* The fault that has ended the connection also pays for the choice of the standby. */
static bool fail_over(struct state *s, int unused)
{
    (void)unused;
    return s->config.standby != 0 &&
           s->agents[s->config.standby - 1].status == REPLICA_STATUS(CURRENT) &&
           lead(s, PRIMARY_DOWN);
}

/* This reaches the first resynchronization without a fault. */
static bool create_alone(struct state *s, int unused)
{
    (void)unused;
    return s->config.epoch == 0 && s->backup_kind == BACKUP_NONE && lead(s, NO_STANDBY);
}

static bool back_up(struct state *s, int unused)
{
    (void)unused;
    s->backup = s->config;
    return s->backup_kind++ == BACKUP_DUE;
}

static void forget_report(struct agent *a)
{
    a->reported = (struct packed_config){ 0 };
    a->has_reported = a->reported_image = false;
    a->status = 0;
    a->reported_paired = a->reported_closed = a->reported_verified = 0;
    a->reported_generation = a->reported_parent = 0;
}

static bool restore(struct state *s, int unused)
{
    (void)unused;
    if (s->backup_kind != BACKUP_TAKEN)
        return false;
    s->config = s->backup;
    s->backup = (struct packed_config){ 0 };
    s->backup_kind = BACKUP_NONE;
    s->unconfirmed = true;
    for (int n = 0; n < DRBD_NODES; n++)
        forget_report(&s->agents[n]);
    return true;
}

/* ---- events ---------------------------------------------------------------------------------- */

#define EACH_NODE(apply, is_fault)                                                                 \
    { #apply " 1", apply, 0, is_fault }, { #apply " 2", apply, 1, is_fault },                      \
    {                                                                                              \
#apply " 3", apply, 2, is_fault                                                            \
    }
#define LEADER(input)                                                                              \
    {                                                                                              \
        "lead " #input, lead, input, (input) != NOTHING                                            \
    }

/* state_recover() prefers the earlier ones. */
static const struct event {
    const char *name;
    bool (*apply)(struct state *s, int argument);
    int argument;
    bool is_fault;
} events[] = {
    EACH_NODE(kernel, false),
    EACH_NODE(receive_order, false),
    EACH_NODE(send_report, false),
    LEADER(NOTHING),
    EACH_NODE(work, false),
    LEADER(TIMEOUT),
    LEADER(PRIMARY_DOWN),
    LEADER(STANDBY_DOWN),
    LEADER(OTHER_STANDBY),
    LEADER(NO_STANDBY),
    LEADER(RECREATE),
    LEADER(SWITCH),
    { "fail_over", fail_over, 0, false },
    { "create_alone", create_alone, 0, false },
    { "back_up", back_up, 0, false },
    { "restore", restore, 0, false },
    EACH_NODE(break_link, true),
    EACH_NODE(fail_disk, true),
    EACH_NODE(cut_power, true),
    EACH_NODE(shut_down, true),
    EACH_NODE(replay_order, true),
};

unsigned state_events(void)
{
    return SW_ARRAY_LEN(events);
}

static size_t add_epochs(uint32_t **all, size_t n, struct packed_config *c)
{
    all[n++] = &c->epoch;
    all[n++] = &c->pairing;
    all[n++] = &c->recreate;
    all[n++] = &c->min_paired;
    all[n++] = &c->min_closed;
    all[n++] = &c->basis;
    all[n++] = &c->verify;
    all[n++] = &c->keep;
    return n;
}

/* Epochs are only compared, so each is replaced by its rank. That makes the number of states finite. */
static void renumber_epochs(struct state *s)
{
    uint32_t *all[16 + 36 * DRBD_NODES];
    size_t n = add_epochs(all, add_epochs(all, 0, &s->config), &s->backup);
    uint8_t rank[64] = { 1 };

    for (int i = 0; i < DRBD_NODES; i++) {
        n = add_epochs(all, n, &s->drbd.files[i].accepted);
        n = add_epochs(all, n, &s->agents[i].order);
        n = add_epochs(all, n, &s->agents[i].reported);
        all[n++] = &s->drbd.files[i].created;
        all[n++] = &s->drbd.files[i].paired;
        all[n++] = &s->drbd.kernel[i].connection;
        all[n++] = &s->drbd.files[i].closed;
        all[n++] = &s->drbd.files[i].kept;
        all[n++] = &s->drbd.kernel[i].verify;
        all[n++] = &s->drbd.kernel[i].examined;
        all[n++] = &s->agents[i].reported_paired;
        all[n++] = &s->agents[i].reported_closed;
        all[n++] = &s->agents[i].reported_verified;
        all[n++] = &s->agents[i].paired;
        all[n++] = &s->agents[i].connection;
    }
    s->config.epoch = SW_MIN(s->config.epoch, (uint32_t)sizeof(rank) - 1);
    for (size_t i = 0; i < n; i++)
        rank[*all[i]] = 1;
    for (size_t i = 1; i < sizeof(rank); i++)
        rank[i] += rank[i - 1];
    for (size_t i = 0; i < n; i++)
        *all[i] = rank[*all[i]] - 1u;
}

/* A task starts as soon as it may, and writes after every event. Fewer writes could only hide a loss. */
static const char *finish_event(struct state *s)
{
    const Swarm__V1__ReplicaConfig c = config_unpack(&s->config);
    const char *violation;
    struct report r;
    int copies;

    for (int n = 0; n < DRBD_NODES; n++) {
        struct drbd_kernel *k = &s->drbd.kernel[n];

        k->in_use = k->mounted && s->agents[n].order.state != REPLICA_STATE(SWITCHING) &&
                    (k->in_use || decide(s, n).usable);
        if (s->unconfirmed)
            continue;
        s->agents[n].has_session = false;
        if (replica_status(&c, report_of(s, (uint64_t)n + 1, &r)) == REPLICA_STATUS(WORKING))
            forget_report(&s->agents[n]);
    }
    renumber_epochs(s);
    violation = drbd_write(&s->drbd, &copies);
    if (violation == NULL && copies == 1 && is_protected(s) && !s->disk_has_failed)
        return "a protected volume acknowledges a write that is on one disk";
    return violation;
}

static bool happen(struct state *s, const struct event *e, const char **violation)
{
    const struct state before = *s;

    if (!e->apply(s, e->argument) || memcmp(s, &before, sizeof(before)) == 0)
        return false;
    *violation = finish_event(s);
    return memcmp(s, &before, sizeof(before)) != 0 || *violation != NULL;
}

bool state_apply(struct state *s, unsigned event, const char **violation)
{
    if (events[event].is_fault && s->faults_left-- == 0)
        return false;
    return happen(s, &events[event], violation);
}

bool state_recover(struct state *s)
{
    for (const struct event *e = events;; e++) {
        struct state next = *s;
        const char *violation;

        if (happen(&next, e, &violation)) {
            *s = next;
            return violation == NULL;
        }
        if (e->is_fault) /* the timeout was the last resort */
            return false;
    }
}

bool state_is_healthy(const struct state *s)
{
    struct drbd d = s->drbd;
    int copies;

    return is_protected(s) && drbd_write(&d, &copies) == NULL && copies == 2;
}

void state_print(const struct state *s, unsigned event)
{
    printf("%-20s %s%s%s %u>%u", event < state_events() ? events[event].name : "",
           swarm__v1__replica_config__state__descriptor.values[s->config.state].name,
           s->config.flags & 1 ? "+disconnect" : "", s->unconfirmed ? "?" : "", s->config.primary,
           s->config.standby);
    for (int n = 0; n < DRBD_NODES; n++) {
        const struct drbd_kernel *k = &s->drbd.kernel[n];

        printf(" | %s %c%c%c%s%s%s next=%u",
               !k->up       ? "down"
               : k->primary ? "primary"
                            : "secondary",
               "-IOCU"[k->disk], k -> broken ? 'x' : " .="[k->link], "-IOCU"[k->peer_disk],
               k -> suspended ? " frozen" : "", k->in_use ? " task" : "",
               s->drbd.files[n].complete ? " complete" : "", s->agents[n].step);
    }
    printf("\n");
}
