/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/alerts/policy/local.h"

#include "common/base/alloc.h"
#include "common/base/text.h"
#include "manager/status/alerts/policy/outbox.h"
#include "manager/status/problems/object_state.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

static Swarm__V1__AlertProblem *identity_of(const struct view_node *self)
{
    Swarm__V1__AlertProblem *p = pb_new(&swarm__v1__alert_problem__descriptor);
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_asprintf("%.*s", STATE_NAME_MAX, node_hostname(self->n));

    sw_text_repair(name);
    pb_set_string(&p->id, self->o->id);
    pb_set_string(&p->name, name);
    p->key = self->o->key;
    return p;
}

static Swarm__V1__AlertWebhook *address_of(const Swarm__V1__AlertWebhook *from)
{
    Swarm__V1__AlertWebhook *w = pb_new(&swarm__v1__alert_webhook__descriptor);

    pb_set_bytes(&w->id, from->id.data, from->id.len);
    pb_set_string(&w->name, from->name);
    pb_set_string(&w->url, from->url);
    pb_set_string(&w->token, from->token);
    w->type = from->type;
    return w;
}

Swarm__V1__Alerts *alert_local_webhooks(const Swarm__V1__Alerts *cluster,
                                        const struct view_node *self)
{
    Swarm__V1__Alerts *copy;

    if (!alert_has_receiver(cluster))
        return NULL;
    copy = pb_new(&swarm__v1__alerts__descriptor);
    pb_add(&copy->n_problems, &copy->problems, identity_of(self));
    for (size_t i = 0; i < cluster->n_webhooks; i++) {
        if (!alert_is_heartbeat(cluster->webhooks[i]))
            pb_add(&copy->n_webhooks, &copy->webhooks, address_of(cluster->webhooks[i]));
    }
    return copy;
}

Swarm__V1__AlertProblem *alert_local_problem(const Swarm__V1__Alerts *webhooks, const char *kind,
                                             int64_t since_ms, const char *error)
{
    Swarm__V1__AlertProblem *p = pb_clone(webhooks->problems[0]);
    SW_CLEANUP(sw_free_ptr) char *text = sw_strdup(error);

    sw_text_repair(text);
    pb_set_string(&p->kind, kind);
    pb_set_string(&p->error, text);
    p->since_ms = since_ms;
    return p;
}

static void add_webhook(Swarm__V1__Alerts *state, const ProtobufCBinaryData *id)
{
    Swarm__V1__AlertWebhook *w = pb_new(&swarm__v1__alert_webhook__descriptor);

    pb_set_bytes(&w->id, id->data, id->len);
    pb_add(&state->n_webhooks, &state->webhooks, w);
    w->finished = state->sequence;
}

Swarm__V1__Alerts *alert_local_state(const Swarm__V1__Alerts *own,
                                     const Swarm__V1__Alerts *webhooks)
{
    Swarm__V1__Alerts *state = own != NULL ? pb_clone(own) : pb_new(&swarm__v1__alerts__descriptor);

    for (size_t i = state->n_webhooks; i-- > 0;) {
        if (alert_webhook_by_id(webhooks, &state->webhooks[i]->id) == NULL)
            alert_webhook_remove(state, state->webhooks[i]);
    }
    for (size_t i = 0; i < webhooks->n_webhooks; i++) {
        const ProtobufCBinaryData *id = &webhooks->webhooks[i]->id;

        if (alert_webhook_by_id(state, id) == NULL)
            add_webhook(state, id);
    }
    return state;
}
