/* SPDX-License-Identifier: Apache-2.0
 * absent.c - routes of API 1.44 that this node does not implement.
 *
 * They return a 501 that names the feature, or a minimal response that lets the client continue.
 * This table is the last one, so it matches only what no other file serves.
 *
 * Source: the paths in the OpenAPI specification of the Docker Engine API, version 1.44. */
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"

/* First part of the path and what it is about; the longest fit names it. */
static const struct {
    const char *method;
    const char *path;
    const char *what;
} names[] = {
    { "PUT", "/volumes/", "updating cluster volumes" },
    { "*", "/plugins", "plugins" },
};

static void on_absent(struct http_request *req, void *arg)
{
    const char *path = http_path(req);
    const char *what = "this operation";
    size_t best = 0;

    (void)arg;
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        size_t len = strlen(names[i].path);

        if (len <= best || strncmp(path, names[i].path, len) != 0 ||
            (strcmp(names[i].method, "*") != 0 && strcmp(names[i].method, http_method(req)) != 0))
            continue;
        best = len;
        what = names[i].what;
    }
    http_reply_error(req, 501, "%s (%s %s) is not supported by swarmd", what, http_method(req),
                     path);
}

static void on_plugins(struct http_request *req, void *arg)
{
    (void)arg;
    http_reply_json(req, 200, json_array());
}

static void on_plugin(struct http_request *req, void *arg)
{
    (void)arg;
    http_reply_error(req, 404, "plugin \"%s\" not found", http_arg(req, "name"));
}

static const struct http_route routes[] = {
    { "GET", "/plugins", on_plugins, HTTP_BODY_WHOLE, 0 },
    { "GET", "/plugins/{name:.*}/json", on_plugin, HTTP_BODY_WHOLE, 0 },

    { "PUT", "/volumes/{name}", on_absent, HTTP_BODY_STREAM, 0 },
    { "*", "/plugins/{rest:.*}", on_absent, HTTP_BODY_STREAM, 0 },
};
const struct api_table api_absent = { routes, SW_ARRAY_LEN(routes) };
