/* SPDX-License-Identifier: Apache-2.0
 * wire.h - gRPC on a connection of the Engine API that was upgraded to HTTP/2. */
#ifndef SWARM_CLI_BUILDKIT_WIRE_H
#define SWARM_CLI_BUILDKIT_WIRE_H

#include "cli/client/client.h"
#include "common/grpc/grpc.h"

struct wire; /* opaque */

struct wire_options {
    const char *path;
    const char *headers;                                /* lines that end in CR LF */
    void (*on_call)(void *arg, struct grpc_call *call); /* NULL: it is we who call */
    void *arg;
};

/** wire_open() - @loop: borrowed, must run once more after wire_close(). Return: as client_call(). */
int wire_open(struct wire **out, struct uv_loop_s *loop, struct client *c,
              const struct wire_options *o, struct sw_err *err);
/** wire_grpc() - borrowed. When the connection is lost, its calls end. */
struct grpc *wire_grpc(struct wire *w);
/** wire_close() - calls that are open hear of their end. Not inside an event. NULL is fine. */
void wire_close(struct wire *w);

#endif
