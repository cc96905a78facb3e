/* SPDX-License-Identifier: Apache-2.0
 * containers.c - GET /containers/json with its filters, and GET /containers/{id}/json. */
#include <stdio.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/container/inspect.h"
#include "agent/image/image.h"
#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/http/docker.h"
#include "common/json/member.h"
#include "common/rules/filter/pattern.h"

/* ---- filters --------------------------------------------------------------------------------- */

struct list_filter { /* all but "before" and "since" */
    struct docker_filters *f;
    struct sw_patterns *names;
    /* Image ID -> struct image, both borrowed. Empty without an "ancestor" filter. */
    struct sw_map images;
    struct sw_map ancestors; /* those that the filter names */
};

/* A name filter is an expression, tried with and without the slash. */
static bool name_matches(const struct list_filter *l, const json_t *names)
{
    size_t n;
    const char *const *v = docker_filters_get(l->f, "name", &n);
    const json_t *name;
    size_t i;

    json_array_foreach(names, i, name)
    {
        const char *s = json_string_value(name);

        for (size_t k = 0; s != NULL && k < n; k++)
            if (sw_patterns_match(l->names, v[k], s) ||
                (*s == '/' && sw_patterns_match(l->names, v[k], s + 1)))
                return true;
    }
    return n == 0;
}

static bool is_task_matches(const struct docker_filters *f, const json_t *labels)
{
    struct sw_err ignored;
    bool is_task = json_object_get(labels, "com.docker.swarm.task.id") != NULL;
    bool want = is_task;

    (void)docker_filters_bool(f, "is-task", is_task, &want, &ignored);
    return want == is_task;
}

/* Whether the image @id is one of the ancestors or was built on one. The number of steps is
 * bounded in case the stored parents form a cycle. */
static bool is_descendant(const struct list_filter *l, const char *id)
{
    const struct image *img = sw_strmap_get(&l->images, id);

    for (size_t left = l->images.len; img != NULL && left > 0; left--) {
        if (sw_strmap_get(&l->ancestors, img->id) != NULL)
            return true;
        img = sw_strmap_get(&l->images, img->parent);
    }
    return false;
}

/* A value is "web", "web:1", "web@sha256:..", an ID or an ID prefix. It matches the image that has
 * this name now and its descendants, or the name that the list shows ("web:1@sha256:..."). */
static bool ancestor_matches(const struct list_filter *l, const json_t *c)
{
    const char *image = sw_json_text(c, "Image");
    size_t n;
    const char *const *v = docker_filters_get(l->f, "ancestor", &n);

    for (size_t i = 0; i < n; i++) {
        size_t len = strlen(v[i]);

        if (strncmp(image, v[i], len) == 0 && (image[len] == '\0' || image[len] == '@'))
            return true;
    }
    return n == 0 || is_descendant(l, sw_json_text(c, "ImageID"));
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
    json_t *of = json_object_get(json_object_get(c, "NetworkSettings"), "Networks");
    const char *name;
    const json_t *n;

    json_object_foreach(of, name, n)
    {
        if (docker_filters_match(f, "network", name) ||
            id_matches(f, "network", sw_json_text(n, "NetworkID")))
            return true;
    }
    return !api_has_filter(f, "network");
}

static bool volume_matches(const struct docker_filters *f, const json_t *c)
{
    const json_t *m;
    size_t i;

    json_array_foreach(json_object_get(c, "Mounts"), i, m)
    {
        const char *source =
            sw_json_text(m, sw_json_text(m, "Name")[0] != '\0' ? "Name" : "Source");

        if ((source[0] != '\0' && docker_filters_match(f, "volume", source)) ||
            docker_filters_match(f, "volume", sw_json_text(m, "Destination")))
            return true;
    }
    return !api_has_filter(f, "volume");
}

static bool health_matches(const struct docker_filters *f, const json_t *c)
{
    const json_t *h = json_object_get(c, "Health");

    return docker_filters_match(f, "health", h == NULL ? "none" : sw_json_text(h, "Status"));
}

/* "Exited (3) 5 minutes ago" */
static bool exited_matches(const struct docker_filters *f, const json_t *c)
{
    char code[16] = "";

    return !api_has_filter(f, "exited") ||
           (sscanf(sw_json_text(c, "Status"), "Exited (%15[0-9])", code) == 1 &&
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
        const int64_t port = sw_json_int(p, member);
        struct port_range r;

        for (size_t k = 0; k < n; k++)
            if (port_range_parse(v[k], &r) && port >= r.first && port <= r.last &&
                strcmp(r.protocol, sw_json_text(p, "Type")) == 0)
                return true;
    }
    return false;
}

