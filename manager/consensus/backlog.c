/* SPDX-License-Identifier: Apache-2.0
 * backlog.c - spread the application of committed entries over turns of the loop.
 *
 * libraft applies everything up to its commit index in one call. When the budget of a turn is used
 * up, we lower that index to the current entry, which ends libraft's loop, and keep the real one.
 * To libraft this is the same as learning of the commit later. Barriers, membership changes and
 * snapshots therefore keep their order, and the state machine is always at raft.last_applied.
 *
 * libraft has no call that continues applying. A later turn restores the index and passes it a
 * message that changes nothing else: a heartbeat on a follower, and its own acknowledgement on a
 * leader. */
#include "manager/consensus/core.h"

#define ENTRY_COST 512 /* bytes added to each entry's length */
/* This part of the budget may be spent as soon as entries are committed, so that a small write does
 * not wait behind other long jobs. The rest would add to them in the same turn. */
#define AT_ONCE_DIVISOR 16

uint64_t cons_apply_committed(const struct consensus *c)
{
    return SW_MAX(c->backlog.commit_index, (uint64_t)c->raft.commit_index);
}

uint64_t cons_apply_index(const struct consensus *c)
{
    return c->raft.last_applied - c->backlog.postponed;
}

static void stop_after_this_entry(struct consensus *c)
{
    c->backlog.commit_index = cons_apply_committed(c);
    c->raft.commit_index = c->raft.last_applied + 1;
}

bool cons_apply_has_budget(const struct consensus *c)
{
    size_t budget = c->o.apply_bytes / (c->backlog.in_turn ? 1 : AT_ONCE_DIVISOR);

    return !CONS_CAN_PAUSE_APPLY || c->backlog.spent_bytes < SW_MAX(budget, (size_t)1);
}

void cons_apply_charge(struct consensus *c, size_t bytes)
{
    c->backlog.spent_bytes += bytes + ENTRY_COST;
    if (!cons_apply_has_budget(c))
        stop_after_this_entry(c);
    sw_turn_ask(&c->backlog.turn);
}

void cons_apply_postpone(struct consensus *c)
{
    c->backlog.spent_bytes = c->o.apply_bytes;
    c->backlog.postponed = true;
    stop_after_this_entry(c);
    sw_turn_ask(&c->backlog.turn);
}

/* An error from the state machine would make libraft drop its reply or stop, so a postponed entry
 * is reported as applied, and that is undone here. */
void cons_apply_settle(struct consensus *c)
{
    if (!c->backlog.postponed)
        return;
    c->backlog.postponed = false;
    c->raft.commit_index = --c->raft.last_applied;
}

static void continue_as_follower(struct consensus *c)
{
    struct raft *r = &c->raft;
    struct raft_message m = { .type = RAFT_IO_APPEND_ENTRIES,
                              .server_id = r->follower_state.current_leader.id,
                              .server_address = r->follower_state.current_leader.address };
    raft_time timer = r->election_timer_start;

    m.append_entries.term = r->current_term;
    m.append_entries.leader_commit = c->backlog.commit_index;
    c->backlog.muted = true;
    c->recv(&c->io, &m);
    c->backlog.muted = false;
    r->election_timer_start = timer;
}

/* Without a leader nothing happens, and the next one's first message continues. */
static void on_turn(void *arg)
{
    struct consensus *c = arg;
    struct raft *r = &c->raft;

    c->backlog.spent_bytes = 0;
    if (!cons_is_usable(c) || c->backlog.commit_index <= r->last_applied || c->guard.installing)
        return;
    c->backlog.in_turn = true;
    if (r->state == RAFT_LEADER)
        cons_compat_apply_as_leader(r, c->recv, cons_apply_committed(c));
    else if (r->state == RAFT_FOLLOWER && r->follower_state.current_leader.id != 0)
        continue_as_follower(c);
    c->backlog.in_turn = false;
    cons_react(c);
}

void cons_apply_resume(struct consensus *c)
{
    if (c->backlog.commit_index > c->raft.last_applied)
        sw_turn_ask(&c->backlog.turn);
}

int cons_apply_init(struct consensus *c, struct sw_err *err)
{
    if (sw_turn_init(&c->backlog.turn, c->o.loop, on_turn, c, err) < 0)
        return err->code;
    sw_turn_share(&c->backlog.turn, c->o.turns);
    return 0;
}
