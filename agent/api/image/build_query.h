/* SPDX-License-Identifier: Apache-2.0
 * build_query.h - the query parameters of POST /build. Does no I/O.
 *
 * Source: Engine API 1.51, ImageBuild; moby router/build/build_routes.go. */
#ifndef SWARM_AGENT_API_IMAGE_BUILD_QUERY_H
#define SWARM_AGENT_API_IMAGE_BUILD_QUERY_H

#include "agent/build/build.h"

#define BUILD_QUERY_TAGS_MAX 64

struct http_request;

/** build_query_check() - refuse the parameters that neither builder supports.
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED. */
int build_query_check(const struct http_request *req, struct sw_err *err);

/**
 * build_query_read() - read the options of a build with the classic protocol
 * @out:  must be zeroed; its strings are borrowed from @req; needs build_options_fini() even after
 *        a failure
 * @tags: space for BUILD_QUERY_TAGS_MAX tags, which @out refers to
 *
 * Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED.
 */
int build_query_read(const struct http_request *req, struct build_options *out,
                     struct image_ref *tags, struct sw_err *err);

#endif
