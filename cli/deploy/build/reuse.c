/* SPDX-License-Identifier: Apache-2.0
 * reuse.c - keep the deployed image of a build whose inputs have not changed.
 *
 * A built service has the label SW_LABEL_BUILD, which clusters store:
 *
 *   {"Key": digest of the settings and files, "Digest": of the image, "Sources": {tag: digest},
 *    "Base": digest of the image from outside the project that it begins with, or ""}
 *
 * ../README.md has the conditions under which it has a key, and is used. 2.0 wrote no "Base". */
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/buildkit/listing.h"
#include "cli/client/concurrent/prefetch.h"
#include "cli/client/digest.h"
#include "cli/deploy/build/graph.h"
#include "cli/project/build_inputs.h"
#include "cli/render/gojson.h"
#include "cli/spec/imageref.h"
#include "common/base/macro.h"
#include "common/rules/service/project_labels.h"

#define LOOKUPS_MAX 64 /* at a time; each has a connection */

/* ---- the key --------------------------------------------------------------------------------- */

static bool add_folder(const struct build_graph *g, struct build_node *n, const json_t *folder)
{
    const struct build_context c = { js_get(n->build, "build"), js_str(folder, "name"),
                                     js_str(folder, "dir") };
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    SW_CLEANUP(sw_free_ptr) char *digest = NULL;
    struct sw_ignore *rules = NULL;
    struct sw_err ignored; /* the build reports it */

    cmd_append_texts(&paths, js_get(folder, "paths"));
    if (*c.dir == '/' && build_context_rules(&c, &rules, &ignored) == 0)
        digest = listing_digest(c.dir, &paths, rules,
                                &(struct listing_omissions){ n->omitted, g->sums, NULL }, &g->stop);
    sw_ignore_free(rules);
    if (digest != NULL)
        js_append_str(n->files, digest);
    return digest != NULL;
}

static void read_files(const struct build_graph *g, struct build_node *n)
{
    if (n->uses == NULL || js_bool(n->settings, "build.no_cache") ||
        js_bool(n->settings, "build.pull") || js_get(n->settings, "build.no_cache_filter") != NULL)
        return;
    n->files = json_pack("[s]", js_str(n->uses, "dockerfile"));
    for (size_t i = 0; n->files != NULL && i < js_len(n->uses, "folders"); i++) {
        if (!add_folder(g, n, json_array_get(js_get(n->uses, "folders"), i)))
            json_decref(sw_steal(n->files));
    }
}

static void *read_all_files(void *graph)
{
    const struct build_graph *g = graph;

    for (struct build_node *n = g->v; n < g->v + g->n; n++)
        read_files(g, n);
    return NULL;
}

/* No path of this machine counts, so all clones agree. As in the build cache, the values of secrets do not either. */
static void set_key(struct build_node *n)
{
    static const char *const local[] = { "secrets", "build.context", "build.dockerfile",
                                         "build.ssh" };
    json_auto_t *inputs = json_deep_copy(n->settings);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *name;
    json_t *each;

    if (n->files == NULL)
        return;
    for (size_t i = 0; i < SW_ARRAY_LEN(local); i++)
        js_del(inputs, local[i]);
    json_object_foreach(js_get(inputs, "build.additional_contexts"), name, each)
    {
        if (*js_text(each) == '/')
            (void)json_string_set(each, "/");
    }
    json_object_set(inputs, "files", n->files);
    if (getenv("SOURCE_DATE_EPOCH") != NULL)
        js_set_str(inputs, "epoch", getenv("SOURCE_DATE_EPOCH"));
    gojson_compact(&text, inputs, true);
    n->key = digest_hex(sw_buf_str(&text));
}

static bool key_covers_build(const struct build_node *n, json_t *sent, const json_t *report)
{
    const char *name;
    json_t *each;

    json_object_foreach(sent, name, each)
    {
        /* A file has changed since, or an ONBUILD trigger reads others. */
        if (!js_array_has(n->files, name))
            return false;
    }
    return n->key != nullptr && !js_bool(report, "Downloads");
}

