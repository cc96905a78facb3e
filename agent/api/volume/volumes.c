/* SPDX-License-Identifier: Apache-2.0
 * volumes.c - /volumes: the volumes of this node, which agent/volume stores. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/volume/list.h"
#include "agent/api/volume/replicated.h"
#include "agent/api/volume/volumes.h"
#include "agent/sandbox/container.h"
#include "agent/volume/plugin/plugin_volume.h"
#include "common/base/alloc.h"
#include "common/base/pattern.h"
#include "common/base/time.h"
#include "common/json/codec.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

/* ---- JSON ---- */

static json_t *labels_json(Swarm__V1__Label *const *labels, size_t n)
{
    json_t *o;

    if (n == 0)
        return json_null();
    o = json_object();
    for (size_t i = 0; i < n; i++)
        (void)json_object_set_new(o, labels[i]->key, json_string(labels[i]->value));
    return o;
}

json_t *api_volume(const struct local_volume *v)
{
    const Swarm__V1__VolumeRecord *r = v->record;
    char created[SW_RFC3339_MAX];

    sw_rfc3339(r->created_ns / SW_NS_PER_S * SW_NS_PER_S, created);
    return json_pack("{s:s, s:s, s:o, s:s, s:s, s:o, s:s}", "CreatedAt", created, "Driver", "local",
                     "Labels", labels_json(r->labels, r->n_labels), "Mountpoint", v->path, "Name",
                     v->name, "Options", labels_json(r->options, r->n_options), "Scope", "local");
}

static json_t *plugin_volume_json(const struct agent_api *a, const struct plugin_volume *v)
{
    const Swarm__V1__PluginVolumeRecord *r = v->record;
    const char *path = plugin_volume_path(a->volumes, r->name, "");
    char created[SW_RFC3339_MAX] = "0001-01-01T00:00:00Z";

    if (v->stored)
        sw_rfc3339(r->created_ns / SW_NS_PER_S * SW_NS_PER_S, created);
    if (path[0] == '\0' && v->mountpoint != NULL)
        path = v->mountpoint;
    return json_pack("{s:s, s:s, s:o, s:s, s:s, s:o, s:s, s:O*}", "CreatedAt", created, "Driver",
                     r->driver, "Labels", labels_json(r->labels, r->n_labels), "Mountpoint", path,
                     "Name", r->name, "Options", labels_json(r->options, r->n_options), "Scope",
                     r->global ? "global" : "local", "Status", v->status);
}

/* ---- requests that wait for plugins ---- */

typedef void continuation(struct http_request *req, const struct agent_api *a, const char *name);

struct waiting {
    struct http_request *req;
    const struct agent_api *a;
    char *name;
    continuation *next;
};

/* Return: the argument for on_waited(), which frees it. */
static struct waiting *waiting_new(struct http_request *req, const struct agent_api *a,
                                   const char *name, continuation *next)
{
    struct waiting *w = sw_malloc(sizeof(*w));

    *w = (struct waiting){ req, a, sw_strdup(name), next };
    return w;
}

static void on_waited(void *arg, const struct sw_err *err)
{
    struct waiting *w = arg;

    if (err != NULL)
        http_reply_err(w->req, err);
    else
        w->next(w->req, w->a, w->name);
    sw_free(w->name);
    sw_free(w);
}

/* Calls @next when the plugins have listed their volumes, or at once if @name is a local volume. */
static void after_listing(struct http_request *req, const struct agent_api *a, const char *name,
                          continuation *next)
{
    struct waiting *w = waiting_new(req, a, name, next);

    if (local_volume_find(a->volumes, name) != NULL ||
        plugin_volumes_list(a->volumes, on_waited, w) == NULL)
        on_waited(w, NULL);
}

static bool is_of_plugin(const struct agent_api *a, const char *name)
{
    return local_volume_find(a->volumes, name) == NULL &&
           plugin_volume_find(a->volumes, name) != NULL;
}

