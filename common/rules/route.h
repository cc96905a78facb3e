/* SPDX-License-Identifier: Apache-2.0
 * route.h - the syntax of an HTTPS route, HOST[/PATH][,OPTION...], and the names of the proxy. Pure.
 *
 * Hosts and paths are limited to characters that mean nothing to HAProxy, and that a normalized URL
 * never encodes. */
#ifndef SWARM_COMMON_RULES_ROUTE_H
#define SWARM_COMMON_RULES_ROUTE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/base/ip.h"
#include "common/rules/https/route_header.h"

#define SW_LABEL_ROUTE "swarm.route" /* of a service; also swarm.route.NAME */
#define SW_LABEL_HTTPS "swarm.https" /* of a node */

#define SW_PROXY_SERVICE "swarm-proxy"
#define SW_PROXY_RUNTIME "proxy" /* TaskSpec.runtime, which the API accepts from no user */
/* A variable in the proxy's ContainerSpec.env: how many backends it must have. A backend serves one
 * combination of service, port and protocol. */
#define SW_PROXY_ENV_BACKENDS "BACKENDS"

#define SW_ROUTE_ANY_HOST "*" /* the host of a route for all other hosts */

#define SW_ROUTE_HOST_MAX  253
#define SW_ROUTE_PATH_MAX  255
#define SW_ROUTE_NAME_MAX  (SW_ROUTE_HOST_MAX + SW_ROUTE_PATH_MAX)
#define SW_ROUTE_AUTH_MAX  64 /* the name of a secret */
#define SW_ROUTE_ALLOW_MAX 32

/* The values are those of HttpsRoute in https.proto. */
enum sw_route_protocol { SW_ROUTE_HTTP1, SW_ROUTE_H2C, SW_ROUTE_HTTPS };
enum sw_route_http { SW_ROUTE_HTTP_REDIRECT, SW_ROUTE_HTTP_ALLOW, SW_ROUTE_HTTP_ONLY };

struct sw_route_header {
    enum sw_route_direction direction;
    uint16_t name_at; /* offsets in sw_route.header_text */
    uint16_t value_at;
};

struct sw_route {
    char name[SW_ROUTE_NAME_MAX + 1]; /* canonical host and path, which identify the route */
    size_t host_len;                  /* the path begins here in @name */
    uint16_t port;
    enum sw_route_protocol protocol;
    enum sw_route_http http;
    bool strip;
    bool hsts;
    bool sticky;
    char redirect[SW_ROUTE_NAME_MAX + 1]; /* canonical HOST[/PATH], or "" */
    char auth[SW_ROUTE_AUTH_MAX + 1];
    char check[SW_ROUTE_PATH_MAX + 1]; /* the target of a deploy's request; "": the route's path */
    bool is_unchecked;                 /* check=off */
    struct sw_prefix allow[SW_ROUTE_ALLOW_MAX];
    size_t n_allow;
    struct sw_route_header headers[SW_ROUTE_HEADERS_MAX];
    size_t n_headers;
    char header_text[2 * (SW_ROUTE_HEADERS_BYTES + SW_ROUTE_HEADERS_MAX)];
    size_t header_text_len;
};

/**
 * sw_route_parse() - parse the value of a route label
 * @text: an option or its value may be in double quotes, as in CSV (RFC 4180, section 2)
 * @out: on failure only name and host_len are valid. They are the part of the site that the route may
 *       have meant, or "" and 0 if the host is invalid.
 *
 * Return: 0; SW_E_INVALID.
 */
[[nodiscard]] int sw_route_parse(const char *text, struct sw_route *out, struct sw_err *err);

/** sw_route_restricts_access() - true if @text, which need not be valid, has the option auth or allow in
 * any case, also within quotes or after another separator than a comma. */
bool sw_route_restricts_access(const char *text);

/** sw_route_has_any_host() - true if the host of @r is SW_ROUTE_ANY_HOST. */
bool sw_route_has_any_host(const struct sw_route *r);
/** sw_route_is_label() - true for the keys swarm.route and swarm.route.NAME. */
bool sw_route_is_label(const char *key);
/** sw_route_is_host() - true for a DNS name in lower case (RFC 1123), which may begin with "*.". An IP
 * address is not a name. */
bool sw_route_is_host(const char *host);
/** sw_route_is_pattern() - true for such a name and for SW_ROUTE_ANY_HOST. */
bool sw_route_is_pattern(const char *host);
/** sw_route_is_path() - true for "" and for "/a/b", whose segments consist of unreserved characters
 * (RFC 3986, section 2.3) and are neither "." nor "..". */
bool sw_route_is_path(const char *path);

#endif
