/* SPDX-License-Identifier: Apache-2.0
 * search.c - GET /images/search. Source: moby api/server/router/image, registry/search.go. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/image/registry/registry.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"

#define LIMIT     25
#define LIMIT_MAX 100

struct searching {
    struct http_request *req;
    struct registry_query *ask;
    struct docker_filters *f;
    /* the term's registry, with a trailing slash; "" for Docker Hub */
    char host[IMAGE_NAME_MAX + 1];
    bool official, automated; /* the values of these filters */
    json_int_t stars;         /* minimum */
};

static void searching_free(struct searching *s)
{
    docker_filters_free(s->f);
    sw_free(s);
}

static json_t *row(const struct searching *s, const json_t *found)
{
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_asprintf("%s%s", s->host, json_string_value(json_object_get(found, "name")));
    bool official = json_is_true(json_object_get(found, "is_official"));
    /* always false since API 1.45 */
    bool automated =
        http_api_keeps_field(s->req, 145) && json_is_true(json_object_get(found, "is_automated"));
    json_int_t stars = json_integer_value(json_object_get(found, "star_count"));

    if ((api_has_filter(s->f, "is-official") && official != s->official) ||
        (api_has_filter(s->f, "is-automated") && automated != s->automated) || stars < s->stars)
        return NULL;
    return json_pack("{s:s, s:s, s:b, s:b, s:I}", "name", name, "description",
                     sw_json_text(found, "description"), "is_official", official, "is_automated",
                     automated, "star_count", stars);
}

static void on_found(void *arg, const json_t *answer, const struct sw_err *err)
{
    struct searching *s = arg;
    json_t *list = json_array();

    for (size_t i = 0; i < json_array_size(answer); i++) {
        json_t *one = row(s, json_array_get(answer, i));

        if (one != NULL)
            (void)json_array_append_new(list, one);
    }
    if (err != NULL)
        http_reply_err(s->req, err);
    else
        http_reply_json(s->req, 200, json_incref(list));
    json_decref(list);
    searching_free(s);
}

static void on_gone(struct http_request *req, void *arg)
{
    struct searching *s = arg;

    registry_ask_cancel(s->ask);
    searching_free(s);
    http_abort(req);
}

/* Splits off the registry as in an image name: "localhost:5000/web" is searched on localhost:5000.
 * Return: the rest of @term. */
static const char *split(const char *term, char host[IMAGE_NAME_MAX + 1])
{
    size_t n = strcspn(term, "/");

    host[0] = '\0';
    if (term[n] == '\0' || n >= IMAGE_NAME_MAX ||
        (memchr(term, '.', n) == NULL && memchr(term, ':', n) == NULL &&
         strncmp(term, "localhost/", 10) != 0))
        return term;
    (void)snprintf(host, IMAGE_NAME_MAX + 1, "%.*s/", (int)n, term);
    return strncmp(host, "docker.io/", 10) == 0 ? (host[0] = '\0', term + n + 1) : term + n + 1;
}

static int read_filters(struct searching *s, struct sw_err *err)
{
    static const char *const allowed[] = { "is-official", "is-automated", "stars", NULL };
    const char *const *stars;
    size_t n;
    int r = docker_filters_of(&s->f, s->req, allowed, err);

    if (r < 0)
        return r;
    stars = docker_filters_get(s->f, "stars", &n);
    for (size_t i = 0; i < n; i++) {
        /* A number that does not fit saturates. */
        int64_t least = strchr(stars[i], '-') != NULL ? INT64_MIN : INT64_MAX;

        if (sw_int_parse(stars[i], INT64_MIN, INT64_MAX, &least) == -EINVAL)
            return sw_err_set(err, SW_E_INVALID, "invalid filter 'stars=%.100s'", stars[i]);
        s->stars = least > s->stars ? least : s->stars;
    }
    r = docker_filters_bool(s->f, "is-official", false, &s->official, err);
    return r == 0 ? docker_filters_bool(s->f, "is-automated", false, &s->automated, err) : r;
}

static void on_search(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    const char *term = http_query(req, "term");
    const char *limit = http_query(req, "limit");
    const char *at = limit;
    int64_t most = 0;
    struct searching *s = sw_calloc(1, sizeof(*s));
    char host[IMAGE_NAME_MAX + 1] = "docker.io";
    struct sw_err err = { 0 };
    int r = 0;

    s->req = req;
    if (term == NULL || *term == '\0')
        r = sw_err_set(&err, SW_E_INVALID, "a search term is required");
    else if (sw_int_scan(&at, 10, &most) == -ERANGE || most < 0 || most > LIMIT_MAX)
        r = sw_err_set(&err, SW_E_INVALID, "Limit %.40s is outside the range of [1, %d]", limit,
                       LIMIT_MAX);
    if (r == 0)
        r = read_filters(s, &err);
    if (r == 0) {
        term = split(term, s->host);
        if (s->host[0] != '\0')
            (void)snprintf(host, sizeof(host), "%.*s", (int)strlen(s->host) - 1, s->host);
        r = registry_search(&s->ask, a->registry, a->loop, host, term,
                            most > 0 ? (unsigned)most : LIMIT, http_header(req, "X-Registry-Auth"),
                            on_found, s, &err);
    }
    if (r < 0) {
        searching_free(s);
        http_reply_err(req, &err);
        return;
    }
    http_on_close(req, on_gone, s);
}

static const struct http_route routes[] = {
    { "GET", "/images/search", on_search, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_search = { routes, SW_ARRAY_LEN(routes) };
