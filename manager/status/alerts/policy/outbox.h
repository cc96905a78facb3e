/* SPDX-License-Identifier: Apache-2.0
 * outbox.h - the stored messages, and the progress of each webhook through them. Pure.
 *
 * Each webhook receives the messages in order, one at a time, and independently of the others. The
 * number of failed attempts and the time of the next are stored too, so their bounds hold across
 * leader changes. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_POLICY_OUTBOX_H
#define SWARM_MANAGER_STATUS_ALERTS_POLICY_OUTBOX_H

#include "common/base/err.h"
#include "manager/status/alerts/policy/due.h"
#include "swarm/v1/objects.pb-c.h"

#define ALERT_WEBHOOKS_MAX     8
#define ALERT_OUTBOX_MAX       64 /* a further message replaces the oldest */
#define ALERT_ATTEMPTS_MAX     20 /* about an hour */
#define ALERT_ATTEMPTS_REFUSED 3  /* if the status says that a retry is unlikely to help */
#define ALERT_RETRY_FIRST_MS   1000
#define ALERT_RETRY_MAX_MS     300000

/* The outcome of one attempt to deliver a message. */
struct alert_result {
    uint64_t sequence; /* of the message */
    uint32_t attempts; /* that had failed before this one */
    int64_t time_ms;
    uint32_t status;            /* HTTP status; 0 if there was no response */
    uint32_t retry_after_s;     /* 0 if the server named no delay */
    char error[SW_ERR_MSG_MAX]; /* "" if the message was delivered */
};

/** alert_is_heartbeat() - such a webhook gets pings (heartbeat.h), and has no part in the outbox. */
static inline bool alert_is_heartbeat(const Swarm__V1__AlertWebhook *w)
{
    return w->type == SWARM__V1__ALERT_WEBHOOK__TYPE__HEARTBEAT;
}

/** alert_has_receiver() - true if a webhook of @state, which may be NULL, gets messages. */
bool alert_has_receiver(const Swarm__V1__Alerts *state);

/** alert_outbox_add() - append @m, which is owned, and give it the next sequence number. */
void alert_outbox_add(Swarm__V1__Alerts *state, Swarm__V1__AlertMessage *m);
/** alert_outbox_next() - the message to post to @w now, borrowed from @state. NULL if there is none,
 * or if its retry must wait; that time is then noted in @due_ms. */
const Swarm__V1__AlertMessage *alert_outbox_next(const Swarm__V1__Alerts *state,
                                                 const Swarm__V1__AlertWebhook *w, int64_t now_ms,
                                                 int64_t *due_ms);
/** alert_outbox_awaits() - true if @r is the outcome of the current attempt of @w, and is thus not
 * yet recorded in it. */
bool alert_outbox_awaits(const Swarm__V1__AlertWebhook *w, const struct alert_result *r);
/** alert_outbox_record() - record @r in @w, if alert_outbox_awaits(). */
void alert_outbox_record(Swarm__V1__AlertWebhook *w, const struct alert_result *r);
/** alert_outbox_trim() - remove the messages that every webhook has finished. */
void alert_outbox_trim(Swarm__V1__Alerts *state);

/** alert_webhook_by_id(), alert_webhook_by_name() - borrowed from @state, which may be NULL.
 * Return: NULL if there is none. */
Swarm__V1__AlertWebhook *alert_webhook_by_id(const Swarm__V1__Alerts *state,
                                             const ProtobufCBinaryData *id);
Swarm__V1__AlertWebhook *alert_webhook_by_name(const Swarm__V1__Alerts *state, const char *name);
/** alert_webhook_remove() - remove @w from @state and free it. With the last receiver, the problems
 * and messages are removed too, so that a later one is told of the problems that exist then. */
void alert_webhook_remove(Swarm__V1__Alerts *state, Swarm__V1__AlertWebhook *w);

#endif
