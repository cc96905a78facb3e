/* SPDX-License-Identifier: Apache-2.0
 * ask.h - send one RPC to the managers without a session. They are tried in turn until one of them,
 * usually the leader, answers. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_ASK_H
#define SWARM_AGENT_CLUSTER_MEMBER_ASK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "swarm/v1/local.pb-c.h"

struct ProtobufCMessage;
struct sw_identity;
struct uv_loop_s;
struct ask; /* opaque */

struct ask_options {
    struct uv_loop_s *loop;       /* borrowed */
    struct sw_identity *identity; /* a reference is taken */
    /* Source of the managers' addresses. It is read again before each attempt, because the node
     * file may be replaced or set to NULL in the meantime. */
    Swarm__V1__NodeFile *const *node;
    uint32_t method;
    const struct ProtobufCMessage *msg; /* serialized by ask_start() */
    bool allow_outdated;                /* see struct sw_rpc_dial */
    uint64_t limit_ms;                  /* total timeout */
    uint64_t round_ms;                  /* pause after each round over all managers */
    /** done() - called once, never from within ask_start(). If @err is NULL, @bytes is the reply,
     * borrowed for the call. Otherwise @err is the last error: SW_E_PRECONDITION ends the request
     * at once, any other error is retried until the timeout. The handle is freed afterwards. */
    void (*done)(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg);
    void *arg;
};

/** ask_start() - start the request. The node file must list at least one manager.
 *
 * Return: 0, and done() will be called; -ENOMEM. */
[[nodiscard]] int ask_start(struct ask **out, const struct ask_options *o, struct sw_err *err);
void ask_cancel(struct ask *k); /* done() is not called; NULL is legal */

#endif
