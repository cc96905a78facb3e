/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/alerts/policy/notifier.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "proto/pb.h"

void alert_notifier_init(struct alert_notifier *n)
{
    *n = (struct alert_notifier){ 0 };
    alert_announcer_init(&n->announcer);
}

void alert_notifier_fini(struct alert_notifier *n)
{
    alert_announcer_fini(&n->announcer);
}

/* Records the outcomes that are not yet committed in @state, and frees the deliveries of the
 * others. */
static void record_results(struct alert_notifier *n, Swarm__V1__Alerts *state)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(n->deliveries); i++) {
        struct alert_delivery *d = &n->deliveries[i];
        Swarm__V1__AlertWebhook *w;

        if (d->state != ALERT_DELIVERY_DONE)
            continue;
        w = alert_webhook_by_id(state, &(ProtobufCBinaryData){ SW_ID_BYTES, d->webhook.b });
        if (w == NULL || !alert_outbox_awaits(w, &d->result))
            d->state = ALERT_DELIVERY_FREE;
        else
            alert_outbox_record(w, &d->result);
    }
}

/* Return: NULL if @w already has a delivery, or all are in use. */
static struct alert_delivery *free_delivery(struct alert_notifier *n,
                                            const Swarm__V1__AlertWebhook *w)
{
    struct alert_delivery *found = NULL;

    for (size_t i = 0; i < SW_ARRAY_LEN(n->deliveries); i++) {
        struct alert_delivery *d = &n->deliveries[i];

        if (d->state == ALERT_DELIVERY_FREE)
            found = d;
        else if (memcmp(d->webhook.b, w->id.data, SW_ID_BYTES) == 0)
            return NULL;
    }
    return found;
}

static void start_deliveries(struct alert_notifier *n, const Swarm__V1__Alerts *stored,
                             int64_t now_ms, int64_t *due_ms)
{
    for (size_t i = 0; i < stored->n_webhooks; i++) {
        const Swarm__V1__AlertWebhook *w = stored->webhooks[i];
        const Swarm__V1__AlertMessage *m = alert_outbox_next(stored, w, now_ms, due_ms);
        struct alert_delivery *d =
            m != NULL && w->id.len == SW_ID_BYTES ? free_delivery(n, w) : NULL;

        if (d == NULL)
            continue;
        d->state = ALERT_DELIVERY_POSTING;
        memcpy(d->webhook.b, w->id.data, SW_ID_BYTES);
        d->result = (struct alert_result){ .sequence = m->sequence, .attempts = w->attempts };
        n->post(n->arg, d, w, m);
    }
}

void alert_notifier_step(struct alert_notifier *n, const Swarm__V1__Alerts *stored,
                         const struct alert_input *in, Swarm__V1__Alerts **next, int64_t *due_ms)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Alerts *state = pb_clone(stored);

    record_results(n, state);
    alert_outbox_trim(state);
    alert_announce(&n->announcer, in, state, due_ms);
    start_deliveries(n, stored, in->now_ms, due_ms);
    *next = pb_equal(state, stored) ? NULL : sw_steal(state);
}