/* Unlike all other filters, these two are alternatives. Source: moby daemon/list.go. */
static bool ports_match(const struct docker_filters *f, const json_t *c)
{
    return (!api_has_filter(f, "expose") && !api_has_filter(f, "publish")) ||
           port_matches(f, "expose", "PrivatePort", c) ||
           port_matches(f, "publish", "PublicPort", c);
}

/* @c: the summary of a container. */
static bool list_filter_matches(const struct list_filter *l, const json_t *c)
{
    const struct docker_filters *f = l->f;
    const json_t *labels = json_object_get(c, "Labels");

    return id_matches(f, "id", sw_json_text(c, "Id")) &&
           docker_filters_match(f, "status", sw_json_text(c, "State")) &&
           name_matches(l, json_object_get(c, "Names")) && ancestor_matches(l, c) &&
           is_task_matches(f, labels) && docker_filters_labels(f, "label", NULL, labels) &&
           docker_filters_match(f, "isolation", "default") && network_matches(f, c) &&
           volume_matches(f, c) && exited_matches(f, c) && ports_match(f, c) &&
           health_matches(f, c);
}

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

static void add_image(struct sw_map *m, const struct image *img)
{
    sw_strmap_set(m, img->id, (void *)(uintptr_t)img);
}

static void resolve_ancestors(struct list_filter *l, const struct image_store *images)
{
    size_t n;
    const char *const *v = docker_filters_get(l->f, "ancestor", &n);
    const struct image *img;
    struct sw_err ignored;

    for (size_t i = 0; i < n; i++)
        if (image_find(images, v[i], &img, &ignored) == 0)
            add_image(&l->ancestors, img);
    for (size_t i = 0; l->ancestors.len > 0 && i < image_count(images); i++)
        add_image(&l->images, image_at(images, i));
}

/* ---- requests -------------------------------------------------------------------------------- */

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
    struct list_filter filter;
    int64_t limit;
    bool all;                            /* include stopped containers */
    char before[CONTAINER_ID_CHARS + 1]; /* the result starts after it; "" once it has started */
    char since[CONTAINER_ID_CHARS + 1];  /* the result ends before it */
    int64_t count;
    json_t *trees; /* NULL without size=1 */
    struct sw_buf text;
};

static void selection_fini(struct selection *s)
{
    docker_filters_free(s->filter.f);
    sw_patterns_free(s->filter.names);
    sw_map_fini(&s->filter.images);
    sw_map_fini(&s->filter.ancestors);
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
    if ((s->all || is_up(c)) && list_filter_matches(&s->filter, c))
        selection_add(s, c);
    return s->limit <= 0 || s->count < s->limit;
}

static int select_all(struct selection *s, struct sw_err *err)
{
    static const char *const allowed[] = { "ancestor", "id",      "is-task", "label",
                                           "name",     "status",  "before",  "since",
                                           "exited",   "expose",  "health",  "isolation",
                                           "network",  "publish", "volume",  NULL };
    struct list_filter *l = &s->filter;
    bool is_relative; /* "before" or "since" may name a stopped container */

    if (docker_filters_of(&l->f, s->req, allowed, err) < 0 ||
        http_query_int(s->req, "limit", -1, &s->limit, err) < 0 || check_filters(l->f, err) < 0 ||
        find_boundary(s->a, l->f, "since", s->since, err) < 0 ||
        find_boundary(s->a, l->f, "before", s->before, err) < 0)
        return err->code;
    is_relative = s->since[0] != '\0' || s->before[0] != '\0';
    s->all = http_query_bool(s->req, "all", false) || api_has_filter(l->f, "status") ||
             api_has_filter(l->f, "exited") || s->limit > 0;
    l->names = sw_patterns_new();
    resolve_ancestors(l, s->a->images);
    if (api_container_each(s->a, s->all || is_relative, select_one, s, err) < 0)
        return err->code;
    return sw_patterns_check(l->names, err);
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
    if (select_all(&s, &err) < 0)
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
    char own[CONTAINER_ID_CHARS + 1];
    json_t *o = NULL;

    if (api_container_by_kept_hostname(a, req, id, own))
        id = own;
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
