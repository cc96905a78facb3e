/* SPDX-License-Identifier: Apache-2.0
 * volumes.c - /volumes: the volumes of this node, which agent/volume stores. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/create/label_mistakes.h"
#include "agent/api/create/remote_volumes.h"
#include "agent/api/volume/anonymous.h"
#include "agent/api/volume/list.h"
#include "agent/api/volume/replicated.h"
#include "agent/api/volume/volumes.h"
#include "agent/sandbox/container.h"
#include "agent/volume/local.h"
#include "agent/volume/need.h"
#include "agent/volume/plugin/plugin_volume.h"
#include "common/base/alloc.h"
#include "common/json/codec.h"
#include "common/log/log.h"
#include "common/rules/filter/pattern.h"
#include "common/rules/label.h"
#include "common/rules/plugin_name.h"
#include "proto/pb.h"

/* ---- requests that wait for a driver ---- */

struct waiting;
typedef void continuation(const struct waiting *w);

struct waiting {
    struct http_request *req;
    const struct agent_api *a;
    char *name;
    const struct volume_driver *driver; /* for reply_volume() */
    char *warning;                      /* for reply_removed(); or NULL */
    struct remote_volumes remote;       /* for check_name() */
    continuation *next;
};

/* Return: the argument for on_waited(), which frees it. */
static struct waiting *waiting_new(struct http_request *req, const struct agent_api *a,
                                   const char *name, continuation *next)
{
    struct waiting *w = sw_malloc(sizeof(*w));

    *w = (struct waiting){ .req = req, .a = a, .name = sw_strdup(name), .next = next };
    return w;
}

static void on_waited(void *arg, const struct sw_err *err)
{
    struct waiting *w = arg;

    if (err != NULL)
        http_reply_err(w->req, err);
    else
        w->next(w);
    sw_free(w->warning);
    sw_free(w->name);
    sw_free(w);
}

/* @r: the result of a driver's operation that got on_waited() and @w. */
static void continue_unless_pending(struct waiting *w, int r, const struct sw_err *err)
{
    if (r != VOLUME_PENDING)
        on_waited(w, r < 0 ? err : NULL);
}

/* Calls @next when the plugins have listed their volumes, or at once if @name is a local volume. */
static void after_listing(struct http_request *req, const struct agent_api *a, const char *name,
                          continuation *next)
{
    struct waiting *w = waiting_new(req, a, name, next);

    if (volume_get(a->volumes, &volume_driver_local, name) != NULL ||
        plugin_volumes_list(a->volumes, on_waited, w) == NULL)
        on_waited(w, NULL);
}

static void reply_volume(const struct waiting *w)
{
    const struct volume *v = volume_get(w->a->volumes, w->driver, w->name);

    if (v == NULL)
        http_reply_error(w->req, 404, "get %s: no such volume", w->name);
    else
        http_reply_json(w->req, strcmp(http_method(w->req), "POST") == 0 ? 201 : 200,
                        v->driver->inspect(v));
}

/* ---- filters --------------------------------------------------------------------------------- */

static const char *label_of(const void *volume, const char *name)
{
    const struct volume_info *info = volume;

    for (size_t i = 0; i < info->n_labels; i++)
        if (strcmp(info->labels[i]->key, name) == 0)
            return info->labels[i]->value;
    return NULL;
}

/* A filter value is the exact name or a regular expression that matches part of it. */
static bool name_matches(const struct docker_filters *f, struct sw_patterns *p, const char *name)
{
    size_t n;
    const char *const *v = docker_filters_get(f, "name", &n);

    for (size_t i = 0; i < n; i++)
        if (sw_patterns_match(p, v[i], name) || strcmp(v[i], name) == 0)
            return true;
    return n == 0;
}

/* Only the name of a plugin may have a tag. */
static bool driver_matches(const struct docker_filters *f, const char *driver)
{
    size_t n;
    const char *const *v = docker_filters_get(f, "driver", &n);

    if (!sw_driver_is_plugin(driver))
        return docker_filters_match(f, "driver", driver);
    for (size_t i = 0; i < n; i++) {
        if (sw_plugin_name_equal(v[i], driver))
            return true;
    }
    return n == 0;
}

/* ---- list, inspect --------------------------------------------------------------------------- */

