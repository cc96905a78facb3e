/* SPDX-License-Identifier: Apache-2.0
 * poll.h - the loop with which every command waits for a daemon.
 *
 * An operation goes on in the cluster while its client gets no answer, as during an election or a
 * restart of the daemon. Such an outage is therefore waited out, and never taken for a result. */
#ifndef SWARM_CLI_CLIENT_POLL_H
#define SWARM_CLI_CLIENT_POLL_H

#include <stdint.h>

#include "cli/client/client.h"

#define POLL_OUTAGE_S 120 /* how long a daemon may fail to answer */

enum {                   /* results of a check, besides 0 and errors */
       POLL_PENDING = 1, /* not yet; @err may say what is missing */
       POLL_NO_ANSWER,   /* @err has the error of a request; see poll_request_failed() */
};

struct poll_options {
    /* Its requests get a timeout while the loop runs, and fail if a manager without a leader answers
     * from its own state. Borrowed; may be NULL. */
    struct client *client;
    /* Return: 0 if the wait is over; POLL_PENDING; POLL_NO_ANSWER; < 0 to end it with that error. */
    int (*check)(void *arg, struct sw_err *err);
    /* Replaces the sleep between two checks, to serve streams meanwhile; or NULL. Return: 0; < 0. */
    int (*sleep)(void *arg, unsigned ms, struct sw_err *err);
    void *arg;
    unsigned interval_ms; /* 0: 200 */
    int64_t deadline_ns;  /* monotonic; 0: none. A check may change it. */
};

/**
 * poll_until() - call @o->check at once, and then at intervals until it has a result
 *
 * Return: 0; the error of a callback; SW_E_DEADLINE, with the message of the last check if it left one;
 * SW_E_UNAVAILABLE "the outcome is unknown: ..." if there was no answer at the deadline or for
 * POLL_OUTAGE_S.
 */
[[nodiscard]] int poll_until(const struct poll_options *o, struct sw_err *err);

/** poll_request_failed() - the result of a check whose request has failed with @err.
 * Return: POLL_NO_ANSWER if the same request may succeed later; otherwise the code of @err. */
[[nodiscard]] int poll_request_failed(const struct sw_err *err);

/** poll_deadline() - poll_options.deadline_ns for @timeout_ns from now; none if that is 0. */
int64_t poll_deadline(int64_t timeout_ns);

#endif
