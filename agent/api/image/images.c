/* SPDX-License-Identifier: Apache-2.0
 * images.c - /images: list, inspect, history, tag, delete, prune. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/api/image/platform_query.h"
#include "agent/cluster/member/member.h"
#include "agent/image/gc/prune_check.h"
#include "common/base/alloc.h"
#include "common/base/map.h"
#include "common/base/time.h"

static json_t *load_config(const struct agent_api *a, const struct image *img)
{
    struct sw_err ignored;
    json_t *config = NULL;

    return image_config_load(a->images, img, &config, &ignored) == 0 ? config : NULL;
}

/* ---- what images share, and who uses them ---------------------------------------------------- */

struct usage {
    json_t *users; /* image ID -> array of container IDs */
    /* layer_key() -> the only image that has the layer, or this struct if several do. The keys are
     * borrowed from the store. */
    struct sw_map layers;
    bool
        is_df; /* layers are counted as they are stored, by blob digest, and build steps are left out */
};

static const char *layer_key(const struct usage *u, const struct image_layer *l)
{
    return u->is_df ? l->digest : l->diff_id;
}

static uint64_t layer_bytes(const struct usage *u, const struct image_layer *l)
{
    return u->is_df ? image_layer_stored_bytes(l) : l->disk_size;
}

static void usage_fini(struct usage *u)
{
    json_decref(u->users);
    sw_map_fini(&u->layers);
}

static void add_user(void *arg, const struct container_view *c)
{
    json_t *users = arg;

    if (c->image_id == NULL)
        return;
    if (json_object_get(users, c->image_id) == NULL)
        (void)json_object_set_new(users, c->image_id, json_array());
    (void)json_array_append_new(json_object_get(users, c->image_id), json_string(c->container_id));
}

static void usage_find_layers(struct usage *u, const struct agent_api *a)
{
    for (size_t i = 0; i < image_count(a->images); i++) {
        const struct image *img = image_at(a->images, i);

        if (u->is_df && image_is_step(img))
            continue;
        for (size_t k = 0; k < img->n_layers; k++) {
            const void *owner = sw_strmap_get(&u->layers, layer_key(u, &img->layers[k]));

            owner = owner == NULL || owner == img ? (const void *)img : (const void *)u;
            sw_strmap_set(&u->layers, layer_key(u, &img->layers[k]), (void *)(uintptr_t)owner);
        }
    }
}

/* The size in bytes of the layers that other images have too. */
static json_t *shared_size(const struct usage *u, const struct image *img)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < img->n_layers; i++)
        if (sw_strmap_get(&u->layers, layer_key(u, &img->layers[i])) == u)
            sum += layer_bytes(u, &img->layers[i]);
    return json_integer((json_int_t)sum);
}

static json_int_t total_size(const struct usage *u, const struct image *img)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < img->n_layers; i++)
        sum += layer_bytes(u, &img->layers[i]);
    return (json_int_t)sum;
}

static json_t *user_count(const struct usage *u, const struct image *img)
{
    return json_integer((json_int_t)json_array_size(json_object_get(u->users, img->id)));
}

/* Adds "Descriptor" and "Manifests" to the summary @o. A node has one manifest of
 * each image. */
static void add_manifests(json_t *o, const struct http_request *req, const struct image *img,
                          const json_t *config, const struct usage *u)
{
    json_t *users = json_object_get(u->users, img->id);
    json_t *descriptor = json_pack("{s:s, s:s, s:I}", "mediaType", img->manifest_type, "digest",
                                   img->manifest, "size", (json_int_t)img->manifest_size);
    json_t *data = json_pack("{s:{s:s, s:s, s:s*}, s:o, s:{s:I}}", "Platform", "architecture",
                             img->architecture, "os", img->os, "variant",
                             json_string_value(json_object_get(config, "variant")), "Containers",
                             users != NULL ? json_incref(users) : json_array(), "Size", "Unpacked",
                             (json_int_t)image_size(img));
    uint64_t content = img->manifest_size + img->config_size;

    for (size_t i = 0; i < img->n_layers; i++)
        content += img->layers[i].size;
    if (http_api_version(req) >= 148)
        json_object_set(o, "Descriptor", descriptor);
    json_object_set_new(o, "Manifests",
                        json_pack("[{s:s, s:o, s:b, s:{s:I, s:I}, s:s, s:o}]", "ID", img->manifest,
                                  "Descriptor", descriptor, "Available", 1, "Size", "Content",
                                  (json_int_t)content, "Total",
                                  (json_int_t)content + (json_int_t)image_size(img), "Kind",
                                  "image", "ImageData", data));
}

