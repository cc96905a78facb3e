/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/alerts/policy/quorum.h"

#include "common/base/alloc.h"
#include "common/base/text.h"
#include "manager/alerts/policy/outbox.h"
#include "manager/problems/object_state.h"
#include "proto/pb.h"

Swarm__V1__AlertProblem *alert_quorum_problem(const struct view_node *self, int64_t since_ms)
{
    Swarm__V1__AlertProblem *p = pb_new(&swarm__v1__alert_problem__descriptor);
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_asprintf("%.*s", STATE_NAME_MAX,
                             self->n->description != NULL ? self->n->description->hostname : "");

    sw_text_repair(name);
    pb_set_string(&p->kind, ALERT_QUORUM_KIND);
    pb_set_string(&p->id, self->o->id);
    pb_set_string(&p->name, name);
    pb_set_string(&p->error, "it has no leader, because too few managers are online or it "
                             "cannot reach them");
    p->key = self->o->key;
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

Swarm__V1__Alerts *alert_quorum_state(const Swarm__V1__Alerts *own,
                                      const Swarm__V1__Alerts *cluster)
{
    Swarm__V1__Alerts *state = own != NULL ? pb_clone(own) : pb_new(&swarm__v1__alerts__descriptor);

    for (size_t i = state->n_webhooks; i-- > 0;) {
        if (alert_webhook_by_id(cluster, &state->webhooks[i]->id) == NULL)
            alert_webhook_remove(state, state->webhooks[i]);
    }
    for (size_t i = 0; i < cluster->n_webhooks; i++) {
        const ProtobufCBinaryData *id = &cluster->webhooks[i]->id;

        if (alert_webhook_by_id(state, id) == NULL)
            add_webhook(state, id);
    }
    return state;
}
