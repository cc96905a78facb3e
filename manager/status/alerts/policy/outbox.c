/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/alerts/policy/outbox.h"

#include <string.h>

#include "common/base/macro.h"
#include "proto/pb.h"

bool alert_has_receiver(const Swarm__V1__Alerts *state)
{
    for (size_t i = 0; state != NULL && i < state->n_webhooks; i++) {
        if (!alert_is_heartbeat(state->webhooks[i]))
            return true;
    }
    return false;
}

static void finish(Swarm__V1__AlertWebhook *w, uint64_t sequence)
{
    w->finished = sequence;
    w->attempts = 0;
    w->retry_ms = 0;
}

static void remove_oldest(Swarm__V1__Alerts *state)
{
    uint64_t sequence = state->outbox[0]->sequence;

    for (size_t i = 0; i < state->n_webhooks; i++) {
        if (!alert_is_heartbeat(state->webhooks[i]) && state->webhooks[i]->finished < sequence) {
            state->webhooks[i]->dropped++;
            finish(state->webhooks[i], sequence);
        }
    }
    pb_free(state->outbox[0]);
    state->n_outbox--;
    for (size_t i = 0; i < state->n_outbox; i++)
        state->outbox[i] = state->outbox[i + 1];
}

void alert_outbox_add(Swarm__V1__Alerts *state, Swarm__V1__AlertMessage *m)
{
    pb_add(&state->n_outbox, &state->outbox, m);
    m->sequence = ++state->sequence;
    if (state->n_outbox > ALERT_OUTBOX_MAX)
        remove_oldest(state);
}

const Swarm__V1__AlertMessage *alert_outbox_next(const Swarm__V1__Alerts *state,
                                                 const Swarm__V1__AlertWebhook *w, int64_t now_ms,
                                                 int64_t *due_ms)
{
    /* A later time was stored by a clock that was ahead of this one. */
    bool plausible = w->retry_ms <= now_ms + ALERT_RETRY_MAX_MS;

    if (alert_is_heartbeat(w) || (plausible && !alert_is_due(w->retry_ms, now_ms, due_ms)))
        return NULL;
    for (size_t i = 0; i < state->n_outbox; i++) {
        if (state->outbox[i]->sequence == w->finished + 1)
            return state->outbox[i];
    }
    return NULL;
}

bool alert_outbox_awaits(const Swarm__V1__AlertWebhook *w, const struct alert_result *r)
{
    return r->sequence == w->finished + 1 && r->attempts == w->attempts;
}

/* Source: RFC 9110 section 15.5.9 (408), RFC 6585 section 4 (429). */
static bool is_refusal(uint32_t status)
{
    return status >= 300 && status < 500 && status != 408 && status != 429;
}

void alert_outbox_record(Swarm__V1__AlertWebhook *w, const struct alert_result *r)
{
    int64_t delay_ms;

    if (!alert_outbox_awaits(w, r))
        return;
    if (r->error[0] == '\0') {
        w->delivered_ms = r->time_ms;
        finish(w, r->sequence);
        return;
    }
    pb_set_string(&w->error, r->error);
    w->error_ms = r->time_ms;
    if (++w->attempts >= (is_refusal(r->status) ? ALERT_ATTEMPTS_REFUSED : ALERT_ATTEMPTS_MAX)) {
        w->dropped++;
        finish(w, r->sequence);
        return;
    }
    delay_ms = (int64_t)ALERT_RETRY_FIRST_MS << r->attempts;
    delay_ms = SW_MAX(delay_ms, (int64_t)r->retry_after_s * 1000);
    w->retry_ms = r->time_ms + SW_MIN(delay_ms, (int64_t)ALERT_RETRY_MAX_MS);
}

void alert_outbox_trim(Swarm__V1__Alerts *state)
{
    uint64_t finished = state->sequence;

    for (size_t i = 0; i < state->n_webhooks; i++) {
        if (!alert_is_heartbeat(state->webhooks[i]))
            finished = SW_MIN(finished, state->webhooks[i]->finished);
    }
    while (state->n_outbox > 0 && state->outbox[0]->sequence <= finished)
        remove_oldest(state);
}

Swarm__V1__AlertWebhook *alert_webhook_by_id(const Swarm__V1__Alerts *state,
                                             const ProtobufCBinaryData *id)
{
    for (size_t i = 0; state != NULL && i < state->n_webhooks; i++) {
        const ProtobufCBinaryData *own = &state->webhooks[i]->id;

        if (own->len == id->len && memcmp(own->data, id->data, id->len) == 0)
            return state->webhooks[i];
    }
    return NULL;
}

Swarm__V1__AlertWebhook *alert_webhook_by_name(const Swarm__V1__Alerts *state, const char *name)
{
    for (size_t i = 0; state != NULL && i < state->n_webhooks; i++) {
        if (strcmp(state->webhooks[i]->name, name) == 0)
            return state->webhooks[i];
    }
    return NULL;
}

void alert_webhook_remove(Swarm__V1__Alerts *state, Swarm__V1__AlertWebhook *w)
{
    size_t kept = 0;

    for (size_t i = 0; i < state->n_webhooks; i++) {
        if (state->webhooks[i] != w)
            state->webhooks[kept++] = state->webhooks[i];
    }
    state->n_webhooks = kept;
    pb_free(w);
    if (alert_has_receiver(state))
        return;
    alert_outbox_trim(state);
    while (state->n_problems > 0)
        pb_free(state->problems[--state->n_problems]);
    state->refilled_ms = 0;
}