static void reply_plugin_volume(struct http_request *req, const struct agent_api *a,
                                const char *name)
{
    const struct plugin_volume *v = plugin_volume_find(a->volumes, name);

    if (v == NULL)
        http_reply_error(req, 404, "get %s: no such volume", name);
    else
        http_reply_json(req, strcmp(http_method(req), "POST") == 0 ? 201 : 200,
                        plugin_volume_json(a, v));
}

/* ---- filters --------------------------------------------------------------------------------- */

static const char *label_of(const void *volume, const char *name)
{
    const Swarm__V1__VolumeRecord *r = ((const struct local_volume *)volume)->record;

    for (size_t i = 0; i < r->n_labels; i++)
        if (strcmp(r->labels[i]->key, name) == 0)
            return r->labels[i]->value;
    return NULL;
}

/* A filter value is the exact name or a regular expression that matches part of it. */
static bool name_matches(const struct docker_filters *f, const char *name)
{
    size_t n;
    const char *const *v = docker_filters_get(f, "name", &n);
    bool found = n == 0;

    for (size_t i = 0; i < n && !found; i++) {
        regex_t re;

        found = strcmp(v[i], name) == 0;
        if (found || !sw_pattern_compile(&re, v[i]))
            continue;
        found = regexec(&re, name, 0, NULL, 0) == 0;
        regfree(&re);
    }
    return found;
}

static bool driver_matches(const struct docker_filters *f, const char *driver)
{
    size_t n;
    const char *const *v = docker_filters_get(f, "driver", &n);

    for (size_t i = 0; i < n; i++) {
        if (sw_plugin_name_equal(v[i], driver))
            return true;
    }
    return n == 0;
}

/* ---- list, inspect --------------------------------------------------------------------------- */

struct listing {
    const struct docker_filters *f;
    json_t *list;
    const struct agent_api *a;
    const bool *dangling; /* NULL: no such filter */
};

static const char *label_in(const void *volume, const char *name)
{
    return json_string_value(json_object_get(json_object_get(volume, "Labels"), name));
}

static bool list_anonymous(void *arg, const json_t *v, const char *user)
{
    const struct listing *l = arg;

    (void)user;
    if (name_matches(l->f, json_string_value(json_object_get(v, "Name"))) &&
        docker_filters_match(l->f, "driver", "local") &&
        docker_filters_labels(l->f, "label", label_in, v))
        (void)json_array_append(l->list, (json_t *)(uintptr_t)v);
    return true;
}

static void list_plugin_volume(void *arg, const struct plugin_volume *v)
{
    const struct listing *l = arg;
    const char *name = v->record->name;
    json_auto_t *o = plugin_volume_json(l->a, v);
    bool known;

    if (is_of_plugin(l->a, name) && name_matches(l->f, name) &&
        driver_matches(l->f, v->record->driver) &&
        docker_filters_labels(l->f, "label", label_in, o) &&
        (l->dangling == NULL || *l->dangling == (volume_users(l->a->volumes, name, &known) == 0)))
        (void)json_array_append(l->list, o);
}

struct search {
    const char *name;
    json_t *found; /* owned */
    char user[CONTAINER_ID_CHARS + 1];
};

static bool search_one(void *arg, const json_t *v, const char *user)
{
    struct search *s = arg;

    if (strcmp(json_string_value(json_object_get(v, "Name")), s->name) != 0)
        return true;
    s->found = json_incref((json_t *)(uintptr_t)v);
    (void)snprintf(s->user, sizeof(s->user), "%s", user);
    return false;
}

/* None is dangling, so that "volume rm $(volume ls -qf dangling=true)" spares them, as a prune does. */
static void list_replicated(const struct listing *l, const json_t *volumes)
{
    json_t *v;
    size_t i;

    json_array_foreach(volumes, i, v)
    {
        if (name_matches(l->f, docker_json_str(v, "Name")) &&
            driver_matches(l->f, docker_json_str(v, "Driver")) &&
            docker_filters_labels(l->f, "label", label_in, v) && !*l->dangling)
            (void)json_array_append(l->list, v);
    }
}

