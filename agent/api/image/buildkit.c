/* SPDX-License-Identifier: Apache-2.0
 * buildkit.c - where clients of BuildKit find agent/buildkit. */
#include "agent/buildkit/buildkit.h"

#include <string.h>

#include "agent/api/node_priv.h"

void node_build_any(struct http_request *req, void *arg)
{
    const char *version = http_query(req, "version");

    if (version != NULL && strcmp(version, "2") == 0)
        buildkit_build(((const struct agent_api_node *)arg)->buildkit, req);
    else
        node_build(req, arg);
}

void node_session(struct http_request *req, void *arg)
{
    buildkit_session(((const struct agent_api_node *)arg)->buildkit, req);
}

void node_grpc(struct http_request *req, void *arg)
{
    buildkit_grpc(((const struct agent_api_node *)arg)->buildkit, req);
}

void node_build_cancel(struct http_request *req, void *arg)
{
    buildkit_cancel(((const struct agent_api_node *)arg)->buildkit, req);
}
