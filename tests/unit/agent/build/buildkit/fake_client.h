/* SPDX-License-Identifier: Apache-2.0
 * fake_client.h - an in-process BuildKit client. Pass FAKE_SESSION wherever a session is expected;
 * the test then serves the calls that are made on it. */
#ifndef SWARM_TESTS_UNIT_AGENT_BUILD_BUILDKIT_FAKE_CLIENT_H
#define SWARM_TESTS_UNIT_AGENT_BUILD_BUILDKIT_FAKE_CLIENT_H

#include <uv.h>

#include "agent/build/buildkit/session.h"
#include "common/base/buf.h"
#include "common/grpc/grpc.h"

struct fake_client {
    uv_loop_t loop;
    struct grpc *daemon, *client;
    struct sw_buf to_client, to_daemon;
    const char *shared_key;
    /** serve() - handle a call from the daemon with grpc_serve() or grpc_end(). */
    void (*serve)(void *arg, struct grpc_call *c);
    void *arg;
    size_t moved; /* bytes transferred in both directions */
};

/** fake_client_init() - only one fake client may exist at a time. */
void fake_client_init(struct fake_client *c, void (*serve)(void *arg, struct grpc_call *c),
                      void *arg);
/** fake_client_step() - deliver pending bytes in both directions and run the loop once.
 * Return: false if nothing is left to do. */
bool fake_client_step(struct fake_client *c);
/** fake_client_run() - step until *@done. Fails the test if progress stops before that. */
void fake_client_run(struct fake_client *c, const bool *done);
/** fake_client_settle() - step until nothing is left to do. */
void fake_client_settle(struct fake_client *c);
void fake_client_vanish(struct fake_client *c); /* simulates a lost connection */
void fake_client_fini(struct fake_client *c);

#define FAKE_SESSION ((struct session *)1)

#endif
