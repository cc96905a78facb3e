/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/alerts/post.h"

#include <stdio.h>

#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "manager/status/alerts/policy/format.h"
#include "manager/status/alerts/policy/heartbeat.h"
#include "proto/pb.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define DEADLINE_MS 18000 /* longer than swarmd's own, whose error says more */

static void set_error(struct alert_result *r, const char *error)
{
    r->time_ms = sw_now_ms();
    (void)snprintf(r->error, sizeof(r->error), "%s", error);
    sw_text_repair(r->error);
}

static void set_response(struct alert_result *r, const Swarm__V1__WebhookReply *reply)
{
    char error[96] = "";

    r->status = reply->status;
    r->retry_after_s = reply->retry_after_s;
    if (r->status / 100 != 2)
        (void)snprintf(error, sizeof(error), "the server responded with status %u%s", r->status,
                       r->status / 100 == 3 ? "; redirects are not followed" : "");
    set_error(r, error);
}

static void on_reply(void *arg, const void *reply, const struct sw_err *failed)
{
    struct alert_post *p = arg;

    if (failed != NULL)
        set_error(p->result, failed->msg[0] != '\0' ? failed->msg : "the request failed");
    else
        set_response(p->result, reply);
    p->done(p->arg);
}

void alert_post_start(struct alert_post *p, const struct node_conns *conns, const char *swarm_id,
                      const Swarm__V1__AlertWebhook *w, const Swarm__V1__AlertMessage *m)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__WebhookRequest *request =
        alert_is_heartbeat(w) ? alert_ping_request(w) : alert_format(w, m, swarm_id);
    const struct node_request_options o = { .conns = conns,
                                            .node = NODE_ANY_MANAGER,
                                            .failures = p->result->attempts,
                                            .method = SWARM__V1__METHOD__METHOD_WEBHOOK,
                                            .deadline_ms = DEADLINE_MS,
                                            .message = request,
                                            .reply_type = &swarm__v1__webhook_reply__descriptor,
                                            .done = on_reply,
                                            .arg = p };

    node_request_start(&p->request, &o);
}