/* An image that is built on another of the project has the base of that one. */
static void resolve_base(const struct build_graph *g, json_t *report)
{
    for (const struct build_node *other = g->v; other < g->v + g->n; other++) {
        if (other->image != report && js_get(other->image, "Base") != nullptr &&
            js_is(other->image, "Digest", js_str(report, "Base"))) {
            json_object_set(report, "Base", js_get(other->image, "Base"));
            return;
        }
    }
}

void build_record(const struct build_graph *g, const struct build_node *n, json_t *sent,
                  json_t *report)
{
    json_auto_t *record = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *name;
    json_t *each;

    resolve_base(g, report);
    record = json_pack("{s:s*, s:s, s:{}, s:O*}", "Key",
                       key_covers_build(n, sent, report) ? n->key : nullptr, "Digest",
                       js_str(report, "Digest"), "Sources", "Base", js_get(report, "Base"));
    json_object_foreach(js_get(report, "Sources"), name, each)
    {
        SW_CLEANUP(sw_free_ptr) char *unpinned = imageref_undigested(name);
        SW_CLEANUP(sw_free_ptr) char *tag = imageref_tagged(unpinned);

        if (tag != NULL && (strchr(name, '@') == NULL || build_graph_find(g, tag) != NULL))
            json_object_set(js_get(record, "Sources"), tag, each);
    }
    gojson_compact(&text, record, true);
    js_set_str(report, "Record", sw_buf_str(&text));
}

/* ---- the images of the cluster --------------------------------------------------------------- */

static json_t *describe(const char *digest, const json_t *platform)
{
    return json_pack("{s:s, s:o*}", "Digest", digest, "Platform", json_deep_copy(platform));
}

static char *local_images_url(void)
{
    struct sw_buf url = SW_BUF_INIT;

    sw_buf_puts(&url, "/images/json?manifests=1");
    url_query(&url, "filters", "{\"dangling\":{\"false\":true}}");
    return cli_take(&url);
}

/* @images: tag -> image. */
static int read_local(const struct deploy_cluster *cluster, json_t *images, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = local_images_url();
    json_auto_t *list = NULL;
    const json_t *each, *tag;
    size_t i, k;

    if (cli_get(cluster->command->cli, url, &list, err) < 0)
        return err->code;
    json_array_foreach(list, i, each)
    {
        const json_t *manifest = json_array_get(js_get(each, "Manifests"), 0);

        json_array_foreach(js_get(each, "RepoTags"), k, tag)
            json_object_set_new(images, js_text(tag),
                                describe(js_str(manifest, "Descriptor.digest"),
                                         js_get(manifest, "ImageData.Platform")));
    }
    return 0;
}

/* Replaces up to LOOKUPS_MAX of the @tags in @images by the cluster's answer. After an error, they match nothing. */
static int read_remote(const struct deploy_cluster *cluster, char *const *tags, size_t n,
                       json_t *images, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv paths = { 0 };
    struct sw_err errs[LOOKUPS_MAX];
    json_t *answers[LOOKUPS_MAX] = { 0 };
    int r;

    for (size_t i = 0; i < n; i++) {
        struct sw_buf url = SW_BUF_INIT;

        url_path(&url, "/distribution/", tags[i], "/json?registry=0");
        strv_take(&paths, cli_take(&url));
    }
    r = client_together(cluster->client, "GET", &paths, errs, answers, err);
    for (size_t i = 0; i < n; i++) {
        if (r == 0 && errs[i].code == SW_E_NOT_FOUND)
            json_object_del(images, tags[i]);
        else
            json_object_set_new(images, tags[i],
                                describe(js_str(answers[i], "Descriptor.digest"),
                                         json_array_get(js_get(answers[i], "Platforms"), 0)));
        json_decref(answers[i]);
    }
    return r;
}

static bool has_digest(const json_t *images, const char *tag, const char *digest)
{
    return *digest != '\0' && js_is(json_object_get(images, tag), "Digest", digest);
}

