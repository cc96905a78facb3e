/* SPDX-License-Identifier: Apache-2.0
 * containers.c - what the worker knows of its containers. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/container/inspect.h"
#include "common/base/alloc.h"
#include "common/base/pattern.h"

static const char *str(const json_t *o, const char *key)
{
    const char *s = json_string_value(json_object_get(o, key));

    return s == NULL ? "" : s;
}

static const char *label_of(const void *labels, const char *name)
{
    return json_string_value(json_object_get(labels, name));
}

/* A name filter is an expression, tried with and without the slash. */
static bool name_matches(const struct docker_filters *f, const json_t *names)
{
    size_t n;
    const char *const *v = docker_filters_get(f, "name", &n);
    bool found = n == 0;

    for (size_t i = 0; i < n && !found; i++) {
        regex_t re;
        const json_t *name;
        size_t k;

        if (!sw_pattern_compile(&re, v[i]))
            continue;
        json_array_foreach(names, k, name)
        {
            const char *s = json_string_value(name);

            if (s != NULL && (regexec(&re, s, 0, NULL, 0) == 0 ||
                              (*s == '/' && regexec(&re, s + 1, 0, NULL, 0) == 0)))
                found = true;
        }
        regfree(&re);
    }
    return found;
}

static bool is_task_matches(const struct docker_filters *f, const json_t *labels)
{
    struct sw_err ignored;
    bool want = true;
    size_t n;

    docker_filters_get(f, "is-task", &n);
    if (n == 0 || docker_filters_bool(f, "is-task", true, &want, &ignored) < 0)
        return true;
    return want == (json_object_get(labels, "com.docker.swarm.task.id") != NULL);
}

/* Whether the image @id is @ancestor or was built on it. The number of steps is bounded in case
 * the stored parents form a cycle. */
static bool descends_from(const struct agent_api *a, const char *id, const char *ancestor)
{
    const struct image *img;
    struct sw_err ignored;

    for (size_t left = image_count(a->images); strcmp(id, ancestor) != 0; id = img->parent) {
        if (left-- == 0 || id[0] == '\0' || image_find(a->images, id, &img, &ignored) != 0)
            return false;
    }
    return true;
}

/* A value is "web", "web:1", "web@sha256:..", an ID or an ID prefix. It matches the image that has
 * this name now and its descendants, or the name that the list shows ("web:1@sha256:..."). */
static bool ancestor_matches(const struct agent_api *a, const struct docker_filters *f,
                             const json_t *c)
{
    const char *image = str(c, "Image");
    size_t n;
    const char *const *v = docker_filters_get(f, "ancestor", &n);

    for (size_t i = 0; i < n; i++) {
        size_t len = strlen(v[i]);
        const struct image *img;
        struct sw_err ignored;

        if (image_find(a->images, v[i], &img, &ignored) == 0 &&
            descends_from(a, str(c, "ImageID"), img->id))
            return true;
        if (strncmp(image, v[i], len) == 0 && (image[len] == '\0' || image[len] == '@'))
            return true;
    }
    return n == 0;
}

/* An empty value, as from an unset shell variable, matches no ID. */
static bool id_matches(const struct docker_filters *f, const char *key, const char *id)
{
    size_t n;
    const char *const *v = docker_filters_get(f, key, &n);

    for (size_t i = 0; i < n; i++)
        if (v[i][0] != '\0' && strncmp(id, v[i], strlen(v[i])) == 0)
            return true;
    return n == 0;
}

static bool network_matches(const struct docker_filters *f, const json_t *c)
{
    const json_t *of = json_object_get(json_object_get(c, "NetworkSettings"), "Networks");
    const char *name;
    const json_t *n;
    size_t values;

    docker_filters_get(f, "network", &values);
    json_object_foreach((json_t *)(uintptr_t)of, name, n)
    {
        if (docker_filters_match(f, "network", name) ||
            id_matches(f, "network", str(n, "NetworkID")))
            return true;
    }
    return values == 0;
}

