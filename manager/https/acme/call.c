/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/acme/call.h"

#include "common/base/alloc.h"
#include "common/rules/tls/acme.h"
#include "manager/https/certs/reply.h"

#define DEADLINE_MS (SW_ACME_STEP_MS + 5000) /* longer than swarmd's own, whose error says more */

static void on_reply(const uint8_t *bytes, size_t len, const struct sw_err *failed, void *arg)
{
    struct acme_call *c = arg;

    c->stream = NULL;
    c->done(c, failed != NULL ? cert_reply_failed(failed->msg)
                              : cert_reply_decode(c->step, bytes, len));
}

int acme_call_start(struct acme_call *c, struct sw_rpc_conn *agent,
                    const Swarm__V1__AcmeRequest *request, struct sw_err *err)
{
    const struct sw_rpc_call call = { .method = SWARM__V1__ACME_METHOD__METHOD_ACME,
                                      .deadline_ms = DEADLINE_MS,
                                      .msg = &request->base,
                                      .done = on_reply,
                                      .arg = c,
                                      .handle = &c->stream };

    c->step = request->step;
    if (agent == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE, "the manager has no connection to a swarmd");
    if (sw_rpc_call(agent, &call, err) == 0)
        return 0;
    c->stream = NULL;
    return err->code;
}

void acme_call_cancel(struct acme_call *c)
{
    if (c->stream != NULL)
        sw_rpc_stream_cancel(sw_steal(c->stream));
}
