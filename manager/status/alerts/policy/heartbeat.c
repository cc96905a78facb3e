/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/alerts/policy/heartbeat.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "proto/pb.h"

static bool is_for(const struct alert_ping *p, const Swarm__V1__AlertWebhook *w)
{
    return w->id.len == SW_ID_BYTES && memcmp(p->webhook.b, w->id.data, SW_ID_BYTES) == 0;
}

/* Return: NULL if pings of removed webhooks are still in flight in all other entries. */
static struct alert_ping *ping_of(struct alert_pinger *h, const Swarm__V1__Alerts *stored,
                                  const Swarm__V1__AlertWebhook *w)
{
    struct alert_ping *unused = NULL;

    for (struct alert_ping *p = h->pings; p < h->pings + SW_ARRAY_LEN(h->pings); p++) {
        if (is_for(p, w))
            return p;
        if (!p->posting && alert_webhook_by_id(
                               stored, &(ProtobufCBinaryData){ SW_ID_BYTES, p->webhook.b }) == NULL)
            unused = p;
    }
    if (unused == NULL || w->id.len != SW_ID_BYTES)
        return NULL;
    *unused = (struct alert_ping){ 0 };
    memcpy(unused->webhook.b, w->id.data, SW_ID_BYTES);
    return unused;
}

/* Return: the entry of @w if it is to be pinged now; otherwise NULL. */
static struct alert_ping *due_ping(struct alert_pinger *h, const Swarm__V1__Alerts *stored,
                                   const Swarm__V1__AlertWebhook *w, int64_t now_ms,
                                   int64_t *due_ms)
{
    struct alert_ping *p = alert_is_heartbeat(w) ? ping_of(h, stored, w) : NULL;
    int64_t pause_ms = (int64_t)SW_MAX(w->interval_s, 1u) * 1000;

    if (p == NULL || p->posting)
        return NULL;
    if (p->failing)
        pause_ms = SW_MIN(pause_ms, (int64_t)ALERT_PING_RETRY_MS);
    if (p->started_ms > now_ms) /* the clock has been set back */
        return p;
    return alert_is_due(p->started_ms + pause_ms, now_ms, due_ms) ? p : NULL;
}

bool alert_pinger_is_due(struct alert_pinger *h, const Swarm__V1__Alerts *stored, int64_t now_ms,
                         int64_t *due_ms)
{
    bool due = false;

    for (size_t i = 0; i < stored->n_webhooks; i++)
        due |= due_ping(h, stored, stored->webhooks[i], now_ms, due_ms) != NULL;
    return due;
}

void alert_pinger_start(struct alert_pinger *h, const Swarm__V1__Alerts *stored, int64_t now_ms)
{
    int64_t ignored = 0;

    for (size_t i = 0; i < stored->n_webhooks; i++) {
        struct alert_ping *p = due_ping(h, stored, stored->webhooks[i], now_ms, &ignored);

        if (p == NULL)
            continue;
        p->posting = true;
        p->started_ms = now_ms;
        p->result = (struct alert_result){ .attempts = p->result.attempts };
        h->post(h->arg, p, stored->webhooks[i]);
    }
}

void alert_ping_done(struct alert_ping *p)
{
    p->posting = false;
    p->failing = p->result.error[0] != '\0';
    if (p->failing) {
        p->result.attempts++;
        p->failure = p->result;
    } else {
        p->delivered_ms = p->result.time_ms;
    }
}

/* Return: NULL unless a ping of @w has ended. */
static const struct alert_ping *outcome_of(const struct alert_pinger *h,
                                           const Swarm__V1__AlertWebhook *w)
{
    for (const struct alert_ping *p = h->pings; p < h->pings + SW_ARRAY_LEN(h->pings); p++) {
        if (is_for(p, w) && (p->failing || p->delivered_ms != 0))
            return p;
    }
    return NULL;
}

/* The order of the two times says whether the webhook fails, so it must not depend on the clocks. */
void alert_pinger_describe(const struct alert_pinger *h, Swarm__V1__AlertWebhook *w)
{
    const struct alert_ping *p = outcome_of(h, w);

    if (p == NULL)
        return;
    if (p->delivered_ms != 0)
        w->delivered_ms = p->delivered_ms;
    if (p->failure.time_ms != 0) {
        w->error_ms = p->failure.time_ms;
        pb_set_string(&w->error, p->failure.error);
    }
    if (p->failing)
        w->error_ms = SW_MAX(w->error_ms, w->delivered_ms + 1);
    else
        w->delivered_ms = SW_MAX(w->delivered_ms, w->error_ms);
}

static bool is_recorded(const struct alert_ping *p, const Swarm__V1__AlertWebhook *w)
{
    bool failing = w->error_ms > w->delivered_ms;

    return p->failing == failing && (failing || w->delivered_ms != 0);
}

void alert_pinger_record(const struct alert_pinger *h, const Swarm__V1__Alerts *stored,
                         Swarm__V1__Alerts **next)
{
    for (size_t i = 0; i < stored->n_webhooks; i++) {
        const Swarm__V1__AlertWebhook *w = stored->webhooks[i];
        const struct alert_ping *p = outcome_of(h, w);

        if (p == NULL || is_recorded(p, w))
            continue;
        if (*next == NULL)
            *next = pb_clone(stored);
        alert_pinger_describe(h, alert_webhook_by_id(*next, &w->id));
    }
}

/* A request without a body is a GET. Uptime Kuma before version 2 accepts no other method. */
Swarm__V1__WebhookRequest *alert_ping_request(const Swarm__V1__AlertWebhook *w)
{
    Swarm__V1__WebhookRequest *r = pb_new(&swarm__v1__webhook_request__descriptor);

    pb_set_string(&r->url, w->url);
    pb_add(&r->n_headers, &r->headers, sw_strdup("Cache-Control: no-cache")); /* for proxies */
    if (w->token[0] != '\0')
        pb_add(&r->n_headers, &r->headers, sw_asprintf("Authorization: Bearer %s", w->token));
    return r;
}