static int list_volumes(const struct agent_api *a, const char *filters, const json_t *replicated,
                        json_t **out, struct sw_err *err)
{
    static const char *const allowed[] = { "dangling", "driver", "label", "name", NULL };
    struct docker_filters *f = NULL;
    bool dangling = false;
    size_t asked = 0;
    json_t *list;

    if (docker_filters_parse(&f, filters, allowed, err) < 0 ||
        docker_filters_bool(f, "dangling", false, &dangling, err) < 0) {
        docker_filters_free(f);
        return err->code;
    }
    (void)docker_filters_get(f, "dangling", &asked);
    list = json_array();
    for (size_t i = 0; i < local_volumes_count(a->volumes); i++) {
        const struct local_volume *v = local_volumes_at(a->volumes, i);
        bool known;

        if (name_matches(f, v->name) && docker_filters_match(f, "driver", "local") &&
            docker_filters_labels(f, "label", label_of, v) &&
            (asked == 0 || dangling == (volume_users(a->volumes, v->name, &known) == 0)))
            (void)json_array_append_new(list, api_volume(v));
    }
    list_replicated(&(struct listing){ f, list, a, &dangling }, replicated);
    plugin_volumes_each(a->volumes, list_plugin_volume,
                        &(struct listing){ f, list, a, asked > 0 ? &dangling : NULL });
    if ((asked == 0 || !dangling) &&
        api_anonymous_volumes_each(a, list_anonymous, &(struct listing){ f, list, a, NULL }, err) <
            0)
        json_decref(sw_steal(list));
    docker_filters_free(f);
    if (list == NULL)
        return sw_err_set(err, -ENOMEM, "list volumes: out of memory");
    *out = list;
    return 0;
}

int api_volume_list(const struct agent_api *a, const char *filters, json_t **out,
                    struct sw_err *err)
{
    return list_volumes(a, filters, NULL, out, err);
}

static void reply_list(struct http_request *req, const struct agent_api *a,
                       const json_t *replicated)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs warnings = { 0 };
    struct sw_err err = { 0 };
    json_t *list = NULL;

    if (replicated == NULL)
        sw_strs_add(&warnings, "replicated volumes are not listed: the manager did not answer");
    plugin_volumes_warnings(a->volumes, &warnings);
    if (list_volumes(a, http_query(req, "filters"), replicated, &list, &err) < 0)
        http_reply_err(req, &err);
    else
        http_reply_json(req, 200,
                        json_pack("{s:o, s:o?}", "Volumes", list, "Warnings",
                                  warnings.n > 0 ? codec_strings(warnings.n, warnings.v) : NULL));
}

static void fetch_and_list(struct http_request *req, const struct agent_api *a, const char *name)
{
    (void)name;
    api_replicated_list(req, a, reply_list);
}

static void on_list(struct http_request *req, void *arg)
{
    after_listing(req, arg, "", fetch_and_list);
}

static void inspect(struct http_request *req, const struct agent_api *a, const char *name)
{
    const struct local_volume *v = local_volume_find(a->volumes, name);
    struct search s = { .name = name };
    struct sw_err err = { 0 };

    if (is_of_plugin(a, name))
        (void)plugin_volume_refresh(a->volumes, name, on_waited,
                                    waiting_new(req, a, name, reply_plugin_volume));
    else if (v == NULL && api_anonymous_volumes_each(a, search_one, &s, &err) < 0)
        http_reply_err(req, &err);
    else if (v != NULL || s.found != NULL)
        http_reply_json(req, 200, v != NULL ? api_volume(v) : s.found);
    else if (!api_replicated_serve(req, a, name))
        http_reply_error(req, 404, "get %s: no such volume", name);
}

void volume_on_inspect(struct http_request *req, void *arg)
{
    after_listing(req, arg, http_arg(req, "name"), inspect);
}

