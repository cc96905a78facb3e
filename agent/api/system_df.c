/* SPDX-License-Identifier: Apache-2.0
 * system_df.c - GET /system/df: disk usage of images, containers, volumes and the build cache.
 *
 * Image sizes are already known. The build cache, the volumes and the containers' writable layers
 * are measured asynchronously, in that order. */
#include <string.h>

#include "agent/api/api_priv.h"
#include "agent/volume/need.h"
#include "common/base/alloc.h"
#include "common/base/map.h"

enum { CONTAINERS = 1, IMAGES = 2, VOLUMES = 4, BUILD_CACHE = 8 };

struct usage {
    const struct agent_api *a;
    struct http_request *req;
    unsigned types;
    json_t *containers; /* all containers, as in GET /containers/json */
    json_t *answer;
    struct sw_sizes *counting;
};

static void usage_free(struct usage *u)
{
    json_decref(u->containers);
    json_decref(u->answer);
    sw_free(u);
}

static void answer(struct usage *u)
{
    http_reply_json(u->req, 200, json_incref(u->answer));
    usage_free(u);
}

/* ---- containers ------------------------------------------------------------------------------ */

static void on_containers(void *arg, const uint64_t *bytes)
{
    struct usage *u = arg;

    api_sizes_put(u->a, u->containers, bytes);
    (void)json_object_set(u->answer, "Containers", u->containers);
    answer(u);
}

static void on_client_left(struct http_request *req, void *arg)
{
    struct usage *u = arg;

    if (u->counting == NULL)
        return; /* the other measurements cannot be canceled; their callbacks free @u */
    sw_sizes_cancel(u->counting);
    usage_free(u);
    http_abort(req);
}

/* ---- volumes --------------------------------------------------------------------------------- */

static json_t *volume_usage(const struct agent_api *a, const struct volume_size *s)
{
    const struct volume *v = volume_get(a->volumes, &volume_driver_local, s->name);
    size_t users;
    bool known;
    json_t *o;

    if (v == NULL) /* removed meanwhile */
        return NULL;
    users = volume_users(a->volumes, s->name, &known);
    if (users == 0 && volume_need(a->volumes, v) != VOLUME_NOT_NEEDED)
        users = 1; /* clients count a volume without references as reclaimable */
    o = v->driver->inspect(v);
    (void)json_object_set_new(
        o, "UsageData",
        json_pack("{s:I, s:I}", "Size", (json_int_t)s->bytes, "RefCount", (json_int_t)users));
    return o;
}

static void then_containers(struct usage *u)
{
    if ((u->types & CONTAINERS) != 0 && !http_is_gone(u->req))
        api_sizes_start(&u->counting, u->a, u->containers, on_containers, u);
    else
        answer(u);
}

static void on_volumes(void *arg, const struct volume_size *v, size_t n)
{
    struct usage *u = arg;
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++) {
        json_t *o = volume_usage(u->a, &v[i]);

        if (o != NULL)
            (void)json_array_append_new(list, o);
    }
    (void)json_object_set_new(u->answer, "Volumes", list);
    then_containers(u);
}

/* ---- build cache ---- */

static void then_volumes(struct usage *u)
{
    if ((u->types & VOLUMES) == 0)
        then_containers(u);
    else
        volumes_measure(u->a->volumes, NULL, on_volumes, u);
}

static void on_build_cache(void *arg, json_t *list)
{
    struct usage *u = arg;

    (void)json_object_set_new(u->answer, "BuildCache", list);
    then_volumes(u);
}

/* ---- the request ---- */

/* A layer that several images share is counted once. One that only build steps have is counted in the build cache. */
static json_int_t layers_bytes(const struct agent_api *a)
{
    struct sw_map seen;
    uint64_t sum = 0;

    sw_map_init(&seen);
    for (size_t i = 0; i < image_count(a->images); i++) {
        const struct image *img = image_at(a->images, i);

        for (size_t k = 0; !image_is_step(img) && k < img->n_layers; k++) {
            struct image_layer *l = &img->layers[k];

            if (sw_strmap_get(&seen, l->digest) != NULL)
                continue;
            sw_strmap_set(&seen, l->digest, l);
            sum += image_layer_stored_bytes(l);
        }
    }
    sw_map_fini(&seen);
    return (json_int_t)sum;
}

static int read_types(const struct http_request *req, unsigned *out, struct sw_err *err)
{
    static const char *const names[] = { "container", "image", "volume",
                                         "build-cache" }; /* by bit */
    const char *name;

    *out = 0;
    for (size_t i = 0; (name = http_query_nth(req, "type", i)) != NULL; i++) {
        unsigned bit = 0;

        while (bit < SW_ARRAY_LEN(names) && strcmp(names[bit], name) != 0)
            bit++;
        if (bit == SW_ARRAY_LEN(names))
            return sw_err_set(err, SW_E_INVALID, "unknown object type: %s", name);
        *out |= SW_BIT(bit);
    }
    if (*out == 0)
        *out = CONTAINERS | IMAGES | VOLUMES | BUILD_CACHE;
    return 0;
}

static void on_usage(struct http_request *req, void *arg)
{
    const struct agent_api *a = arg;
    struct sw_err err = { 0 };
    unsigned types = 0;
    json_t *containers = NULL;
    struct usage *u;

    if (read_types(req, &types, &err) < 0) {
        http_reply_err(req, &err);
        return;
    }
    if ((types & CONTAINERS) != 0 && (containers = api_container_list(a, true)) == NULL) {
        http_reply_error(req, 500, "out of memory");
        return;
    }
    u = sw_malloc(sizeof(*u));
    *u = (struct usage){ .a = a, .req = req, .types = types, .containers = containers };
    u->answer =
        json_pack("{s:I, s:o?, s:n, s:n, s:o}", "LayersSize",
                  (types & IMAGES) != 0 ? layers_bytes(a) : (json_int_t)0, "Images",
                  (types & IMAGES) != 0 ? api_images_usage(a, req) : NULL, "Containers", "Volumes",
                  "BuildCache", (types & BUILD_CACHE) != 0 ? json_array() : json_null());
    http_on_close(req, on_client_left, u);
    if ((types & BUILD_CACHE) == 0) {
        then_volumes(u);
    } else if (api_build_cache_list(a, on_build_cache, u, &err) < 0) {
        http_reply_err(req, &err);
        usage_free(u);
    }
}

static const struct http_route routes[] = {
    { "GET", "/system/df", on_usage, HTTP_BODY_WHOLE, 0 },
};
const struct api_table api_system_df = { routes, SW_ARRAY_LEN(routes) };