/* ---- list ------------------------------------------------------------------------------------ */

static const char *label_of(const void *config, const char *name)
{
    const json_t *labels = json_object_get(json_object_get(config, "config"), "Labels");

    return json_string_value(json_object_get(labels, name));
}

static bool matches_reference(const struct docker_filters *f, const char *full)
{
    const char *familiar = sw_image_name_familiar(full);
    char repo[IMAGE_REF_MAX];
    char *colon;
    size_t n;
    const char *const *v = docker_filters_get(f, "reference", &n);

    snprintf(repo, sizeof(repo), "%s", familiar);
    repo[strcspn(repo, "@")] = '\0';
    colon = strrchr(repo, ':');
    if (colon != NULL && strchr(colon, '/') == NULL)
        *colon = '\0';
    for (size_t i = 0; i < n; i++)
        if (image_glob(v[i], familiar) || image_glob(v[i], repo) || image_glob(v[i], full))
            return true;
    return n == 0;
}

/* The tags or digests of an image that pass the filter "reference", in Docker's short form
 * ("web:1"). @f may be NULL. */
static json_t *matching_names(const struct docker_filters *f, const struct sw_strs *names)
{
    json_t *list = json_array();

    for (size_t i = 0; i < names->n; i++)
        if (f == NULL || matches_reference(f, names->v[i]))
            json_array_append_new(list, json_string(sw_image_name_familiar(names->v[i])));
    return list;
}

static bool any_matches(const struct docker_filters *f, const struct sw_strs *names)
{
    for (size_t i = 0; i < names->n; i++)
        if (matches_reference(f, names->v[i]))
            return true;
    return false;
}

/* "before" and "since" name images; of several, the strictest counts. Return: 0, or < 0 when one
 * does not exist. */
static int time_of(const struct agent_api *a, const struct docker_filters *f, const char *key,
                   int64_t absent, int64_t *out, struct sw_err *err)
{
    size_t n;
    const char *const *v = docker_filters_get(f, key, &n);
    const struct image *img;

    *out = absent;
    for (size_t i = 0; i < n; i++) {
        if (image_find(a->images, v[i], &img, err) < 0)
            return err->code;
        *out = absent == INT64_MAX ? SW_MIN(*out, img->created_ns) : SW_MAX(*out, img->created_ns);
    }
    return 0;
}

struct list_filter {
    struct docker_filters *f;
    int64_t before_ns;
    int64_t since_ns;
    bool dangling;
    bool all; /* include the images that builds keep as cache */
};

static int list_filter_init(struct list_filter *l, const struct agent_api *a,
                            const struct http_request *req, struct sw_err *err)
{
    static const char *const allowed[] = { "dangling", "label",     "before", "since",
                                           "until",    "reference", NULL };
    int64_t until_ns = INT64_MAX;
    int r = docker_filters_of(&l->f, req, allowed, err);

    if (r == 0)
        r = time_of(a, l->f, "before", INT64_MAX, &l->before_ns, err);
    if (r == 0)
        r = time_of(a, l->f, "since", INT64_MIN, &l->since_ns, err);
    if (r == 0)
        r = docker_filters_until(l->f, &until_ns, err);
    if (r == 0)
        r = docker_filters_bool(l->f, "dangling", false, &l->dangling, err);
    if (r < 0)
        return r;
    l->before_ns = SW_MIN(l->before_ns, until_ns);
    l->all = http_query_bool(req, "all", false);
    return 0;
}