struct listing {
    const struct docker_filters *f;
    struct sw_patterns *names;
    json_t *list;
    const struct agent_api *a;
    const bool *dangling; /* NULL: no such filter */
};

static const char *label_in(const void *volume, const char *name)
{
    return json_string_value(json_object_get(json_object_get(volume, "Labels"), name));
}

/* These volumes are never dangling, so that "volume rm $(volume ls -qf dangling=true)" spares them, as a
 * prune does: the anonymous ones of containers, and those that the leader manages. */
static void list_object(const struct listing *l, const json_t *v)
{
    if (name_matches(l->f, l->names, docker_json_str(v, "Name")) &&
        driver_matches(l->f, docker_json_str(v, "Driver")) &&
        docker_filters_labels(l->f, "label", label_in, v) && (l->dangling == NULL || !*l->dangling))
        (void)json_array_append(l->list, (json_t *)(uintptr_t)v);
}

static bool list_anonymous(void *arg, const json_t *v, const char *user)
{
    (void)user;
    list_object(arg, v);
    return true;
}

static bool is_dangling(const struct volumes *all, const struct volume *v)
{
    bool known;

    return volume_users(all, v->name, &known) == 0 && volume_need(all, v) == VOLUME_NOT_NEEDED;
}

static void list_volume(void *arg, const struct volume *v)
{
    const struct listing *l = arg;
    const struct volume_info info = v->driver->describe(v);

    if (volume_find(l->a->volumes, v->name, VOLUME_FOR_COMMAND) == v &&
        name_matches(l->f, l->names, v->name) && driver_matches(l->f, info.driver) &&
        docker_filters_labels(l->f, "label", label_of, &info) &&
        (l->dangling == NULL || *l->dangling == is_dangling(l->a->volumes, v)))
        (void)json_array_append_new(l->list, v->driver->inspect(v));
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

static int list_volumes(const struct agent_api *a, const char *filters, const json_t *replicated,
                        json_t **out, struct sw_err *err)
{
    static const char *const allowed[] = { "dangling", "driver", "label", "name", NULL };
    SW_CLEANUP(sw_patterns_free_ptr) struct sw_patterns *names = sw_patterns_new();
    struct docker_filters *f = NULL;
    bool dangling = false;
    size_t asked = 0;
    struct listing l;

    if (docker_filters_parse(&f, filters, allowed, err) < 0 ||
        docker_filters_bool(f, "dangling", false, &dangling, err) < 0) {
        docker_filters_free(f);
        return err->code;
    }
    (void)docker_filters_get(f, "dangling", &asked);
    l = (struct listing){ f, names, json_array(), a, asked > 0 ? &dangling : NULL };
    for (const struct volume_driver *const *d = volume_drivers; *d != NULL; d++) {
        if (!(*d)->cluster_wide)
            volumes_each(a->volumes, *d, list_volume, &l);
        for (size_t i = 0; (*d)->cluster_wide && i < json_array_size(replicated); i++)
            list_object(&l, json_array_get(replicated, i));
    }
    if (!dangling && api_anonymous_volumes_each(a, list_anonymous, &l, err) < 0)
        json_decref(sw_steal(l.list));
    docker_filters_free(f);
    if (l.list == NULL)
        return sw_err_set(err, -ENOMEM, "list volumes: out of memory");
    if (sw_patterns_check(names, err) < 0) {
        json_decref(l.list);
        return err->code;
    }
    *out = l.list;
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

static void fetch_and_list(const struct waiting *w)
{
    api_replicated_list(w->req, w->a, reply_list);
}

static void on_list(struct http_request *req, void *arg)
{
    after_listing(req, arg, "", fetch_and_list);
}

/* For a GET or DELETE of a name that none of the node's own volumes has: it may be the anonymous volume of
 * a container, or a volume that the leader manages. Return: true if it replies, now or later. */
static bool serve_other(const struct waiting *w)
{
    const struct volume *v = volume_find(w->a->volumes, w->name, VOLUME_FOR_COMMAND);
    struct search s = { .name = w->name };
    struct sw_err err = { 0 };

    if (v != NULL && !v->driver->cluster_wide)
        return false;
    if (api_anonymous_volumes_each(w->a, search_one, &s, &err) < 0)
        http_reply_err(w->req, &err);
    else if (s.found == NULL)
        return api_replicated_serve(w->req, w->a, w->name);
    else if (strcmp(http_method(w->req), "DELETE") == 0)
        api_anonymous_volume_remove(w->req, w->a, s.name, s.user);
    else
        http_reply_json(w->req, 200, sw_steal(s.found));
    json_decref(s.found);
    return true;
}

static void inspect(const struct waiting *listed)
{
    const struct volume *v = volume_find(listed->a->volumes, listed->name, VOLUME_FOR_COMMAND);
    struct waiting *w;

    if (serve_other(listed))
        return;
    if (v == NULL) {
        http_reply_error(listed->req, 404, "get %s: no such volume", listed->name);
        return;
    }
    w = waiting_new(listed->req, listed->a, v->name, reply_volume);
    w->driver = v->driver;
    if (v->driver->refresh == NULL ||
        v->driver->refresh(w->a->volumes, w->name, on_waited, w) != VOLUME_PENDING)
        on_waited(w, NULL);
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

static void create_and_reply(struct http_request *req, const struct agent_api *a,
                             struct volume_wish wish)
{
    char generated[VOLUME_RANDOM_BYTES];
    struct waiting *w;
    struct sw_err err;

    wish.anonymous = wish.name == NULL || wish.name[0] == '\0';
    if (wish.anonymous)
        wish.name = volume_random_name(generated);
    if (api_replicated_create(req, a, &wish))
        return;
    w = waiting_new(req, a, wish.name, reply_volume);
    w->driver = volume_driver_for(a->volumes, &wish);
    continue_unless_pending(w, volume_create(a->volumes, &wish, on_waited, w, &err), &err);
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
        create_and_reply(req, a, w);
    free_labels(w.n_labels, labels);
    free_labels(w.n_options, options);
    return r;
}

static void read_and_create(const struct waiting *w)
{
    struct sw_err err = { 0 };
    json_t *body = NULL;

    if (http_body_json(w->req, false, &body, &err) < 0 || create(w->req, w->a, body, &err) != 0)
        http_reply_err(w->req, &err);
    json_decref(body);
}

/* A node without a copy of a replicated volume does not know its name. */
static void check_name(const struct waiting *listed)
{
    struct waiting *w = waiting_new(listed->req, listed->a, "", read_and_create);
    json_auto_t *body = NULL;
    struct sw_err ignored; /* read_and_create() reports it */
    const char *name, *driver;

    (void)http_body_json(w->req, false, &body, &ignored);
    name = docker_json_text(body, "Name");
    driver = docker_json_text(body, "Driver");
    w->remote = (struct remote_volumes){ .api = w->a, .done = on_waited, .arg = w };
    if (name[0] == '\0' || (driver[0] != '\0' && strcmp(driver, volume_driver_local.name) != 0) ||
        !remote_volumes_start_name(&w->remote, name))
        on_waited(w, NULL);
}

static void on_create(struct http_request *req, void *arg)
{
    json_auto_t *body = NULL;
    struct sw_err ignored; /* read_and_create() reports it */

    (void)http_body_json(req, false, &body, &ignored);
    if (!create_refuse_labels(req, body, SW_ON_VOLUME, NULL))
        after_listing(req, arg, "", check_name);
}

/* ---- delete, prune --------------------------------------------------------------------------- */

/* The reply has no body. 299 is "Miscellaneous Persistent Warning" (RFC 7234, section 5.5.7). */
static void reply_removed(const struct waiting *w)
{
    if (w->warning != NULL) {
        SW_CLEANUP(sw_free_ptr) char *header = sw_asprintf("299 swarm \"%s\"", w->warning);

        log_warn("%s", w->warning);
        http_set_header(w->req, "Warning", header);
    }
    http_reply_empty(w->req, 204);
}

/* "compose down -v" removes volumes by their names, with the same request as "volume rm -f". Older
 * releases of Compose 2 have the default User-Agent of Docker's client library. */
static bool is_from_compose(const struct http_request *req)
{
    static const char *const agents[] = { "compose/", "docker-compose/",
                                          "Docker-Client/unknown-version" };
    const char *agent = http_header(req, "User-Agent");

    for (size_t i = 0; agent != NULL && i < SW_ARRAY_LEN(agents); i++) {
        if (strncmp(agent, agents[i], strlen(agents[i])) == 0)
            return true;
    }
    return http_query_bool(req, "compose", false);
}

/* Return: NULL unless a service needs @v, or a stack has created it. That stack may have been removed. */
static const char *owner_in_cluster(const struct volumes *all, const struct volume *v)
{
    const struct volume_info info = v->driver->describe(v);
    const char *service = volume_needed_by(all, v->name);

    return service != NULL ? service : label_of(&info, SW_LABEL_STACK);
}

static void remove_volume(const struct waiting *listed)
{
    const bool force = http_query_bool(listed->req, "force", false);
    const struct volume *v = volume_find(listed->a->volumes, listed->name, VOLUME_FOR_COMMAND);
    struct waiting *w;
    struct sw_err err;

    if (v != NULL && is_from_compose(listed->req) &&
        owner_in_cluster(listed->a->volumes, v) != NULL) {
        http_reply_error(listed->req, 403,
                         "volume %s has the data of %s in the cluster, so Compose cannot remove "
                         "it; to delete that data, use \"swarm volume rm %s\"",
                         v->name, owner_in_cluster(listed->a->volumes, v), v->name);
        return;
    }
    if (serve_other(listed))
        return;
    w = waiting_new(listed->req, listed->a, listed->name, reply_removed);
    w->warning = v != NULL ? volume_describe_removal(w->a->volumes, v) : NULL;
    continue_unless_pending(w, volume_remove(w->a->volumes, w->name, force, on_waited, w, &err),
                            &err);
}

void volume_on_delete(struct http_request *req, void *arg)
{
    after_listing(req, arg, http_arg(req, "name"), remove_volume);
}

#define PRUNE_WARNINGS_MAX 20

struct prune {
    struct http_request *req;
    struct docker_filters *f;
    bool all; /* also prune named volumes */
    const struct volumes *volumes;
    json_t *warnings;
};

static void prune_free(struct prune *p)
{
    docker_filters_free(p->f);
    json_decref(p->warnings);
    sw_free(p);
}

static bool prune_wants(void *arg, const struct volume *v)
{
    const struct prune *p = arg;
    const struct volume_info info = v->driver->describe(v);
    size_t spared;

    (void)docker_filters_get(p->f, "label!", &spared);
    return (p->all || info.anonymous) && docker_filters_labels(p->f, "label", label_of, &info) &&
           (spared == 0 || !docker_filters_labels(p->f, "label!", label_of, &info));
}

/* What the leader has not confirmed is named, because the user may expect it to go. */
static void warn_if_spared(void *arg, const struct volume *v)
{
    const struct prune *p = arg;
    const enum volume_need need = volume_need(p->volumes, v);
    const char *why =
        need == VOLUME_NEED_RESTORED ? "a service used it before the cluster was restored"
        : need == VOLUME_NEED_LEFT   ? "a service needed it when this node left the swarm"
                                     : "a service may need it, and no manager has said otherwise";
    bool known;

    if (need == VOLUME_NOT_NEEDED || need == VOLUME_NEEDED ||
        local_volume_find(p->volumes, v->name)->record->n_options > 0 || /* never pruned */
        json_array_size(p->warnings) == PRUNE_WARNINGS_MAX || !prune_wants(arg, v) ||
        volume_users(p->volumes, v->name, &known) > 0)
        return;
    (void)json_array_append_new(
        p->warnings,
        json_sprintf("volume %s was kept: %s; \"volume rm\" removes it", v->name, why));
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
                    json_pack("{s:o, s:I, s:O*}", "VolumesDeleted", names, "SpaceReclaimed", bytes,
                              "Warnings", json_array_size(p->warnings) > 0 ? p->warnings : NULL));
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
    p->volumes = a->volumes;
    p->warnings = json_array();
    r = docker_filters_of(&p->f, req, allowed, &err);
    if (r == 0) /* before API 1.42, named volumes were pruned by default */
        r = docker_filters_bool(p->f, "all", http_api_version(req) < 142, &p->all, &err);
    if (r == 0)
        volumes_each(a->volumes, &volume_driver_local, warn_if_spared, p);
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
