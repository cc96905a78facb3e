/* SPDX-License-Identifier: Apache-2.0
 * control_priv.h - shared by control.c, bridge.c and usage.c. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_CONTROL_PRIV_H
#define SWARM_AGENT_BUILD_BUILDKIT_CONTROL_PRIV_H

#include "agent/build/buildkit/control.h"
#include "agent/build/buildkit/solve.h"
#include "common/base/buf.h"
#include "common/base/list.h"
#include "common/grpc/grpc.h"

struct asking;
struct job;

struct control {
    const struct solve_host *host;
    struct sw_list conns;
    struct sw_list jobs;
};

/* A call that receives a single request message. */
struct control_call {
    struct sw_list link; /* bridge.c: entry in the job's list of Status calls */
    struct control *all;
    struct grpc_call *grpc;
    const struct control_method *method;
    bool asked;            /* the request message has arrived */
    struct job *job;       /* bridge.c */
    struct asking *asking; /* usage.c */
};

struct control_method {
    const char *path;
    /** run() - handle the request message. The handler ends the call, now or later. */
    void (*run)(struct control_call *c, const void *p, size_t len);
    /** left() - the client canceled the call, which is freed when this returns. May be NULL. */
    void (*left)(struct control_call *c);
    void (*drained)(struct control_call *c); /* may be NULL */
};
extern const struct control_method bridge_methods[], usage_methods[]; /* end with a NULL path */

/** control_reply() - send @message as the only response and end the call. Frees the call. */
void control_reply(struct control_call *c, const void *message);
/** control_refuse() - end the call with the gRPC error @status. Frees the call. */
void control_refuse(struct control_call *c, int status, const char *text);
/** control_end() - end the call with any @status, including GRPC_OK. @details may be NULL. Frees
 * the call. */
void control_end(struct control_call *c, int status, const char *text,
                 const struct sw_buf *details);
/** control_read() - decode @p as a message of type @desc.
 * Return: the message, to be released with pb_free(); NULL if it is malformed, in which case the
 * call has been failed and freed. */
void *control_read(struct control_call *c, const void *desc, const void *p, size_t len);
/** control_worker() - describe this node as a Buildkit__Worker, in static storage. */
void *control_worker(void);

/* bridge.c */
void jobs_free(struct control *all);

#endif
