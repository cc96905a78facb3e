/* SPDX-License-Identifier: Apache-2.0
 * version2_refuse.h - report an error to a POST /build?version=2 client before its build has begun.
 *
 * These clients hang forever if they close their session before it has started serving. The error
 * is therefore delayed until sessions_wait() has completed. */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_VERSION2_REFUSE_H
#define SWARM_AGENT_BUILD_BUILDKIT_VERSION2_REFUSE_H

#include "common/base/err.h"

struct http_request;
struct sessions;
struct sw_list;

/** version2_refuse() - reply to @req (owned) with @err (copied). @all is the list of pending
 * replies; it and @sessions are borrowed until the reply has been sent. */
void version2_refuse(struct sw_list *all, struct sessions *sessions, struct http_request *req,
                     const struct sw_err *err);
void version2_refuse_end(struct sw_list *all); /* aborts all pending replies */

#endif