static bool volume_matches(const struct docker_filters *f, const json_t *c)
{
    const json_t *m;
    size_t values;
    size_t i;

    docker_filters_get(f, "volume", &values);
    json_array_foreach(json_object_get(c, "Mounts"), i, m)
    {
        const char *source = str(m, str(m, "Name")[0] != '\0' ? "Name" : "Source");

        if ((source[0] != '\0' && docker_filters_match(f, "volume", source)) ||
            docker_filters_match(f, "volume", str(m, "Destination")))
            return true;
    }
    return values == 0;
}

static bool health_matches(const struct docker_filters *f, const json_t *c)
{
    const json_t *h = json_object_get(c, "Health");

    return docker_filters_match(f, "health", h == NULL ? "none" : str(h, "Status"));
}

/* "Exited (3) 5 minutes ago" */
static bool exited_matches(const struct docker_filters *f, const json_t *c)
{
    char code[16] = "";
    size_t n;

    docker_filters_get(f, "exited", &n);
    return n == 0 || (sscanf(str(c, "Status"), "Exited (%15[0-9])", code) == 1 &&
                      docker_filters_match(f, "exited", code));
}

struct port_range {
    unsigned first, last;
    const char *protocol;
};

/* "80", "80/udp" or "8000-8080/tcp" */
static bool port_range_parse(const char *text, struct port_range *out)
{
    int used = 0;

    if (sscanf(text, "%5u%n", &out->first, &used) != 1)
        return false;
    out->last = out->first;
    text += used;
    if (*text == '-' && sscanf(text, "-%5u%n", &out->last, &used) == 1)
        text += used;
    out->protocol = *text == '/' && text[1] != '\0' ? text + 1 : "tcp";
    return (*text == '/' || *text == '\0') && out->first <= out->last && out->last <= UINT16_MAX;
}

static bool port_fits(const char *want, int64_t port, const char *type)
{
    struct port_range r;

    return port_range_parse(want, &r) && port >= r.first && port <= r.last &&
           strcmp(r.protocol, type) == 0;
}

/* @member: "PrivatePort" for exposed ports, "PublicPort" for those published on this node. */
static bool port_matches(const struct docker_filters *f, const char *key, const char *member,
                         const json_t *c)
{
    size_t n;
    const char *const *v = docker_filters_get(f, key, &n);
    const json_t *p;
    size_t i;

    json_array_foreach(json_object_get(c, "Ports"), i, p)
    {
        for (size_t k = 0; k < n; k++)
            if (port_fits(v[k], json_integer_value(json_object_get(p, member)), str(p, "Type")))
                return true;
    }
    return false;
}

/* Unlike all other filters, these two are alternatives. Source: moby daemon/list.go. */
static bool ports_match(const struct docker_filters *f, const json_t *c)
{
    size_t n_expose;
    size_t n_publish;

    docker_filters_get(f, "expose", &n_expose);
    docker_filters_get(f, "publish", &n_publish);
    return n_expose + n_publish == 0 || port_matches(f, "expose", "PrivatePort", c) ||
           port_matches(f, "publish", "PublicPort", c);
}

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

static bool matches(const struct agent_api *a, const struct docker_filters *f, const json_t *c)
{
    const json_t *labels = json_object_get(c, "Labels");

    return id_matches(f, "id", str(c, "Id")) &&
           docker_filters_match(f, "status", str(c, "State")) &&
           name_matches(f, json_object_get(c, "Names")) && ancestor_matches(a, f, c) &&
           is_task_matches(f, labels) && docker_filters_labels(f, "label", label_of, labels) &&
           docker_filters_match(f, "isolation", "default") && network_matches(f, c) &&
           volume_matches(f, c) && exited_matches(f, c) && ports_match(f, c) &&
           health_matches(f, c);
}

struct query {
    struct docker_filters *f;
    int64_t limit;
    bool all;      /* include stopped containers */
    bool relative; /* "before" or "since" is given and may name a stopped container */
};

