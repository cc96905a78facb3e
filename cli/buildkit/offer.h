/* SPDX-License-Identifier: Apache-2.0
 * offer.h - what the daemon may ask of us while it builds. */
#ifndef SWARM_CLI_BUILDKIT_OFFER_H
#define SWARM_CLI_BUILDKIT_OFFER_H

#include "cli/buildkit/solve.h"
#include "common/grpc/grpc.h"

#define OFFER_PIECE (32u << 10) /* bytes of a file in one message */

struct offer {
    struct uv_loop_s *loop;
    const struct solve_order *order;
    struct sw_err failed; /* what went wrong at our end, which says more than the daemon's echo */
};

/** offer_headers() - those of POST /session. Returned. */
char *offer_headers(const struct offer *o, const char *session);
/** offer_call() - a wire's on_call, with a struct offer that outlives the wire. */
void offer_call(void *offer, struct grpc_call *call);

/* Each takes a call over. */
void offer_files(struct offer *o, struct grpc_call *call);
void offer_ssh(struct offer *o, struct grpc_call *call);

/** offer_bytes() - send a message that has nothing but these. Return: as grpc_send(). */
size_t offer_bytes(struct grpc_call *call, const void *p, size_t n);

#endif
