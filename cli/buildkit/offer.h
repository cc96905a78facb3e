/* SPDX-License-Identifier: Apache-2.0
 * offer.h - the gRPC services that the client offers to the daemon during a build (the session). */
#ifndef SWARM_CLI_BUILDKIT_OFFER_H
#define SWARM_CLI_BUILDKIT_OFFER_H

#include "cli/buildkit/solve.h"
#include "common/grpc/grpc.h"

#define OFFER_PIECE (32u << 10) /* maximum bytes of file data per message */

struct offer {
    struct uv_loop_s *loop;
    const struct solve_request *request;
    bool is_remote;       /* the daemon is on another machine */
    struct sw_err failed; /* a local error; more precise than the daemon's report of it */
};

/** offer_headers() - the header lines for POST /session. Release with sw_free(). */
char *offer_headers(const struct offer *o, const char *session);
/** offer_call() - dispatch a call from the daemon. Use it as wire_options.on_call; @offer is a
 * struct offer that must outlive the connection. */
void offer_call(void *offer, struct grpc_call *call);

/* Handlers of the streaming methods. Each is responsible for ending @call. */
void offer_files(struct offer *o, struct grpc_call *call);
void offer_ssh(struct offer *o, struct grpc_call *call);

/** offer_bytes() - send a BytesMessage (the data in field 1). Return: as grpc_send(). */
size_t offer_bytes(struct grpc_call *call, const void *p, size_t n);

#endif
