/* SPDX-License-Identifier: Apache-2.0
 * query.h - one question to a registry, on a thread of its own (private to agent/registry). */
#ifndef SWARM_AGENT_REGISTRY_QUERY_H
#define SWARM_AGENT_REGISTRY_QUERY_H

#include <uv.h>

#include "agent/registry/helper_client.h"
#include "agent/registry/registry.h"

struct registry_query {
    uv_thread_t thread;
    uv_async_t ended;
    uv_timer_t deadline;
    unsigned open_handles;
    bool late;
    char *program;
    json_t *setup;
    int cancel_fd;
    char *repo; /* "library/web" */
    char *what; /* tag or digest; what is searched for */
    unsigned limit;
    /** run() - on the thread. @answer: returned. */
    int (*run)(const struct registry_query *a, struct run *run, json_t **answer,
               struct sw_err *err);
    json_t *answer;
    registry_answer *done; /* NULL: canceled */
    void *arg;
    struct sw_err err;
};

/** registry_query_start() - @a: filled; its texts may be missing: memory is gone. Freed on failure. */
int registry_query_start(struct registry_query *a, struct uv_loop_s *loop, uint64_t deadline_ms,
                         struct sw_err *err);

/** describe_run() - what a name stands for, as of GET /distribution. */
int describe_run(const struct registry_query *a, struct run *run, json_t **answer,
                 struct sw_err *err);

#endif
