/* SPDX-License-Identifier: Apache-2.0
 * call.h - have a swarmd run one step in swarm-acme. Loop thread only. */
#ifndef SWARM_MANAGER_HTTPS_ACME_CALL_H
#define SWARM_MANAGER_HTTPS_ACME_CALL_H

#include "common/rpc/rpc.h"
#include "swarm/v1/certificate.pb-c.h"

struct acme_call {
    /** done() - runs once, unless the call is canceled, and may free this struct. @reply is owned, and
     * has been validated (manager/https/certs/reply.h). */
    void (*done)(struct acme_call *c, Swarm__V1__AcmeReply *reply);
    Swarm__V1__AcmeRequest__Step step; /* private */
    struct sw_rpc_stream *stream;      /* private; NULL unless the call is in flight */
};

/** acme_call_start() - send @request, which is borrowed for the call, to @agent, which may be NULL.
 * Return: 0; an error, and done() will not run. */
int acme_call_start(struct acme_call *c, struct sw_rpc_conn *agent,
                    const Swarm__V1__AcmeRequest *request, struct sw_err *err);
/** acme_call_cancel() - end the step. Legal if none is in flight. */
void acme_call_cancel(struct acme_call *c);

#endif
