/* SPDX-License-Identifier: Apache-2.0
 * upgrade.h - upgrade an HTTP request to gRPC over h2c. The daemon is the gRPC server for POST
 * /grpc and the gRPC client for POST /session. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_UPGRADE_H
#define SWARM_AGENT_BUILD_BUILDKIT_UPGRADE_H

struct upgrade; /* one connection; opaque */
struct grpc;
struct grpc_call;
struct http_request;
struct uv_loop_s;

struct upgrade_events {
    /** call() - as grpc_ops.call. NULL makes this side the gRPC client. */
    void (*call)(void *arg, struct grpc_call *call);
    /** closed() - the last event: the peer has disconnected, and all calls have ended. */
    void (*closed)(void *arg);
    /** started() - the peer has sent its first bytes. It must not end the connection. Optional. */
    void (*started)(void *arg);
};

/**
 * upgrade_start() - reply with status 101 and switch the connection to gRPC
 * @loop:   borrowed
 * @req:    owned; its route must be HTTP_BODY_WHOLE
 * @events: must be static
 *
 * Return: the connection, valid until closed() or upgrade_end(); NULL if the request was rejected
 * because it lacks "Upgrade: h2c" or memory ran out.
 */
struct upgrade *upgrade_start(struct uv_loop_s *loop, struct http_request *req,
                              const struct upgrade_events *events, void *arg);
struct grpc *upgrade_grpc(struct upgrade *u); /* for making calls */
void upgrade_end(struct upgrade *u);          /* closes and frees it; no further events */

#endif
