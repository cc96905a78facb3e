/* SPDX-License-Identifier: Apache-2.0 */
#include <assert.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/http/docker.h"
#include "common/http/request.h"
#include "common/rules/node/release.h"

struct route_set {
    const struct http_route *routes;
    size_t n;
    void *arg;
};

struct http_router {
    bool engine;
    char *server;
    struct route_set *sets;
    size_t n_sets;
    http_hold_fn *hold; /* NULL: replies are sent at once */
    void *hold_arg;
    const struct http_observer *observer; /* or NULL */
    void *observer_arg;
};

int http_router_new(struct http_router **out, const struct http_router_options *opt,
                    struct sw_err *err)
{
    struct http_router *r = sw_calloc(1, sizeof(*r));

    if (r == NULL)
        return sw_err_set(err, -ENOMEM, "create router");
    r->engine = opt->engine;
    r->server = sw_strdup(opt->server);
    *out = r;
    return 0;
}

void http_router_free(struct http_router *r)
{
    if (r == NULL)
        return;
    sw_free(r->server);
    sw_free(r->sets);
    sw_free(r);
}

static bool pattern_is_valid(const char *p)
{
    size_t args = 0;

    if (*p != '/')
        return false;
    for (; *p != '\0'; p++) {
        if (*p == '}')
            return false;
        if (*p != '{')
            continue;
        size_t len = strcspn(p + 1, "}:{/");

        if (len == 0 || ++args > REQUEST_ARGS_MAX)
            return false;
        p += 1 + len;
        if (strncmp(p, ":.*}", 4) == 0)
            p += 3;
        else if (*p != '}')
            return false;
    }
    return true;
}

int http_router_add(struct http_router *r, const struct http_route *routes, size_t n, void *arg,
                    struct sw_err *err)
{
    for (size_t i = 0; i < n; i++)
        if (!pattern_is_valid(routes[i].pattern))
            return sw_err_set(err, SW_E_INVALID, "route pattern '%s' is malformed",
                              routes[i].pattern);
    sw_array_grow(r->sets, r->n_sets, 1);
    r->sets[r->n_sets++] = (struct route_set){ routes, n, arg };
    return 0;
}

void http_router_hold_replies(struct http_router *r, http_hold_fn *hold, void *arg)
{
    r->hold = hold;
    r->hold_arg = arg;
}

bool router_hold(struct http_request *req)
{
    const struct http_router *r = req->router;

    if (r->hold == NULL)
        return false;
    r->hold(req, req->route, r->hold_arg);
    return true;
}

void http_router_observe(struct http_router *r, const struct http_observer *observer, void *arg)
{
    r->observer = observer;
    r->observer_arg = arg;
}

void router_observe(struct http_request *req)
{
    const struct http_router *r = req->router;

    if (r->observer == NULL)
        return;
    req->observer_context = r->observer->begin(r->observer_arg, req);
    if (req->observer_context != NULL)
        req->observer = r->observer;
}

/* ---- matching ------------------------------------------------------------------------------ */

struct capture {
    const char *name;
    size_t name_len;
    const char *value;
    size_t len;
};

/* Patterns are ours and have at most REQUEST_ARGS_MAX captures, so the recursion is shallow. */
static bool match(const char *pattern, const char *path, struct capture *caps, size_t *n)
{
    while (*pattern != '\0' && *pattern != '{') {
        if (*pattern++ != *path++)
            return false;
    }
    if (*pattern == '\0')
        return *path == '\0';

    const char *name = pattern + 1;
    size_t name_len = strcspn(name, "}:");
    bool greedy = name[name_len] == ':';
    const char *rest = name + name_len + (greedy ? 4 : 1);
    size_t len = greedy ? strlen(path) : strcspn(path, "/");
    size_t slot = *n;

    for (; len > 0; len--) {
        *n = slot + 1;
        caps[slot] = (struct capture){ name, name_len, path, len };
        if (match(rest, path + len, caps, n))
            return true;
    }
    *n = slot;
    return false;
}

static bool method_fits(const char *route, const char *method)
{
    return strcmp(route, "*") == 0 || strcmp(route, method) == 0 ||
           (strcmp(route, "GET") == 0 && strcmp(method, "HEAD") == 0);
}

