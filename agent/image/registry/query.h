/* SPDX-License-Identifier: Apache-2.0
 * query.h - run one registry query (login, describe, search, download) on its own thread, with a
 * deadline. Private to agent/image/registry. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_QUERY_H
#define SWARM_AGENT_IMAGE_REGISTRY_QUERY_H

#include <uv.h>

#include "agent/image/registry/helper_client.h"
#include "agent/image/registry/registry.h"

struct registry_query {
    uint64_t deadline_ms;
    uv_timer_t deadline;
    /* the deadline has expired */
    bool late;
    atomic_bool connected; /* see registry_query_is_connected() */
    char *program;
    json_t *setup;
    int cancel_fd;
    json_t *request; /* see struct helper_request; NULL if a string is not valid UTF-8 */
    char *dir;       /* where registry_fetch_url() writes a file */
    int out_fd;      /* where registry_stream_url() writes, owned; 0 for other queries */
    /** run() - runs on the thread, and sets @answer to a new reference. If it is NULL, the
     * answer is that of swarm-registry to @request. */
    int (*run)(const struct registry_query *a, struct run *run, json_t **answer,
               struct sw_err *err);
    json_t *answer;
    registry_answer *done; /* NULL after cancellation */
    void *arg;
    struct sw_err err;
};

/** registry_query_start() - start a copy of @query, which takes over its members, also on failure.
 * @out: may be NULL.
 * Return: 0; SW_E_INVALID if @query->setup is NULL, as after invalid UTF-8; a negative errno. */
[[nodiscard]] int registry_query_start(struct registry_query **out,
                                       const struct registry_settings *s, struct uv_loop_s *loop,
                                       const struct registry_query *query, struct sw_err *err);

#endif
