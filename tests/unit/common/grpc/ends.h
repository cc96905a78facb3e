/* SPDX-License-Identifier: Apache-2.0
 * ends.h - test fixture: a gRPC client and server connected by an in-memory pipe. */
#ifndef SWARM_TESTS_UNIT_COMMON_GRPC_ENDS_H
#define SWARM_TESTS_UNIT_COMMON_GRPC_ENDS_H

#include <uv.h>

#include "common/base/buf.h"
#include "common/grpc/grpc.h"
#include "tests/lib/test_heap.h"

struct ends;

struct end {
    struct ends *all;
    struct grpc *g;
    struct sw_buf out; /* output waiting for the peer */
    bool stuck;        /* this end does not read its input */
    unsigned closed;
    struct sw_err why;
};

/* Records the events of one call, on the client or the server. */
struct call_log {
    struct grpc_call *c; /* NULL once the call has ended */
    struct sw_buf said;  /* the received messages, each followed by '|' */
    size_t bytes;        /* total size of the received messages */
    struct end *frees;   /* if set, this connection is freed in the first message event */
    unsigned messages, halves, drained, ends;
    int status;
    char text[256];
    bool echo;    /* server: echo each message and end the call after the last */
    bool refuses; /* server: fail at once with NOT_FOUND, a non-ASCII message and details */
    bool ignores; /* server: neither serve nor end the call */
    bool pauses;  /* pause after each message */
    bool counts;  /* only count the bytes, do not store the messages */
};

struct ends {
    struct test_heap heap;
    uv_loop_t loop;
    struct end client, server;
    size_t step; /* bytes per grpc_input() call; 0: everything at once */
    struct call_log served[4];
    unsigned n_served;
    char path[64]; /* of the last call */
};

/** ends_init() - create both connections without exchanging any bytes. */
void ends_init(struct ends *e, size_t step);
/** ends_start() - only create the connections, for tests of allocation failures. Return: 0;
 * -ENOMEM. */
int ends_start(struct ends *e, struct sw_err *err);
/** ends_run() - exchange bytes until both sides are idle. */
void ends_run(struct ends *e);
/** ends_fini() - free both connections and check for leaks. */
void ends_fini(struct ends *e);

extern const struct grpc_events call_log_events;
/** ends_call() - start a call from the client and record its events in @t. */
int ends_call(struct ends *e, struct call_log *t, const char *path, const struct grpc_meta *meta,
              size_t n);

#endif
