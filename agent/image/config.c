/* SPDX-License-Identifier: Apache-2.0
 * config.c - an image's config as a container needs it.
 *
 * Source: OCI image specification, config.md; Healthcheck is docker's. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <jansson.h>

#include "agent/image/disk.h"
#include "agent/image/store.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/json/member.h"

#define PORTS_MAX 65536 /* of one image, after ranges are expanded */

static void list_free(char **v, size_t n)
{
    for (size_t i = 0; i < n; i++)
        sw_free(v[i]);
    sw_free(v);
}

void image_config_free(struct image_config *c)
{
    if (c == NULL)
        return;
    list_free(c->entrypoint, c->n_entrypoint);
    list_free(c->cmd, c->n_cmd);
    list_free(c->env, c->n_env);
    list_free(c->labels, c->n_labels);
    list_free(c->ports, c->n_ports);
    list_free(c->volumes, c->n_volumes);
    list_free(c->health.test, c->health.n_test);
    list_free(c->shell, c->n_shell);
    list_free(c->lower, c->n_lower);
    sw_free(c->no_layers);
    sw_free(c->user);
    sw_free(c->workdir);
    sw_free(c->stop_signal);
    sw_free(c);
}

/* A list of strings; NULL when absent. */
static void take_array(char ***out, size_t *n, const json_t *a)
{
    char **v;

    if (!json_is_array(a))
        return;
    v = sw_calloc(json_array_size(a) + 1, sizeof(*v));
    *out = v;
    for (size_t i = 0; i < json_array_size(a); i++) {
        const char *s = json_string_value(json_array_get(a, i));

        v[(*n)++] = sw_strdup(s == NULL ? "" : s);
    }
}

/* The keys of an object, with "=value" for labels. */
static void take_keys(char ***out, size_t *n, json_t *o, bool values)
{
    char **v;

    if (!json_is_object(o))
        return;
    v = sw_calloc(json_object_size(o) + 1, sizeof(*v));
    *out = v;
    for (void *it = json_object_iter(o); it != NULL; it = json_object_iter_next(o, it)) {
        const char *value = json_string_value(json_object_iter_value(it));

        if (values)
            v[(*n)++] = sw_asprintf("%s=%s", json_object_iter_key(it), value == NULL ? "" : value);
        else
            v[(*n)++] = sw_strdup(json_object_iter_key(it));
    }
}

/* "7000-7002/tcp" is one entry for each port, and the protocol defaults to TCP. What is not a port
 * is passed on, so that the error can name it. */
static void add_ports(struct sw_strs *ports, const char *key)
{
    const char *rest = key;
    uint64_t first = 0;
    bool valid = sw_uint_scan(&rest, 10, &first) == 0;
    uint64_t last = first;

    if (valid && *rest == '-') {
        rest++;
        valid = sw_uint_scan(&rest, 10, &last) == 0;
    }
    if (!valid || first > last || last > UINT16_MAX || (*rest != '\0' && *rest != '/') ||
        strlen(rest) > strlen("/sctp") || ports->n + (last - first) >= PORTS_MAX) {
        sw_strs_add(ports, key);
        return;
    }
    for (unsigned long port = first; port <= last; port++)
        sw_strs_take(ports, sw_asprintf("%lu%s", port, *rest != '\0' ? rest : "/tcp"));
}

static void take_ports(struct image_config *c, json_t *o)
{
    struct sw_strs ports = { 0 };

    for (void *it = json_object_iter(o); it != NULL; it = json_object_iter_next(o, it))
        add_ports(&ports, json_object_iter_key(it));
    c->ports = ports.v;
    c->n_ports = ports.n;
}

static void take_health(struct image_health *h, const json_t *o)
{
    h->interval_ns = sw_json_int(o, "Interval");
    h->timeout_ns = sw_json_int(o, "Timeout");
    h->start_period_ns = sw_json_int(o, "StartPeriod");
    h->start_interval_ns = sw_json_int(o, "StartInterval");
    h->retries = sw_json_int(o, "Retries");
    take_array(&h->test, &h->n_test, json_object_get(o, "Test"));
}

static void take_config(struct image_config *c, const json_t *o)
{
    take_array(&c->entrypoint, &c->n_entrypoint, json_object_get(o, "Entrypoint"));
    take_array(&c->cmd, &c->n_cmd, json_object_get(o, "Cmd"));
    take_array(&c->env, &c->n_env, json_object_get(o, "Env"));
    take_keys(&c->labels, &c->n_labels, json_object_get(o, "Labels"), true);
    take_ports(c, json_object_get(o, "ExposedPorts"));
    take_keys(&c->volumes, &c->n_volumes, json_object_get(o, "Volumes"), false);
    take_array(&c->shell, &c->n_shell, json_object_get(o, "Shell"));
    c->user = sw_strdup(sw_json_text(o, "User"));
    c->workdir = sw_strdup(sw_json_text(o, "WorkingDir"));
    c->stop_signal = sw_strdup(sw_json_text(o, "StopSignal"));
    take_health(&c->health, json_object_get(o, "Healthcheck"));
}

/* overlayfs rejects a directory that occurs twice, but an image may repeat a layer, typically the
 * empty layer of commands that write nothing. Only the highest occurrence is needed, since it hides
 * all of the lower one. */
static bool is_repeated_above(const struct image *img, size_t i)
{
    for (size_t k = i + 1; k < img->n_layers; k++) {
        if (strcmp(img->layers[i].digest, img->layers[k].digest) == 0)
            return true;
    }
    return false;
}

static void add_lower(struct image_config *c, const struct image_store *s, const char *digest,
                      bool optional)
{
    char path[DISK_PATH_MAX];

    disk_layer_path(s->dir, digest, path, sizeof(path) - strlen("/fs"));
    strcat(path, "/fs");
    if (optional && !disk_exists(path))
        return;
    c->lower[c->n_lower++] = sw_strdup(path);
}

static void take_layers(struct image_config *c, const struct image_store *s,
                        const struct image *img)
{
    char chain[IMAGE_DIGEST_LEN + 1] = "";
    char path[DISK_PATH_MAX];

    c->lower = sw_calloc(2 * img->n_layers + 1, sizeof(*c->lower));
    for (size_t i = 0; i < img->n_layers; i++) {
        disk_chain_add(chain, img->layers[i].digest);
        if (is_repeated_above(img, i))
            continue;
        add_lower(c, s, img->layers[i].digest, false);
        /* An attribute layer (implied.c) must not make the stack too deep to mount. */
        if (i > 0 && c->n_lower + img->n_layers - i <= MANIFEST_LAYERS_MAX)
            add_lower(c, s, chain, true);
    }
    if (img->n_layers > 0)
        return;
    disk_no_layers_path(s->dir, path, sizeof(path));
    c->no_layers = sw_strdup(path);
}

int image_resolve(const struct image_store *s, const char *what, struct image_config **out,
                  struct sw_err *err)
{
    struct image_config *c;
    static const struct image empty = { .id = IMAGE_EMPTY_ID };
    const struct image *img = &empty;
    json_t *root = NULL;
    int r = strcmp(what, empty.id) == 0 ? 0 : image_find(s, what, &img, err);

    if (r == 0 && img != &empty)
        r = image_config_load(s, img, &root, err);
    if (r < 0)
        return r;
    c = sw_calloc(1, sizeof(*c));
    take_config(c, json_object_get(root, "config"));
    json_decref(root);
    take_layers(c, s, img);
    memcpy(c->id, img->id, sizeof(c->id));
    *out = c;
    return 0;
}
