/* SPDX-License-Identifier: Apache-2.0
 * verdict.h - turns the results of single checks into the state that the node reports. Pure.
 *
 * Times are monotonic. */
#ifndef SWARM_AGENT_HTTPS_HEALTH_VERDICT_H
#define SWARM_AGENT_HTTPS_HEALTH_VERDICT_H

#include <stdbool.h>

#include "swarm/v1/objects.pb-c.h"

#define HEALTH_STATE(x) SWARM__V1__HTTPS_HEALTH__STATE__##x

struct health_result {
    Swarm__V1__HttpsHealth__State state;
    char error[400]; /* why it is FAILING or UNKNOWN */
    bool port_taken; /* it is FAILING, and another program is known to have a port */
};

struct health_verdict { /* {0}: no check has finished */
    struct health_result reported;
    int64_t reported_ms;
    Swarm__V1__HttpsHealth__State last; /* of the latest check */
    unsigned streak;                    /* checks in a row that have all worked, or all not */
    int64_t streak_ms;
};

/** health_state_works() - true if requests are served in @state. */
bool health_state_works(Swarm__V1__HttpsHealth__State state);
/** health_verdict_add() - apply the result of a check. Return: true if @v->reported has changed. */
bool health_verdict_add(struct health_verdict *v, const struct health_result *r, int64_t now_ms);
/** health_verdict_forget() - report UNKNOWN until new checks have a result. */
void health_verdict_forget(struct health_verdict *v);
/** health_verdict_pause_ms() - the time until the next check. @interval_ms applies while all is well. */
uint64_t health_verdict_pause_ms(const struct health_verdict *v, uint64_t interval_ms,
                                 int64_t now_ms);

#endif
