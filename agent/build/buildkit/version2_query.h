/* SPDX-License-Identifier: Apache-2.0
 * version2_query.h - translate the query parameters of POST /build into BuildKit frontend and
 * exporter attributes.
 *
 * Source: moby/moby builder/builder-next/builder.go, Build(). */
#ifndef SWARM_AGENT_BUILD_BUILDKIT_VERSION2_QUERY_H
#define SWARM_AGENT_BUILD_BUILDKIT_VERSION2_QUERY_H

#include <stdbool.h>

#include "common/base/err.h"
#include "swarm/v1/buildkit.pb-c.h"

struct http_request;

/** version2_has_context() - whether the body of @req is the build context. */
bool version2_has_context(const struct http_request *req);

/** version2_query() - fill @m, which must come from pb_new().
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED. */
[[nodiscard]] int version2_query(Buildkit__SolveRequest *m, const struct http_request *req,
                                 struct sw_err *err);

#endif
