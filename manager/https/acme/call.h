/* SPDX-License-Identifier: Apache-2.0
 * call.h - have the swarmd of a manager run one step in swarm-acme. Loop thread only. */
#ifndef SWARM_MANAGER_HTTPS_ACME_CALL_H
#define SWARM_MANAGER_HTTPS_ACME_CALL_H

#include "manager/leader/node_request.h"
#include "swarm/v1/certificate.pb-c.h"

struct acme_call {
    /** done() - runs once, unless the call is canceled, and may free this struct. @reply is owned, and
     * has been validated (manager/https/certs/reply.h). */
    void (*done)(struct acme_call *c, Swarm__V1__AcmeReply *reply);
    struct node_request request;       /* for node_request_cancel() */
    Swarm__V1__AcmeRequest__Step step; /* private */
};

/** acme_call_start() - send @request, which is borrowed for the call.
 * @failures: how often the step has failed so far */
void acme_call_start(struct acme_call *c, const struct node_conns *conns, uint32_t failures,
                     const Swarm__V1__AcmeRequest *request);

#endif
