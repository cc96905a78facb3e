/* SPDX-License-Identifier: Apache-2.0
 * backlog.c - spread the application of committed entries over turns of the loop.
 *
 * When the budget of a turn is used up, libraft stops after the current entry, and a later turn
 * continues (compat.h). Barriers, membership changes and snapshots therefore keep their order, and
 * the state machine is always at raft.last_applied.
 *
 * Raft does not store the commit index, so a member that restarts without a quorum would have only its
 * snapshot. What it had applied before is committed, however, and becomes its first backlog.
 *
 * By default, one step applies 32 KiB of entries, or one larger entry, and seals at most 1 MiB
 * of proposals. */
#include "manager/state/consensus/core.h"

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
    cons_compat_limit_apply(c, c->raft.last_applied + 1);
}

bool cons_apply_has_budget(const struct consensus *c)
{
    size_t budget = c->o.apply_bytes / (c->backlog.in_turn ? 1 : AT_ONCE_DIVISOR);

    return c->backlog.spent_bytes < SW_MAX(budget, (size_t)1);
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
    cons_compat_limit_apply(c, --c->raft.last_applied);
}

static void on_turn(void *arg)
{
    struct consensus *c = arg;

    c->backlog.spent_bytes = 0;
    if (!cons_is_usable(c) || c->backlog.commit_index <= c->raft.last_applied ||
        c->guard.installing)
        return;
    c->backlog.in_turn = true;
    cons_compat_continue_apply(c);
    c->backlog.in_turn = false;
    cons_react(c);
}

void cons_apply_resume(struct consensus *c)
{
    if (c->backlog.commit_index > c->raft.last_applied)
        sw_turn_ask(&c->backlog.turn);
}

void cons_apply_replay(struct consensus *c)
{
    if (c->dir.applied_index >= c->log.next_index) /* the record is not from this log */
        c->dir.applied_index = 0;
    c->backlog.replay_index = c->dir.applied_index;
    c->backlog.commit_index = SW_MAX(c->backlog.commit_index, c->backlog.replay_index);
}

void cons_apply_init(struct consensus *c)
{
    sw_turn_init(&c->backlog.turn, c->o.loop, on_turn, c);
    sw_turn_share(&c->backlog.turn, c->o.turns);
}