/* @known: NULL-terminated. */
static int check_values(const struct docker_filters *f, const char *key, const char *const *known,
                        struct sw_err *err)
{
    size_t n;
    const char *const *v = docker_filters_get(f, key, &n);

    for (size_t i = 0; i < n; i++) {
        size_t k = 0;

        while (known[k] != NULL && strcmp(known[k], v[i]) != 0)
            k++;
        if (known[k] == NULL)
            return sw_err_set(err, SW_E_INVALID, "invalid filter '%s=%s'", key, v[i]);
    }
    return 0;
}

static int check_ports(const struct docker_filters *f, const char *key, struct sw_err *err)
{
    size_t n;
    const char *const *v = docker_filters_get(f, key, &n);
    struct port_range range;

    for (size_t i = 0; i < n; i++)
        if (!port_range_parse(v[i], &range))
            return sw_err_set(
                err, SW_E_INVALID,
                "invalid filter '%s=%s': expected a port or a range, such as 80 or 8000-8080/udp",
                key, v[i]);
    return 0;
}

static int check_filters(const struct docker_filters *f, struct sw_err *err)
{
    static const char *const states[] = { "created", "restarting", "running", "removing",
                                          "paused",  "exited",     "dead",    NULL };
    static const char *const healths[] = { "starting", "healthy", "unhealthy", "none", NULL };
    size_t n;
    const char *const *codes = docker_filters_get(f, "exited", &n);
    bool is_task;

    for (size_t i = 0; i < n; i++) {
        const char *digits = codes[i] + (codes[i][0] == '-');

        if (digits[0] == '\0' || digits[strspn(digits, "0123456789")] != '\0')
            return sw_err_set(err, SW_E_INVALID, "invalid filter 'exited=%s'", codes[i]);
    }
    if (check_values(f, "status", states, err) < 0 || check_values(f, "health", healths, err) < 0 ||
        check_ports(f, "expose", err) < 0 || check_ports(f, "publish", err) < 0)
        return err->code;
    return docker_filters_bool(f, "is-task", false, &is_task, err);
}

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
        r = check_filters(q->f, err);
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
    const char *state = str(c, "State");

    return strcmp(state, "running") == 0 || strcmp(state, "paused") == 0 ||
           strcmp(state, "restarting") == 0;
}

/* Each selected container is encoded at once, so that the next one reuses the memory of its JSON
 * tree. The trees are kept only if sizes have to be added later. */
struct selection {
    const struct agent_api *a;
    const struct http_request *req;
    struct query q;
    char before[CONTAINER_ID_CHARS + 1]; /* the result starts after it; "" once it has started */
    char since[CONTAINER_ID_CHARS + 1];  /* the result ends before it */
    int64_t count;
    json_t *trees; /* NULL without size=1 */
    struct sw_buf text;
};

static void selection_fini(struct selection *s)
{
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
    const char *id = str(c, "Id");

    if (strcmp(id, s->since) == 0)
        return false;
    if (s->before[0] != '\0') {
        if (strcmp(id, s->before) == 0)
            s->before[0] = '\0';
        return true;
    }
    if ((s->q.all || is_up(c)) && matches(s->a, s->q.f, c))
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

    if (http_query_bool(req, "size", false))
        s.trees = json_array();
    if (query_read(&s.q, req, &err) < 0 || find_boundary(s.a, s.q.f, "since", s.since, &err) < 0 ||
        find_boundary(s.a, s.q.f, "before", s.before, &err) < 0 ||
        api_container_each(s.a, s.q.all || s.q.relative, select_one, &s, &err) < 0)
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
        (void)json_object_set_new(o, "ExecIDs", execs_of(a->execs, str(o, "Id")));
        inspect_networks_for_version(req, o);
        api_reply_sized(req, a, o);
    }
}

static const struct http_route routes[] = {
    { "GET", "/containers/json", on_list, HTTP_BODY_WHOLE, 0 },
    { "GET", "/containers/{id}/json", on_inspect, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_containers = { routes, SW_ARRAY_LEN(routes) };
