/* SPDX-License-Identifier: Apache-2.0
 * runner.h - run the leader's loops.
 *
 * A loop compares the view with what should be, and adds the difference to a transaction. The runner
 * does everything else: it starts and stops the loop with the leadership, passes on the changes of the
 * view, keeps the timer, takes a turn in the turn queue, proposes, and retries. Loops do not wait for
 * each other. README.md has an example and the rules. Loop thread only. */
#ifndef SWARM_MANAGER_LEADER_RUNNER_H
#define SWARM_MANAGER_LEADER_RUNNER_H

#include "manager/view/txn.h"

/* A step() that returns this runs again only after a wake-up. */
#define LEADER_LOOP_NEVER INT64_MAX

struct proposer;
struct sw_histogram;
struct sw_turn_queue;
struct uv_loop_s;
struct runner;      /* opaque */
struct leader_loop; /* opaque; valid until runner_free() */

/* @arg is the result of the row's create(). Only step() and free() are required. */
struct leader_loop_ops {
    /** is_needed() - false while the feature is not in use; the loop then does not run. It may depend
     * only on the cluster object and on resources. */
    bool (*is_needed)(const struct view *v);
    /** start() - a step follows. It may be called from an observer of the view. */
    void (*start)(void *arg);
    /** stop() - cancel all work. None of the next three is called until the next start(). */
    void (*stop)(void *arg);
    /** on_change() - Return: true if a step is needed after this commit. */
    bool (*on_change)(void *arg, const struct view_change *c);
    /** step() - do a few milliseconds of work, and add the changes to @x, which is borrowed. If there
     * are any, another step follows their outcome.
     * Return: the milliseconds until the next step, or LEADER_LOOP_NEVER. That replaces earlier
     * requests. It is limited to 1 ms .. 1 minute, because the wall clock may be set. */
    int64_t (*step)(void *arg, struct txn *x);
    /** on_outcome() - all changes of a step are decided. @err has the first failure, or the code 0. */
    void (*on_outcome)(void *arg, const struct sw_err *err);
    void (*free)(void *arg);

    /* For a loop with work that must not wait for its own changes: step() is then also called while
     * they are undecided, with @x NULL. */
    bool steps_while_proposing;
    /** on_refused() - @txn, one transaction of a step, has failed. A loop that has this callback may
     * use the whole of CONSENSUS_ENTRY_MAX, and each of its transactions is proposed even if an earlier
     * one fails. */
    void (*on_refused)(void *arg, const Swarm__V1__Transaction *txn, const struct sw_err *err);
    /** read_clock() - the time of the step's transactions, in place of sw_now_ns(). */
    int64_t (*read_clock)(void *arg);
};

struct leader_loop_row {
    const char *name;
    const struct leader_loop_ops *ops;
    /** create() - @owner is from the options. Return: the loop's state. */
    void *(*create)(void *owner, struct leader_loop *loop);
};

struct runner_options { /* all borrowed */
    struct uv_loop_s *loop;
    struct sw_turn_queue *turns; /* may be NULL */
    struct view *view;
    struct proposer *proposer;
    /* They are created and started in this order, and stopped and freed in the reverse one. */
    const struct leader_loop_row *rows;
    size_t n_rows;
    void *owner;
};

/** runner_new() - create all loops. @o is copied. Release the result with runner_free(). */
struct runner *runner_new(const struct runner_options *o);
/** runner_set_leading() - start the loops that are needed, or stop all. */
void runner_set_leading(struct runner *r, bool leading);
/** runner_stop() - stop all loops, and start none from now on. */
void runner_stop(struct runner *r);
/** runner_free() - call it after runner_stop(), when consensus has nothing pending. */
void runner_free(struct runner *r);

/** leader_loop_is_running() - true from the call of start() until that of stop(). */
bool leader_loop_is_running(const struct leader_loop *l);
/** leader_loop_wake() - run a step in @delay_ms at the latest, and never inside this call. It does
 * nothing unless the loop is running. */
void leader_loop_wake(struct leader_loop *l, int64_t delay_ms);
/** leader_loop_discard() - call it in step(): none of this step's changes will be proposed. */
void leader_loop_discard(struct leader_loop *l);
/** leader_loop_measure() - add the duration of each further step to @h, which is borrowed until
 * runner_stop(). */
void leader_loop_measure(struct leader_loop *l, struct sw_histogram *h);

#endif