/* The store keeps the ID of a parent that has been removed. */
static const char *parent_of(const struct agent_api *a, const struct image *img)
{
    return img->parent[0] != '\0' && image_has_blob(a->images, img->parent) ? img->parent : "";
}

static json_t *image_summary(const struct agent_api *a, const struct http_request *req,
                             const struct image *img, const struct docker_filters *f,
                             const json_t *config, json_int_t size)
{
    json_t *labels = json_object_get(json_object_get(config, "config"), "Labels");
    json_t *tags = matching_names(f, &img->names);
    json_t *digests = matching_names(f, &img->digests);
    json_t *o;

    if (img->names.n == 0 && http_api_version(req) < 143) {
        json_array_append_new(tags, json_string("<none>:<none>"));
        if (img->digests.n == 0)
            json_array_append_new(digests, json_string("<none>@<none>"));
    }
    o = json_pack("{s:i, s:I, s:s, s:O?, s:s, s:o, s:o, s:i, s:I}", "Containers", -1, "Created",
                  (json_int_t)(img->created_ns / SW_NS_PER_S), "Id", img->id, "Labels",
                  json_object_size(labels) > 0 ? labels : NULL, "ParentId", parent_of(a, img),
                  "RepoDigests", digests, "RepoTags", tags, "SharedSize", -1, "Size", size);
    if (http_api_version(req) < 144)
        json_object_set_new(o, "VirtualSize", json_integer(size));
    return o;
}

static bool list_has(const struct list_filter *l, const struct image *img, const json_t *config)
{
    if (img->created_ns >= l->before_ns || img->created_ns <= l->since_ns)
        return false;
    if (image_is_step(img) && !l->all)
        return false;
    /* An image that has only a digest passes both dangling=true and dangling=false. */
    if (api_has_filter(l->f, "dangling") &&
        (l->dangling ? img->names.n > 0 : img->names.n + img->digests.n == 0))
        return false;
    if (api_has_filter(l->f, "reference") && !any_matches(l->f, &img->names) &&
        !any_matches(l->f, &img->digests))
        return false;
    return docker_filters_labels(l->f, "label", label_of, config);
}

/* @l: NULL for system df, which lists all images but build steps, with their shared size and number of
 * containers. */
static json_t *list_images(const struct agent_api *a, const struct http_request *req,
                           const struct list_filter *l)
{
    const bool shared = l == NULL || http_query_bool(req, "shared-size", false);
    const bool count = l == NULL || http_api_version(req) >= 151;
    const bool manifests =
        l != NULL && http_api_version(req) >= 147 && http_query_bool(req, "manifests", false);
    SW_CLEANUP(usage_fini) struct usage usage = { .users = json_object(), .is_df = l == NULL };
    json_t *list = json_array();

    if (count || manifests)
        container_view_each(a, add_user, usage.users);
    if (shared)
        usage_find_layers(&usage, a);
    for (size_t i = 0; i < image_count(a->images); i++) {
        const struct image *img = image_at(a->images, i);
        json_auto_t *config = load_config(a, img);
        json_t *o;

        if (l != NULL ? !list_has(l, img, config) : image_is_step(img))
            continue;
        o = image_summary(a, req, img, l != NULL ? l->f : NULL, config, total_size(&usage, img));
        if (shared)
            json_object_set_new(o, "SharedSize", shared_size(&usage, img));
        if (count)
            json_object_set_new(o, "Containers", user_count(&usage, img));
        if (manifests)
            add_manifests(o, req, img, config, &usage);
        json_array_append_new(list, o);
    }
    return list;
}

json_t *api_images_usage(const struct agent_api *a, const struct http_request *req)
{
    return list_images(a, req, NULL);
}

static void on_list(struct http_request *req, void *arg)
{
    struct list_filter l = { .f = NULL };
    struct sw_err err;

    if (list_filter_init(&l, arg, req, &err) < 0)
        http_reply_err(req, &err);
    else
        http_reply_json(req, 200, list_images(arg, req, &l));
    docker_filters_free(l.f);
}

/* ---- inspect --------------------------------------------------------------------------------- */

