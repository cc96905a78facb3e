/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/container/list_filter.h"

#include <stdio.h>
#include <string.h>

#include "agent/image/image.h"
#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/http/docker.h"
#include "common/json/member.h"
#include "common/rules/filter/pattern.h"

struct list_filter {
    const struct docker_filters *f;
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
    bool want = true;
    size_t n;

    docker_filters_get(f, "is-task", &n);
    if (n == 0 || docker_filters_bool(f, "is-task", true, &want, &ignored) < 0)
        return true;
    return want == (json_object_get(labels, "com.docker.swarm.task.id") != NULL);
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
    const json_t *of = json_object_get(json_object_get(c, "NetworkSettings"), "Networks");
    const char *name;
    const json_t *n;
    size_t values;

    docker_filters_get(f, "network", &values);
    json_object_foreach((json_t *)(uintptr_t)of, name, n)
    {
        if (docker_filters_match(f, "network", name) ||
            id_matches(f, "network", sw_json_text(n, "NetworkID")))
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
        const char *source =
            sw_json_text(m, sw_json_text(m, "Name")[0] != '\0' ? "Name" : "Source");

        if ((source[0] != '\0' && docker_filters_match(f, "volume", source)) ||
            docker_filters_match(f, "volume", sw_json_text(m, "Destination")))
            return true;
    }
    return values == 0;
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
    size_t n;

    docker_filters_get(f, "exited", &n);
    return n == 0 || (sscanf(sw_json_text(c, "Status"), "Exited (%15[0-9])", code) == 1 &&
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
            if (port_fits(v[k], json_integer_value(json_object_get(p, member)),
                          sw_json_text(p, "Type")))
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

bool list_filter_matches(const struct list_filter *l, const json_t *c)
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

int list_filter_check(const struct list_filter *l, struct sw_err *err)
{
    return sw_patterns_check(l->names, err);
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

int list_filter_new(struct list_filter **out, const struct docker_filters *f,
                    const struct image_store *images, struct sw_err *err)
{
    struct list_filter *l;

    if (check_filters(f, err) < 0)
        return err->code;
    l = sw_calloc(1, sizeof(*l));
    l->f = f;
    sw_map_init(&l->images);
    sw_map_init(&l->ancestors);
    l->names = sw_patterns_new();
    resolve_ancestors(l, images);
    *out = l;
    return 0;
}

void list_filter_free(struct list_filter *l)
{
    if (l == NULL)
        return;
    sw_patterns_free(l->names);
    sw_map_fini(&l->images);
    sw_map_fini(&l->ancestors);
    sw_free(l);
}
