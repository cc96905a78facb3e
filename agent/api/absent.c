/* SPDX-License-Identifier: Apache-2.0
 * absent.c - routes of API 1.44 that this node does not implement.
 *
 * They return a 501 that names the feature.
 * This table is the last one, so it matches only what no other file serves.
 *
 * Source: the paths in the OpenAPI specification of the Docker Engine API, version 1.44. */
#include "agent/api/api_priv.h"

static void on_volume_update(struct http_request *req, void *arg)
{
    (void)arg;
    http_reply_error(req, 501, "updating cluster volumes (PUT %s) is not supported by swarmd",
                     http_path(req));
}

static const struct http_route routes[] = {
    { "PUT", "/volumes/{name}", on_volume_update, HTTP_BODY_STREAM, 0 },
};
const struct api_table api_absent = { routes, SW_ARRAY_LEN(routes) };
