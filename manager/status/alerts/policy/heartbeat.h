/* SPDX-License-Identifier: Apache-2.0
 * heartbeat.h - the periodic pings of the webhooks of the type "heartbeat". Pure.
 *
 * The schedule is only in the leader's memory, so a new leader pings at once. A webhook's stored
 * state changes only when its pings begin to fail or to succeed. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_POLICY_HEARTBEAT_H
#define SWARM_MANAGER_STATUS_ALERTS_POLICY_HEARTBEAT_H

#include "common/base/id.h"
#include "manager/status/alerts/policy/outbox.h"
#include "swarm/v1/webhook.pb-c.h"

#define ALERT_PING_DEFAULT_S 60
#define ALERT_PING_MAX_S     86400
#define ALERT_PING_RETRY_MS  15000 /* healthchecks.io may ignore more than five pings a minute */

/* The pings of one webhook. */
struct alert_ping {
    struct sw_id webhook; /* zero if this entry is free */
    bool posting;
    int64_t started_ms;
    /* Of the ping in flight. Its @attempts counts all failures so far, so that the pings stay with a
     * swarmd that reaches the server. */
    struct alert_result result;
    struct alert_result failure; /* the last one; its time is 0 if there was none */
    int64_t delivered_ms;        /* 0 if never */
    bool failing;                /* the last ping has failed */
};

struct alert_pinger { /* initialize with {0}, and set @post and @arg */
    struct alert_ping pings[ALERT_WEBHOOKS_MAX];
    /** post() - start to ping @w, which is borrowed for the call. Then or later, the owner fills in
     * @p->result and calls alert_ping_done(). */
    void (*post)(void *arg, struct alert_ping *p, const Swarm__V1__AlertWebhook *w);
    void *arg;
};

/** alert_pinger_is_due() - true if a webhook of @stored is to be pinged now. Later times are noted in
 * @due_ms. */
bool alert_pinger_is_due(struct alert_pinger *h, const Swarm__V1__Alerts *stored, int64_t now_ms,
                         int64_t *due_ms);
/** alert_pinger_start() - start the pings that are due. */
void alert_pinger_start(struct alert_pinger *h, const Swarm__V1__Alerts *stored, int64_t now_ms);
void alert_ping_done(struct alert_ping *p);

/** alert_pinger_record() - record each outcome that differs from the one in @stored.
 * @next: the state to commit; if it is NULL and needed, it is set to a copy of @stored */
void alert_pinger_record(const struct alert_pinger *h, const Swarm__V1__Alerts *stored,
                         Swarm__V1__Alerts **next);
/** alert_pinger_describe() - bring the times and the error of @w, a copy of a stored webhook, up to
 * date. */
void alert_pinger_describe(const struct alert_pinger *h, Swarm__V1__AlertWebhook *w);

/** alert_ping_request() - the request that pings @w. Return: release with pb_free(). */
Swarm__V1__WebhookRequest *alert_ping_request(const Swarm__V1__AlertWebhook *w);

#endif
