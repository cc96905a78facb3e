/* SPDX-License-Identifier: Apache-2.0
 * wire.h - gRPC over an Engine API connection that has been upgraded to HTTP/2 (h2c). */
#ifndef SWARM_CLI_BUILDKIT_WIRE_H
#define SWARM_CLI_BUILDKIT_WIRE_H

#include "cli/client/client.h"
#include "common/grpc/grpc.h"

struct wire; /* opaque */

struct wire_options {
    const char *path;
    const char *headers; /* additional header lines, each ending in CR LF */
    void (*on_call)(void *arg, struct grpc_call *call); /* NULL: act as the gRPC client */
    void *arg;
    struct sw_err *refusal; /* borrowed; set if the upgrade fails, unless it has an error already */
};

/**
 * wire_open() - connect and request the upgrade. Calls can be started before the response has come.
 * @out:  returned; release with wire_close()
 * @loop: borrowed; must run once more after wire_close()
 *
 * Return: as client_call().
 */
[[nodiscard]] int wire_open(struct wire **out, struct uv_loop_s *loop, struct client *c,
                            const struct wire_options *o, struct sw_err *err);
/** wire_grpc() - the gRPC endpoint, borrowed. Its calls end when the connection is lost. */
struct grpc *wire_grpc(struct wire *w);
/** wire_close() - close the connection; open calls get their end callback. Must not be called from
 * a gRPC callback. @w may be NULL. */
void wire_close(struct wire *w);

#endif
