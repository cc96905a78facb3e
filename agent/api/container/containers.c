/* SPDX-License-Identifier: Apache-2.0
 * containers.c - what the worker knows of its containers. */
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/container/inspect.h"
#include "agent/api/container/list_filter.h"
#include "common/base/alloc.h"
#include "common/json/member.h"

/* Gets the ID of the container that the filter @key names, or "" if the filter is not given.
 * Errors: see api_container_find(). */
static int find_boundary(const struct agent_api *a, const struct docker_filters *f, const char *key,
                         char id[CONTAINER_ID_CHARS + 1], struct sw_err *err)
{
    size_t n;
    const char *const *v = docker_filters_get(f, key, &n);
    struct container_ref found = { .id = "" };

    if (n > 0 && api_container_find(a, v[0], &found, err) < 0)
        return err->code;
    memcpy(id, found.id, sizeof(found.id));
    return 0;
}

struct query {
    struct docker_filters *f;
    int64_t limit;
    bool all;      /* include stopped containers */
    bool relative; /* "before" or "since" is given and may name a stopped container */
};

static int query_read(struct query *q, const struct http_request *req, struct sw_err *err)
{
    static const char *const allowed[] = { "ancestor", "id",      "is-task", "label",
                                           "name",     "status",  "before",  "since",
                                           "exited",   "expose",  "health",  "isolation",
                                           "network",  "publish", "volume",  NULL };
    size_t n_status = 0;
    size_t n_exited = 0;
    size_t n_before = 0;
    size_t n_since = 0;
    int r = docker_filters_of(&q->f, req, allowed, err);

    if (r == 0)
        r = http_query_int(req, "limit", -1, &q->limit, err);
    if (r < 0)
        return r;
    docker_filters_get(q->f, "status", &n_status);
    docker_filters_get(q->f, "exited", &n_exited);
    docker_filters_get(q->f, "before", &n_before);
    docker_filters_get(q->f, "since", &n_since);
    q->relative = n_before + n_since > 0;
    q->all = http_query_bool(req, "all", false) || n_status > 0 || n_exited > 0 || q->limit > 0;
    return 0;
}

/* What docker ps shows without -a. */
static bool is_up(const json_t *c)
{
    const char *state = sw_json_text(c, "State");

    return strcmp(state, "running") == 0 || strcmp(state, "paused") == 0 ||
           strcmp(state, "restarting") == 0;
}

/* Each selected container is encoded at once, so that the next one reuses the memory of its JSON
 * tree. The trees are kept only if sizes have to be added later. */
struct selection {
    const struct agent_api *a;
    const struct http_request *req;
    struct query q;
    struct list_filter *filter;
    char before[CONTAINER_ID_CHARS + 1]; /* the result starts after it; "" once it has started */
    char since[CONTAINER_ID_CHARS + 1];  /* the result ends before it */
    int64_t count;
    json_t *trees; /* NULL without size=1 */
    struct sw_buf text;
};

static void selection_fini(struct selection *s)
{
    list_filter_free(s->filter);
    docker_filters_free(s->q.f);
    json_decref(s->trees);
    sw_buf_fini(&s->text);
}

static void selection_add(struct selection *s, json_t *c)
{
    if (http_api_version(s->req) < 146)
        (void)json_object_del(json_object_get(c, "HostConfig"), "Annotations");
    inspect_networks_for_version(s->req, c);
    if (s->trees != NULL) {
        (void)json_array_append(s->trees, c);
    } else {
        sw_buf_putc(&s->text, s->count == 0 ? '[' : ',');
        http_json_append(&s->text, json_incref(c));
    }
    s->count++;
}

static bool select_one(void *arg, json_t *c)
{
    struct selection *s = arg;
    const char *id = sw_json_text(c, "Id");

    if (strcmp(id, s->since) == 0)
        return false;
    if (s->before[0] != '\0') {
        if (strcmp(id, s->before) == 0)
            s->before[0] = '\0';
        return true;
    }
    if ((s->q.all || is_up(c)) && list_filter_matches(s->filter, c))
        selection_add(s, c);
    return s->q.limit <= 0 || s->count < s->q.limit;
}

static void reply_text(struct http_request *req, struct selection *s)
{
    size_t len;

    sw_buf_puts(&s->text, s->count == 0 ? "[]\n" : "]\n");
    len = s->text.len;
    if (sw_buf_failed(&s->text))
        http_reply_error(req, 500, "list containers: out of memory");
    else
        http_reply_owned(req, 200, "application/json", sw_buf_steal(&s->text), len);
}

static void on_list(struct http_request *req, void *arg)
{
    SW_CLEANUP(selection_fini) struct selection s = { .a = arg, .req = req };
    struct sw_err err = { 0 };

    api_events_note_listing(arg, req);
    if (http_query_bool(req, "size", false))
        s.trees = json_array();
    if (query_read(&s.q, req, &err) < 0 ||
        list_filter_new(&s.filter, s.q.f, s.a->images, &err) < 0 ||
        find_boundary(s.a, s.q.f, "since", s.since, &err) < 0 ||
        find_boundary(s.a, s.q.f, "before", s.before, &err) < 0 ||
        api_container_each(s.a, s.q.all || s.q.relative, select_one, &s, &err) < 0 ||
        list_filter_check(s.filter, &err) < 0)
        http_reply_err(req, &err);
    else if (s.trees != NULL)
        api_reply_sized(req, s.a, json_incref(s.trees));
    else
        reply_text(req, &s);
}

static void on_inspect(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    const char *id = http_arg(req, "id");
    struct sw_err err = { 0 };
    json_t *o = NULL;

    if (api_container_inspect(a, id, &o, &err) < 0)
        http_reply_err(req, &err);
    else {
        (void)json_object_set_new(o, "ExecIDs", execs_of(a->execs, sw_json_text(o, "Id")));
        inspect_networks_for_version(req, o);
        api_reply_sized(req, a, o);
    }
}

static const struct http_route routes[] = {
    { "GET", "/containers/json", on_list, HTTP_BODY_WHOLE, 0 },
    { "GET", "/containers/{id:.*}/json", on_inspect, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_containers = { routes, SW_ARRAY_LEN(routes) };
