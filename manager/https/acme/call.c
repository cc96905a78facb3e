/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/acme/call.h"

#include "common/rules/tls/acme.h"
#include "manager/https/certs/reply.h"

#define DEADLINE_MS (SW_ACME_STEP_MS + 5000) /* longer than swarmd's own, whose error says more */

static void on_reply(void *arg, const void *reply, const struct sw_err *failed)
{
    const struct node_bytes *bytes = reply;
    struct acme_call *c = arg;

    c->done(c, failed != NULL ? cert_reply_failed(failed->msg)
                              : cert_reply_decode(c->step, bytes->data, bytes->len));
}

void acme_call_start(struct acme_call *c, const struct node_conns *conns, uint32_t failures,
                     const Swarm__V1__AcmeRequest *request)
{
    const struct node_request_options o = { .conns = conns,
                                            .node = NODE_ANY_MANAGER,
                                            .failures = failures,
                                            .method = SWARM__V1__ACME_METHOD__METHOD_ACME,
                                            .deadline_ms = DEADLINE_MS,
                                            .message = request,
                                            .done = on_reply,
                                            .arg = c };

    c->step = request->step;
    node_request_start(&c->request, &o);
}
