/* SPDX-License-Identifier: Apache-2.0
 * platform_query.h - the query parameter "platform" of the image routes: an OCI platform as JSON.
 *
 * A node stores one platform of each image, so the parameter is a condition on that platform, as
 * with dockerd's classic image store. */
#ifndef SWARM_AGENT_API_IMAGE_PLATFORM_QUERY_H
#define SWARM_AGENT_API_IMAGE_PLATFORM_QUERY_H

#include "agent/api/api.h"
#include "agent/image/platform.h"

/**
 * platform_query_read() - parse the parameter @name, which API version @since (148 for 1.48) added
 * @out: its @os is "" if the parameter is absent or the request has an earlier version
 *
 * Return: 0; SW_E_INVALID, also if it is given more than once.
 */
[[nodiscard]] int platform_query_read(const struct http_request *req, const char *name,
                                      unsigned since, struct platform *out, struct sw_err *err);

/** platform_query_find() - like image_find(), for an image that must match @want from
 * platform_query_read().
 * Return: as image_find(); SW_E_NOT_FOUND also if the image is for another platform. */
[[nodiscard]] int platform_query_find(const struct agent_api *a, const char *name,
                                      const struct platform *want, const struct image **out,
                                      struct sw_err *err);

#endif
