/* SPDX-License-Identifier: Apache-2.0
 * announce.h - decide when the begin and the end of a problem become messages. Pure.
 *
 * A step records the begin or end in the stored state and adds its message to the outbox of the
 * same state, so the two are committed together or not at all. The announcer itself remembers only
 * for how long each problem has been present or absent. A new leader starts those delays again. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_POLICY_ANNOUNCE_H
#define SWARM_MANAGER_STATUS_ALERTS_POLICY_ANNOUNCE_H

#include "common/base/list.h"
#include "manager/status/alerts/policy/outbox.h"

#define ALERT_BEGIN_MS      3000    /* a shorter problem is not announced */
#define ALERT_END_MS        5000    /* a shorter absence is not an end; longer after a recurrence */
#define ALERT_RECURRENCE_MS 1800000 /* a problem that is back within this time has recurred */

#define ALERT_BURST       10    /* rate limit: this many messages at once, */
#define ALERT_INTERVAL_MS 60000 /* and then one in this time */
#define ALERT_SINGLE_MAX  3     /* more problems at once share one message */
#define ALERT_LISTED_MAX  10    /* problems that such a message names */

#define ALERT_PROBLEMS_MAX 512 /* stored; a further problem waits until one has ended */

struct alert_input { /* all borrowed */
    int64_t now_ms;
    Swarm__V1__AlertProblem *const *found; /* the problems that exist now */
    size_t n_found;
    /** hold_until() - the announced problem @p is not in @found. Return: the time until which it may
     * exist nevertheless; 0; ALERT_NEVER. The callback may be NULL. */
    int64_t (*hold_until)(const void *arg, const Swarm__V1__AlertProblem *p);
    const void *arg;
    /** describe_loss() - what was lost when the problem @p ended; borrowed. Return: NULL if nothing. The
     * callback may be NULL. */
    const char *(*describe_loss)(const void *arg, const Swarm__V1__AlertProblem *p);
};

struct alert_announcer {
    struct sw_list watched; /* private */
    size_t n_watched;
};

/** alert_announcer_init(), alert_announcer_fini() - @a must not move between the two. */
void alert_announcer_init(struct alert_announcer *a);
void alert_announcer_fini(struct alert_announcer *a);

/**
 * alert_announce() - one step: add the messages that are due to @state
 * @state:  a copy of the committed state, which is edited. If the caller cannot commit it, it
 *          discards the copy, and a later step decides again.
 * @due_ms: lowered to the time at which a step is needed even if the input does not change
 */
void alert_announce(struct alert_announcer *a, const struct alert_input *in,
                    Swarm__V1__Alerts *state, int64_t *due_ms);

/** alert_problem_is_open() - true if the begin of this problem is in @state, but not its end. */
bool alert_problem_is_open(const Swarm__V1__Alerts *state, const char *kind, uint64_t key);

#endif