static bool find(struct http_request *req)
{
    const struct http_router *r = req->router;

    for (size_t s = 0; s < r->n_sets; s++) {
        const struct route_set *set = &r->sets[s];

        for (size_t i = 0; i < set->n; i++) {
            struct capture caps[REQUEST_ARGS_MAX];
            size_t n = 0;

            if (!method_fits(set->routes[i].method, req->method) ||
                !match(set->routes[i].pattern, req->path, caps, &n))
                continue;
            req->route = &set->routes[i];
            req->route_arg = set->arg;
            for (const struct capture *c = caps; c < caps + n; c++)
                req->args[req->n_args++] = (struct request_arg){
                    .name = c->name, .name_len = c->name_len, .value = sw_strndup(c->value, c->len)
                };
            return true;
        }
    }
    http_reply_error(req, 404, "page not found");
    return false;
}

/* Treats "/networks/" as "/networks". dockerd accepts both, and clients that concatenate paths send
 * either. */
static void strip_slash(struct http_request *req)
{
    size_t n = strlen(req->url.path);

    if (n > 1 && req->url.path[n - 1] == '/')
        req->url.path[n - 1] = '\0';
}

/* "/v1.44/x" -> "/x". A path that only looks similar is left alone. */
static void strip_version(struct http_request *req, char *text, size_t size)
{
    unsigned major = 0;
    unsigned minor = 0;
    int used = 0;

    if (sscanf(req->path, "/v%3u.%4u%n", &major, &minor, &used) != 2 || req->path[used] != '/')
        return;
    if (req->path[2] < '0' || req->path[2] > '9') /* scanf takes signs and blanks */
        return;
    snprintf(text, size, "%.*s", used - 2, req->path + 2);
    req->api_version = major * 100u + (minor > 99 ? 99 : minor);
    req->path += used;
}

bool http_api_keeps_field(const struct http_request *req, unsigned removed_in)
{
    bool has_version = req->path != req->url.path;

    return (has_version ? req->api_version : 144u) < removed_in;
}

bool http_is_from_own_client(const struct http_request *req)
{
    const char *agent = http_header(req, "User-Agent");

    return agent != NULL && strcmp(agent, "swarm-cli") == 0;
}

static bool check_version(struct http_request *req, const char *text)
{
    if (req->api_version > DOCKER_API_MAX) {
        http_reply_error(req, 400,
                         "client version %s is too new. Maximum supported API version is %s", text,
                         DOCKER_API_VERSION);
        return false;
    }
    if (req->api_version < DOCKER_API_MIN) {
        http_reply_error(req, 400,
                         "client version %s is too old. Minimum supported API version is %s, "
                         "please upgrade your client to a newer version",
                         text, DOCKER_API_VERSION_MIN);
        return false;
    }
    return true;
}

/* Reads and the probe of the data path pass, because "swarm version" and "node upgrade" need them. From
 * 2.0 on, the client itself refuses its other commands. */
static bool check_release(struct http_request *req)
{
    const char *text = http_header(req, SW_RELEASE_HEADER);
    /* A client before 2.0 sends no number, and has at most 15. */
    const uint64_t release = text != NULL ? sw_uint_or(text, 0) : 15;
    struct sw_err err;

    if (!http_is_from_own_client(req) || method_fits("GET", req->method) ||
        fnmatch("/nodes/*/ping", req->path, FNM_PATHNAME) == 0 ||
        sw_release_check_client((uint32_t)SW_MIN(release, UINT32_MAX), SW_RELEASE, &err) == 0)
        return true;
    http_reply_error(req, 400, "%s", err.msg);
    return false;
}

bool router_route(struct http_request *req, struct sw_err *err)
{
    char text[16] = "";

    req->api_version = DOCKER_API_MAX;
    req->path = "/";
    if (http_url_parse(&req->url, req->target, err) < 0) {
        http_reply_err(req, err);
        return false;
    }
    req->path = req->url.path;
    if (req->router->engine) {
        if (strcmp(req->method, "OPTIONS") == 0) {
            http_reply_empty(req, 200);
            return false;
        }
        strip_slash(req);
        strip_version(req, text, sizeof(text));
        if (!check_release(req))
            return false;
    }
    return find(req) && (text[0] == '\0' || check_version(req, text));
}

void router_headers(const struct http_router *r, struct http_request *req)
{
    if (r->engine && http_is_from_own_client(req)) {
        char number[12];

        snprintf(number, sizeof(number), "%u", SW_RELEASE);
        http_set_header(req, SW_RELEASE_HEADER, number);
    }
    if (r->engine) {
        http_set_header(req, "Api-Version", DOCKER_API_VERSION);
        http_set_header(req, "Docker-Experimental", "false");
        http_set_header(req, "Ostype", "linux");
    }
    if (r->server != NULL)
        http_set_header(req, "Server", r->server);
}

bool http_exchange_is_engine(const struct http_request *req)
{
    return req->router->engine;
}