/* Every member docker's clients find there, with what the image says. */
static json_t *full_config(const json_t *theirs)
{
    json_t *o =
        json_pack("{s:s, s:s, s:s, s:b, s:b, s:b, s:b, s:b, s:b, s:n, s:n, s:s, s:n, s:s, "
                  "s:n, s:n, s:n}",
                  "Hostname", "", "Domainname", "", "User", "", "AttachStdin", 0, "AttachStdout", 0,
                  "AttachStderr", 0, "Tty", 0, "OpenStdin", 0, "StdinOnce", 0, "Env", "Cmd",
                  "Image", "", "Volumes", "WorkingDir", "", "Entrypoint", "OnBuild", "Labels");

    if (json_is_object(theirs))
        json_object_update(o, (json_t *)(uintptr_t)theirs);
    return o;
}

static json_t *text_of(const json_t *config, const char *key)
{
    return json_string(sw_json_text(config, key));
}

/* Returns the image's comment, or that of its last history entry. */
static json_t *comment_of(const json_t *config)
{
    const json_t *steps = json_object_get(config, "history");
    const json_t *last = json_array_get(steps, json_array_size(steps) - 1);

    return text_of(json_object_get(config, "comment") != NULL ? config : last, "comment");
}

static json_t *image_detail(const struct agent_api *a, const struct image *img,
                            const json_t *config)
{
    json_t *layers = json_array();
    char created[SW_RFC3339_MAX];
    char tagged[SW_RFC3339_MAX];
    json_t *o;

    for (size_t i = 0; i < img->n_layers; i++)
        json_array_append_new(layers, json_string(img->layers[i].diff_id));
    sw_rfc3339(img->created_ns, created);
    sw_rfc3339(img->tagged_ns, tagged);
    o = json_pack("{s:s, s:o, s:o, s:s, s:s, s:s, s:o}", "Id", img->id, "RepoTags",
                  matching_names(NULL, &img->names), "RepoDigests",
                  matching_names(NULL, &img->digests), "Parent", parent_of(a, img), "Created",
                  created, "Container", "", "ContainerConfig", full_config(NULL));
    json_object_set_new(o, "DockerVersion", text_of(config, "docker_version"));
    json_object_set_new(o, "Author", text_of(config, "author"));
    json_object_set_new(o, "Comment", comment_of(config));
    json_object_set_new(o, "Config", full_config(json_object_get(config, "config")));
    json_object_set_new(o, "Architecture", json_string(img->architecture));
    if (json_object_get(config, "variant") != NULL)
        json_object_set_new(o, "Variant", text_of(config, "variant"));
    json_object_set_new(o, "Os", json_string(img->os));
    json_object_set_new(o, "Size", json_integer((json_int_t)image_size(img)));
    json_object_set_new(o, "GraphDriver", json_pack("{s:{}, s:s}", "Data", "Name", "overlay2"));
    json_object_set_new(o, "RootFS", json_pack("{s:s, s:o}", "Type", "layers", "Layers", layers));
    json_object_set_new(o, "Metadata", json_pack("{s:s}", "LastTagTime", tagged));
    return o;
}

/* Like dockerd's classic store, it sends no "Manifests". Docker Compose 5 would identify the image
 * by them, and recreate every container that was labeled with the image's ID. */
static void on_inspect(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    const char *name = http_arg(req, "name");
    bool manifests = http_api_version(req) >= 148 && http_query_bool(req, "manifests", false);
    json_auto_t *config = NULL;
    const struct image *img = NULL;
    struct platform want;
    struct sw_err err = { 0 };
    json_t *o;
    int r = platform_query_read(req, "platform", 149, &want, &err);

    if (r == 0 && manifests && want.os[0] != '\0')
        r = sw_err_set(&err, SW_E_INVALID,
                       "conflicting options: manifests and platform options cannot both be set");
    if (r == 0)
        r = platform_query_find(a, name, &want, &img, &err);
    if (r < 0) {
        if (r == SW_E_NOT_FOUND)
            http_reply_error(req, 404, "no such image: %s: %s", name, err.msg);
        else
            http_reply_err(req, &err);
        return;
    }
    config = load_config(a, img);
    o = image_detail(a, img, config);
    if (http_api_version(req) < 144)
        json_object_set_new(o, "VirtualSize", json_integer((json_int_t)image_size(img)));
    if (http_api_version(req) < 145) {
        json_object_set_new(o, "Container", text_of(config, "container"));
        json_object_set_new(o, "ContainerConfig",
                            full_config(json_object_get(config, "container_config")));
    }
    /* The fields that API 1.45 and 1.50 removed stay: docker-compose 1.29 negotiates the newest
     * version, and fails without ContainerConfig. */
    http_reply_json(req, 200, o);
}