/* The other nodes are asked only about what this manager does not have as it was recorded. */
static int read_images(const struct deploy_cluster *cluster, const struct build_graph *g,
                       json_t *images, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv open = { 0 };
    const json_t *digest;
    const char *tag;

    if (read_local(cluster, images, err) < 0)
        return err->code;
    for (const struct build_node *n = g->v; n < g->v + g->n; n++) {
        for (size_t i = 0; n->image != NULL && i < n->tags.n; i++) {
            if (!has_digest(images, n->tags.v[i], js_str(n->image, "Digest")))
                sw_strs_insert(&open, n->tags.v[i]);
        }
        json_object_foreach(js_get(n->image, "Sources"), tag, digest)
        {
            if (!has_digest(images, tag, js_text(digest)))
                sw_strs_insert(&open, tag);
        }
    }
    for (size_t i = 0; i < open.n; i += LOOKUPS_MAX) {
        if (read_remote(cluster, open.v + i, SW_MIN(open.n - i, (size_t)LOOKUPS_MAX), images, err) <
            0)
            return err->code;
    }
    return 0;
}

/* ---- the decision ---------------------------------------------------------------------------- */

/* Return: the image that the service's label describes, if it has the key of @n; or NULL. */
static json_t *recorded_image(const struct deploy_cluster *cluster, const struct build_node *n)
{
    json_t *label = json_object_get(
        js_get(json_object_get(cluster->services, n->service), "Spec.Labels"), SW_LABEL_BUILD);
    json_auto_t *image = json_loads(js_text(label), 0, NULL);

    if (n->key == NULL || !js_is(image, "Key", n->key))
        return NULL;
    json_object_set(image, "Record", label);
    return sw_steal(image);
}

/* A base that no node has any more, as after the loss of a manager, is not a change. */
static bool is_current(const struct build_graph *g, const struct build_node *n,
                       const json_t *images)
{
    const json_t *digest;
    const char *tag;

    for (size_t i = 0; i < n->tags.n; i++) {
        if (!has_digest(images, n->tags.v[i], js_str(n->image, "Digest")))
            return false;
    }
    json_object_foreach(js_get(n->image, "Sources"), tag, digest)
    {
        const struct build_node *other = build_graph_find(g, tag);

        if ((other != NULL && other->image == NULL) ||
            (json_object_get(images, tag) != NULL && !has_digest(images, tag, js_text(digest))))
            return false;
    }
    return true;
}

static bool may_reuse(const struct deploy_cluster *cluster, const struct build_graph *g)
{
    return cluster->uses_leader && cluster->command->mode->reuses_images && g != NULL && g->n > 0;
}

void build_reuse_prefetch(const struct deploy_cluster *cluster, struct build_graph *g)
{
    SW_CLEANUP(sw_free_ptr) char *url = local_images_url();

    if (!may_reuse(cluster, g))
        return;
    client_prefetch(cluster->client, url);
    g->is_reading = pthread_create(&g->reader, NULL, read_all_files, g) == 0;
}

int build_reuse(const struct deploy_cluster *cluster, struct build_graph *g, struct sw_err *err)
{
    const bool is_forced =
        args_bool(cluster->command->args, "pull") || args_bool(cluster->command->args, "no-cache");
    json_auto_t *images = json_object();
    bool is_open = false;

    if (!may_reuse(cluster, g))
        return 0;
    if (g->is_reading)
        (void)pthread_join(g->reader, NULL);
    else
        (void)read_all_files(g);
    g->is_reading = false;
    for (struct build_node *n = g->v; n < g->v + g->n; n++) {
        set_key(n);
        n->image = is_forced ? NULL : recorded_image(cluster, n);
        is_open |= n->image != NULL;
    }
    if (is_open && read_images(cluster, g, images, err) < 0)
        return err->code;
    while (is_open) { /* each image that is given up may be the source of another */
        is_open = false;
        for (struct build_node *n = g->v; n < g->v + g->n; n++) {
            if (n->image != NULL && !is_current(g, n, images)) {
                json_decref(sw_steal(n->image));
                is_open = true;
            } else if (n->image != NULL) {
                json_object_update(n->image, json_object_get(images, n->tags.v[0]));
            }
        }
    }
    return 0;
}