/* ---- create ---------------------------------------------------------------------------------- */

static void free_labels(size_t n, Swarm__V1__Label **labels)
{
    for (size_t i = 0; labels != NULL && i < n; i++)
        pb_free(labels[i]);
    sw_free(labels);
}

static void add_label(const char *key, const char *value, size_t *n, Swarm__V1__Label ***out)
{
    Swarm__V1__Label *l = pb_new(&swarm__v1__label__descriptor);

    pb_set_string(&l->key, key);
    pb_set_string(&l->value, value);
    pb_add(n, out, l);
}

/* Parses {"a":"b"}. On failure, the caller must still free the labels already added. */
static int read_labels(const json_t *body, const char *key, size_t *n, Swarm__V1__Label ***out,
                       struct sw_err *err)
{
    json_t *o = docker_json_get(body, key);
    const char *name;
    json_t *value;
    int r = docker_json_check(body, key, JSON_OBJECT, key, err);

    if (r < 0)
        return r;
    json_object_foreach(o, name, value)
    {
        r = docker_json_check(o, name, JSON_STRING, key, err);
        if (r < 0)
            return r;
        add_label(name, json_is_string(value) ? json_string_value(value) : "", n, out);
    }
    return 0;
}

/* Return: 0 if it replies, now or later. */
static int create_with_driver(struct http_request *req, const struct agent_api *a,
                              struct volume_wish w, struct sw_err *err)
{
    const bool anonymous = w.name == NULL || w.name[0] == '\0';
    char generated[VOLUME_RANDOM_BYTES];
    const struct local_volume *v = NULL;

    if (!anonymous && (w.driver == NULL || w.driver[0] == '\0') && is_of_plugin(a, w.name))
        w.driver = plugin_volume_find(a->volumes, w.name)->record->driver;
    if ((anonymous || !is_of_plugin(a, w.name)) && api_replicated_create(req, a, w.driver))
        return 0;
    if (sw_driver_is_plugin(w.driver)) {
        if (anonymous)
            w.name = volume_random_name(generated);
        (void)plugin_volume_create(a->volumes, &w, anonymous, on_waited,
                                   waiting_new(req, a, w.name, reply_plugin_volume));
        return 0;
    }
    if (local_volume_create(a->volumes, &w, &v, err) < 0)
        return err->code;
    http_reply_json(req, 201, api_volume(v));
    return 0;
}

static int create(struct http_request *req, const struct agent_api *a, const json_t *body,
                  struct sw_err *err)
{
    struct volume_wish w = { .name = docker_json_str(body, "Name"),
                             .driver = docker_json_str(body, "Driver"),
                             .requested = true };
    Swarm__V1__Label **labels = NULL;
    Swarm__V1__Label **options = NULL;
    int r = docker_json_check(body, "Name", JSON_STRING, "CreateOptions.Name", err);

    if (r == 0)
        r = docker_json_check(body, "Driver", JSON_STRING, "CreateOptions.Driver", err);
    if (r == 0 && docker_json_get(body, "ClusterVolumeSpec") != NULL)
        r = sw_err_set(err, SW_E_UNSUPPORTED,
                       "cluster volumes (ClusterVolumeSpec) are not supported by swarmd");
    if (r == 0)
        r = read_labels(body, "Labels", &w.n_labels, &labels, err);
    if (r == 0)
        r = read_labels(body, "DriverOpts", &w.n_options, &options, err);
    w.labels = labels;
    w.options = options;
    if (r == 0)
        r = create_with_driver(req, a, w, err);
    free_labels(w.n_labels, labels);
    free_labels(w.n_options, options);
    return r;
}

static void read_and_create(struct http_request *req, const struct agent_api *a, const char *name)
{
    struct sw_err err = { 0 };
    json_t *body = NULL;

    (void)name;
    if (http_body_json(req, false, &body, &err) < 0 || create(req, a, body, &err) != 0)
        http_reply_err(req, &err);
    json_decref(body);
}