/* ---- history --------------------------------------------------------------------------------- */

static json_t *history_entry(const json_t *h, const struct image *img, size_t *layer, bool newest)
{
    bool empty = json_is_true(json_object_get(h, "empty_layer"));
    const char *created = json_string_value(json_object_get(h, "created"));
    int64_t ns = 0;
    json_int_t size = 0;

    if (!empty && *layer < img->n_layers)
        size = (json_int_t)img->layers[(*layer)++].disk_size;
    if (created != NULL && !sw_rfc3339_parse(created, &ns))
        ns = 0;
    return json_pack("{s:s, s:I, s:s, s:o, s:I, s:s}", "Id", newest ? img->id : "<missing>",
                     "Created", (json_int_t)(ns / SW_NS_PER_S), "CreatedBy",
                     sw_json_text(h, "created_by"), "Tags",
                     newest && img->names.n > 0 ? matching_names(NULL, &img->names) : json_null(),
                     "Size", size, "Comment", sw_json_text(h, "comment"));
}

static void on_history(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    const struct image *img;
    struct sw_err err = { 0 };
    json_auto_t *config = NULL;
    json_t *history;
    json_t *list;
    size_t layer = 0;
    struct platform want;

    if (platform_query_read(req, "platform", 148, &want, &err) < 0 ||
        platform_query_find(a, http_arg(req, "name"), &want, &img, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    config = load_config(a, img);
    history = json_object_get(config, "history");
    list = json_array();
    for (size_t i = 0; i < json_array_size(history); i++) /* oldest first in, newest first out */
        json_array_insert_new(list, 0,
                              history_entry(json_array_get(history, i), img, &layer,
                                            i + 1 == json_array_size(history)));
    http_reply_json(req, 200, list);
}

/* ---- changes: answered when the index is on disk --------------------------------------------- */

struct pending {
    struct http_request *req;
    int status;
    json_t *body;
};

static struct pending *pending_new(struct http_request *req, int status)
{
    struct pending *p = sw_calloc(1, sizeof(*p));

    p->req = req;
    p->status = status;
    return p;
}

static void on_written(const struct sw_err *err, void *arg)
{
    struct pending *p = arg;

    if (err != NULL) {
        json_decref(p->body);
        http_reply_err(p->req, err);
    } else if (p->body == NULL) {
        http_reply_empty(p->req, p->status);
    } else {
        http_reply_json(p->req, p->status, p->body);
    }
    sw_free(p);
}

static void on_tag(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    const char *repo = http_query(req, "repo");
    const char *tag = http_query(req, "tag");
    struct pending *p = pending_new(req, 201);
    char name[IMAGE_REF_MAX + 32];
    struct image_ref ref;
    struct sw_err err = { 0 };
    int r;

    r = image_ref_parse(&ref, repo == NULL ? "" : repo, &err);
    if (r == 0 && tag != NULL && *tag != '\0')
        r = image_ref_set_tag(&ref, tag, &err);
    if (r == 0)
        r = image_tag(a->images, http_arg(req, "name"), &ref, on_written, p, &err);
    if (r < 0) {
        on_written(&err, p);
        return;
    }
    image_ref_full(&ref, name);
    api_image_tagged(a, name, false);
}

static json_t *removed_json(const struct image_removed *r)
{
    json_t *list = json_array();

    for (size_t i = 0; i < r->untagged.n; i++)
        json_array_append_new(list, json_pack("{s:s}", "Untagged", r->untagged.v[i]));
    for (size_t i = 0; i < r->deleted.n; i++)
        json_array_append_new(list, json_pack("{s:s}", "Deleted", r->deleted.v[i]));
    return list;
}

static void on_delete(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct pending *p = pending_new(req, 200);
    struct image_removed removed;
    const struct image *img;
    struct platform want;
    struct sw_err err = { 0 };

    if (platform_query_read(req, "platforms", 150, &want, &err) < 0 ||
        platform_query_find(a, http_arg(req, "name"), &want, &img, &err) < 0 ||
        image_remove(a->images, http_arg(req, "name"), http_query_bool(req, "force", false),
                     &removed, on_written, p, &err) < 0) {
        on_written(&err, p);
        return;
    }
    p->body = removed_json(&removed);
    image_removed_fini(&removed);
}

struct prune {
    const struct agent_api *a;
    struct http_request *req;
    struct docker_filters *f;
    struct prune_check *check; /* NULL outside a swarm */
    int64_t until_ns;
    bool dangling; /* only those without a name */
};

static bool prune_keeps(const struct image *img, void *arg)
{
    const struct prune *p = arg;
    json_auto_t *config = NULL;

    if (img->created_ns >= p->until_ns || (p->dangling && image_is_step(img)) ||
        (p->check != NULL && prune_check_keeps(p->check, img)))
        return true;
    config = load_config(p->a, img);
    return !api_prunes_labels(p->f, label_of, config);
}

static void prune_free(struct prune *how)
{
    prune_check_free(how->check);
    docker_filters_free(how->f);
    sw_free(how);
}

static void prune_run(void *arg)
{
    struct prune *how = arg;
    struct image_removed removed = { 0 };
    struct pending *p;

    http_on_close(how->req, NULL, NULL);
    p = pending_new(how->req, 200);
    image_prune(how->a->images, !how->dangling, prune_keeps, how, &removed, on_written, p);
    prune_free(how);
    p->body =
        json_pack("{s:o, s:I}", "ImagesDeleted",
                  removed.untagged.n + removed.deleted.n > 0 ? removed_json(&removed) : json_null(),
                  "SpaceReclaimed", (json_int_t)removed.bytes);
    image_removed_fini(&removed);
}

static void on_prune_client_gone(struct http_request *req, void *arg)
{
    prune_free(arg);
    http_abort(req);
}

static void on_prune(struct http_request *req, void *arg)
{
    static const char *const allowed[] = { "dangling", "label", "label!", "until", NULL };
    struct prune *how = sw_calloc(1, sizeof(*how));
    struct member_facts facts;
    struct sw_err err = { 0 };

    *how = (struct prune){ .a = arg, .req = req };
    if (docker_filters_of(&how->f, req, allowed, &err) < 0 ||
        docker_filters_bool(how->f, "dangling", true, &how->dangling, &err) < 0 ||
        docker_filters_until(how->f, &how->until_ns, &err) < 0) {
        http_reply_err(req, &err);
        prune_free(how);
        return;
    }
    member_facts(how->a->member, &facts);
    if (!facts.belongs) {
        prune_run(how);
        return;
    }
    how->check = prune_check_start(how->a->swarm, prune_run, how);
    http_on_close(req, on_prune_client_gone, how);
}

static const struct http_route routes[] = {
    { "GET", "/images/json", on_list, HTTP_BODY_WHOLE, 0 },
    { "POST", "/images/prune", on_prune, HTTP_BODY_WHOLE, 0 },
    { "GET", "/images/{name:.*}/json", on_inspect, HTTP_BODY_WHOLE, 0 },
    { "GET", "/images/{name:.*}/history", on_history, HTTP_BODY_WHOLE, 0 },
    { "POST", "/images/{name:.*}/tag", on_tag, HTTP_BODY_WHOLE, 0 },
    { "DELETE", "/images/{name:.*}", on_delete, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_images = { routes, SW_ARRAY_LEN(routes) };
