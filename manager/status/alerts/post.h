/* SPDX-License-Identifier: Apache-2.0
 * post.h - post one message to one webhook, through a swarmd. Loop thread only. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_POST_H
#define SWARM_MANAGER_STATUS_ALERTS_POST_H

#include "manager/leader/node_request.h"
#include "manager/status/alerts/policy/outbox.h"

struct alert_post {
    /* Set by the caller. */
    struct alert_result *result; /* borrowed; gets the time, status, delay and error */
    void (*done)(void *arg);     /* runs once, unless the post is canceled; may free this struct */
    void *arg;
    struct node_request request; /* zeroed; for node_request_cancel() */
};

/**
 * alert_post_start() - post @m to @w, or ping @w if it is a heartbeat; @m may then be NULL
 * @swarm_id: the cluster's ID as text; borrowed for the call, as are @w and @m
 *
 * The error in the result never contains a part of the address or of the server's response.
 */
void alert_post_start(struct alert_post *p, const struct node_conns *conns, const char *swarm_id,
                      const Swarm__V1__AlertWebhook *w, const Swarm__V1__AlertMessage *m);

#endif