static void on_create(struct http_request *req, void *arg)
{
    after_listing(req, arg, "", read_and_create);
}

/* ---- delete, prune --------------------------------------------------------------------------- */

static void reply_removed(struct http_request *req, const struct agent_api *a, const char *name)
{
    (void)a;
    (void)name;
    http_reply_empty(req, 204);
}

static void remove_volume(struct http_request *req, const struct agent_api *a, const char *name)
{
    const bool force = http_query_bool(req, "force", false);
    struct search s = { .name = name };
    struct sw_err err = { 0 };

    if (is_of_plugin(a, name)) {
        (void)plugin_volume_remove(a->volumes, name, force, on_waited,
                                   waiting_new(req, a, name, reply_removed));
        return;
    }
    if (local_volume_find(a->volumes, s.name) == NULL &&
        api_anonymous_volumes_each(a, search_one, &s, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    if (s.found == NULL && local_volume_find(a->volumes, name) == NULL &&
        api_replicated_serve(req, a, name))
        return;
    json_decref(s.found);
    if (s.found != NULL)
        http_reply_error(req, 409, "remove %s: volume is in use - [%s]", s.name, s.user);
    else if (local_volume_remove(a->volumes, s.name, force, &err) < 0)
        http_reply_err(req, &err);
    else
        http_reply_empty(req, 204);
}

void volume_on_delete(struct http_request *req, void *arg)
{
    after_listing(req, arg, http_arg(req, "name"), remove_volume);
}

struct prune {
    struct http_request *req;
    struct docker_filters *f;
    bool all; /* also prune named volumes */
};

static void prune_free(struct prune *p)
{
    docker_filters_free(p->f);
    sw_free(p);
}

static bool prune_wants(void *arg, const struct local_volume *v)
{
    const struct prune *p = arg;
    size_t spared;

    (void)docker_filters_get(p->f, "label!", &spared);
    return (p->all || label_of(v, VOLUME_ANONYMOUS) != NULL) &&
           docker_filters_labels(p->f, "label", label_of, v) &&
           (spared == 0 || !docker_filters_labels(p->f, "label!", label_of, v));
}

static void on_pruned(void *arg, const struct volume_size *v, size_t n)
{
    struct prune *p = arg;
    json_t *names = json_array();
    json_int_t bytes = 0;

    for (size_t i = 0; i < n; i++) {
        (void)json_array_append_new(names, json_string(v[i].name));
        bytes += (json_int_t)v[i].bytes;
    }
    http_reply_json(p->req, 200,
                    json_pack("{s:o, s:I}", "VolumesDeleted", names, "SpaceReclaimed", bytes));
    prune_free(p);
}

static void on_prune(struct http_request *req, void *arg)
{
    static const char *const allowed[] = { "all", "label", "label!", NULL };
    const struct agent_api *a = arg;
    struct prune *p = sw_calloc(1, sizeof(*p));
    struct sw_err err = { 0 };
    int r;

    p->req = req;
    r = docker_filters_of(&p->f, req, allowed, &err);
    if (r == 0) /* before API 1.42, named volumes were pruned by default */
        r = docker_filters_bool(p->f, "all", http_api_version(req) < 142, &p->all, &err);
    if (r == 0)
        r = volumes_prune(a->volumes, prune_wants, on_pruned, p, &err);
    if (r < 0) {
        prune_free(p);
        http_reply_err(req, &err);
    }
}

static const struct http_route routes[] = {
    { "GET", "/volumes", on_list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/volumes/create", on_create, HTTP_BODY_WHOLE, 0 },
    { "POST", "/volumes/prune", on_prune, HTTP_BODY_WHOLE, 0 },
    { "GET", "/volumes/{name}", volume_on_inspect, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/volumes/{name}", volume_on_delete, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_volumes = { routes, SW_ARRAY_LEN(routes) };
