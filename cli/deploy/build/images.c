/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/build/images.h"

#include <assert.h>
#include <string.h>

#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/service/service.h"
#include "cli/project/path.h"
#include "cli/spec/imageref.h"
#include "cli/spec/platform.h"
#include "common/rules/label.h"
#include "common/rules/service/project_labels.h"

#define IMAGE     "TaskTemplate.ContainerSpec.Image"
#define PLATFORMS "TaskTemplate.Placement.Platforms"

/* For a daemon that has returned only an ID. The tag is not looked up, because another deploy may have moved it since.
 * @list: of its images; read once. */
static int complete_image(const struct deploy_images *images, const struct build_node *n,
                          json_t **list, struct sw_err *err)
{
    json_t *each;
    size_t i;

    if (*list == NULL &&
        cli_get(images->command->cli, "/images/json?all=1&manifests=1", list, err) < 0)
        return err->code;
    json_array_foreach(*list, i, each)
    {
        const json_t *manifest = json_array_get(js_get(each, "Manifests"), 0);

        if (!js_is(each, "Id", js_str(n->image, "Id")) ||
            *js_str(manifest, "Descriptor.digest") == '\0')
            continue;
        js_set_str(n->image, "Digest", js_str(manifest, "Descriptor.digest"));
        json_object_set(n->image, "Platform", js_get(manifest, "ImageData.Platform"));
        return 0;
    }
    return sw_err_set(err, SW_E_UNSUPPORTED,
                      "the manager does not report the digest of %s: the image was removed, "
                      "or the API is older than 1.47",
                      n->tags.v[0]);
}

void images_init(struct deploy_images *images, const struct deploy_source *source,
                 const struct deploy_cluster *cluster)
{
    *images = (struct deploy_images){ source->command, source,        cluster,
                                      source->builds,  json_object(), json_object() };
}

void images_fini(struct deploy_images *images)
{
    json_decref(images->resolved);
    json_decref(images->own_tags);
}

static void add_omitted(const struct deploy_context *c, const struct strv *paths, bool is_decided,
                        json_t *omitted)
{
    for (size_t i = 0; i < paths->n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *path = project_join(c->given, project_below(c->dir, paths->v[i]));

        json_object_set_new_nocheck(omitted, path, json_boolean(is_decided));
    }
}

void images_omit(struct deploy_images *images, const struct deploy_contexts *contexts)
{
    for (size_t i = 0; i < contexts->n; i++) {
        const struct deploy_context *c = &contexts->v[i];
        struct build_node *node = &images->builds->v[c->node];

        assert(!images->builds->is_reading);
        if (node->omitted == NULL)
            node->omitted = json_object();
        add_omitted(c, &c->unasked, false, node->omitted);
        add_omitted(c, &c->omitted, true, node->omitted);
    }
}

int images_keep(struct deploy_images *images, struct sw_err *err)
{
    return build_reuse(images->cluster, images->builds, err);
}

int images_build(struct deploy_images *images, struct sw_err *err)
{
    struct build_graph *g = images->builds;
    json_auto_t *list = NULL;

    if (g == NULL)
        return 0;
    if (images_keep(images, err) < 0)
        return err->code;
    for (const struct build_node *n = g->v; n < g->v + g->n; n++) {
        SW_CLEANUP(sw_free_ptr) char *tags = strv_join(&n->tags, ", ");

        if (n->image == NULL)
            printf("Building image %s\n", tags);
        else if (!images->command->mode->omits_unchanged)
            printf("Keeping image %s: its inputs have not changed\n", tags);
    }
    fflush(stdout);
    if (build_graph_run(images->source, images->cluster, g, err) < 0)
        return err->code;
    for (const struct build_node *n = g->v; n < g->v + g->n; n++) {
        if (js_get(n->image, "Digest") == NULL && complete_image(images, n, &list, err) < 0)
            return err->code;
    }
    return 0;
}

/* ---- pinning --------------------------------------------------------------------------------- */

/* @from: a specification. */
static void copy_image(json_t *spec, const json_t *from, bool with_platforms)
{
    js_set_str(spec, IMAGE, js_str(from, IMAGE));
    if (with_platforms && js_get(from, PLATFORMS) != NULL)
        js_set(spec, PLATFORMS, json_deep_copy(js_get(from, PLATFORMS)));
}

/* @built: NULL before the build. @old: the stored specification, or NULL. */
static void pin_built(json_t *spec, const json_t *old, const char *tagged, const json_t *built)
{
    SW_CLEANUP(sw_free_ptr) char *deployed = imageref_undigested(js_str(old, IMAGE));
    SW_CLEANUP(sw_free_ptr) char *pinned = NULL;

    if (built == NULL) {
        copy_image(spec, old, true);
        if (strcmp(deployed, tagged) != 0)
            js_set_str(spec, IMAGE, tagged);
        return;
    }
    pinned = imageref_pinned(tagged, js_str(built, "Digest"));
    js_set_str(spec, IMAGE, pinned != NULL ? pinned : tagged);
    js_set(spec, PLATFORMS,
           json_pack("[o]", platform_of_service(js_str(built, "Platform.os"),
                                                js_str(built, "Platform.architecture"))));
}

/* One answer serves all services, so that a tag which moves meanwhile does not give them two images. */
static void pin_resolved(struct deploy_images *images, json_t *spec, const char *image)
{
    json_t *answer = json_object_get(images->resolved, image);
    SW_CLEANUP(sw_free_ptr) char *auth = NULL;

    if (answer == NULL ||
        images->command->mode->speaks_as_docker) { /* Docker's client warns for each service */
        answer = json_object();
        json_object_set_new(images->resolved, image, answer);
        js_set_str(answer, IMAGE, image);
        if (args_bool(images->command->args, "with-registry-auth"))
            auth = service_auth(answer);
        if (!service_resolve_image(images->command->cli, answer, auth))
            service_warn_unresolved(image);
    }
    copy_image(spec, answer, true);
}

static const char *image_in_file(const json_t *spec)
{
    return cmd_label(spec, SW_LABEL_STACK_IMAGE);
}

/* "service update --image" leaves the label as it is. */
static bool still_has_image(const json_t *old, const char *image)
{
    SW_CLEANUP(sw_free_ptr) char *stored = imageref_undigested(js_str(old, IMAGE));
    SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(stored);

    return js_is(old, IMAGE, image) || (tagged != NULL && strcmp(tagged, image) == 0);
}

/* The record stays with its image, also in a deploy that does not build. @built: the image that was built or kept, or NULL. */
static void set_record(const struct deploy_images *images, json_t *spec, const json_t *old,
                       const json_t *built)
{
    json_t *record = js_get(built, "Record");

    if (built == NULL && js_is(old, IMAGE, js_str(spec, IMAGE)))
        record = json_object_get(js_get(old, "Labels"), SW_LABEL_BUILD);
    if (record != NULL && images->cluster->uses_leader)
        json_object_set(js_obj(spec, "Labels"), SW_LABEL_BUILD, record);
    else
        json_object_del(js_get(spec, "Labels"), SW_LABEL_BUILD);
}

/* Return: the image of @spec in the files, with a tag. Release with sw_free(). */
static char *wanted_image(const json_t *spec)
{
    char *tagged = imageref_tagged(image_in_file(spec));

    return tagged != NULL ? tagged : cli_strdup(image_in_file(spec));
}

/* ---- the cluster's own tags ------------------------------------------------------------------ */

static char *tag_url(const char *image)
{
    struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/distribution/", image, "/json?registry=0");
    return cli_take(&url);
}

/* The images of the files that have no digest and are not built, sorted. */
static void list_tags(const struct deploy_images *images, struct strv *out)
{
    const json_t *spec;
    size_t i;

    if (!images->cluster->uses_leader ||
        strcmp(args_str(images->command->args, "resolve-image"), "never") == 0)
        return;
    json_array_foreach(images->source->services, i, spec)
    {
        SW_CLEANUP(sw_free_ptr) char *image = imageref_tagged(image_in_file(spec));

        if (image != nullptr && strchr(image, '@') == nullptr &&
            build_graph_find_main(images->builds, image) == nullptr)
            sw_strs_insert(out, image);
    }
}

void images_prefetch_tags(const struct deploy_images *images)
{
    SW_CLEANUP(strv_fini) struct strv tags = { 0 };

    list_tags(images, &tags);
    for (size_t i = 0; i < tags.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *url = tag_url(tags.v[i]);

        client_prefetch(images->cluster->client, url);
    }
}

int images_read_tags(struct deploy_images *images, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv tags = { 0 };

    list_tags(images, &tags);
    for (size_t i = 0; i < tags.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *url = tag_url(tags.v[i]);
        json_auto_t *answer = nullptr;
        const int r = cli_get(images->command->cli, url, &answer, err);

        /* The leader refuses an invalid name, with its service. */
        if (r < 0 && r != SW_E_NOT_FOUND && r != SW_E_INVALID)
            return sw_err_wrap(err, "look up image %s", tags.v[i]);
        if (js_bool(answer, "OnlyInCluster"))
            json_object_set_new(images->own_tags, tags.v[i],
                                json_pack("{s:s, s:O*}", "Digest",
                                          js_str(answer, "Descriptor.digest"), "Platform",
                                          json_array_get(js_get(answer, "Platforms"), 0)));
    }
    return 0;
}

/* Return: the digest of the cluster's own tag @image, unless @spec has that image; or "". */
static const char *other_digest(const struct deploy_images *images, const json_t *spec,
                                const char *image)
{
    const char *digest = js_str(json_object_get(images->own_tags, image), "Digest");
    const char *at = strchr(js_str(spec, IMAGE), '@');

    return at != nullptr && strcmp(at + 1, digest) == 0 ? "" : digest;
}

static bool tag_has_moved(const struct deploy_images *images, const json_t *old, const char *image)
{
    const char *digest = other_digest(images, old, image);

    return *digest != '\0' && strcmp(digest, cmd_label(old, SW_LABEL_SKIPPED_IMAGE)) != 0;
}

/* Without the label, the deploy after one with --pull would return to the cluster's older image. */
static void set_skipped(const struct deploy_images *images, json_t *spec, const json_t *old,
                        const char *image)
{
    const char *digest = other_digest(images, spec, image);

    if (*digest == '\0' && js_is(old, IMAGE, js_str(spec, IMAGE))) /* its node may be down */
        digest = cmd_label(old, SW_LABEL_SKIPPED_IMAGE);
    if (*digest != '\0')
        js_put(js_obj(spec, "Labels"), SW_LABEL_SKIPPED_IMAGE, digest);
}

/* ---- the choice ------------------------------------------------------------------------------ */

enum pin { PIN_BUILT, PIN_DEPLOYED, PIN_OWN_TAG, PIN_RESOLVED, PIN_NONE };

/* @image: of wanted_image(). */
static enum pin choose_pin(const struct deploy_images *images, const json_t *spec,
                           const char *image)
{
    const json_t *old = cluster_spec(images->cluster, spec);
    const char *how = args_set(images->command->args, "resolve-image")
                          ? args_str(images->command->args, "resolve-image")
                          : "always";

    if (strcmp(how, "changed") == 0 &&
        js_array_has(images->source->always_pulled, js_str(spec, "Name")))
        how = "always";
    if (build_graph_find_main(images->builds, image) != NULL)
        return PIN_BUILT;
    if (old != NULL && strcmp(image_in_file(old), image_in_file(spec)) == 0 &&
        strcmp(how, "always") != 0 &&
        (!images->command->mode->is_project || still_has_image(old, image)))
        return tag_has_moved(images, old, image) ? PIN_OWN_TAG : PIN_DEPLOYED;
    return strcmp(how, "never") != 0 ? PIN_RESOLVED : PIN_NONE;
}

json_t *images_pin(struct deploy_images *images, const json_t *planned)
{
    json_t *spec = json_deep_copy(planned);
    SW_CLEANUP(sw_free_ptr) char *image = wanted_image(spec);
    const json_t *old = cluster_spec(images->cluster, spec);
    const struct build_node *node = build_graph_find_main(images->builds, image);
    const json_t *built = node != NULL ? node->image : NULL;

    switch (choose_pin(images, spec, image)) {
    case PIN_BUILT:
        pin_built(spec, old, image, built);
        break;
    case PIN_DEPLOYED:
        copy_image(spec, old, images->command->mode->is_project);
        break;
    case PIN_OWN_TAG:
        pin_built(spec, old, image, json_object_get(images->own_tags, image));
        break;
    case PIN_RESOLVED:
        pin_resolved(images, spec, image);
        break;
    case PIN_NONE:
        js_set_str(spec, IMAGE, image);
        break;
    }
    set_record(images, spec, old, built);
    if (images->command->mode->is_project)
        set_skipped(images, spec, old, image);
    return spec;
}

void images_prefetch(const struct deploy_images *images, bool of_new_services)
{
    json_auto_t *seen = json_copy(images->resolved);
    const json_t *spec;
    size_t i;

    json_array_foreach(images->source->services, i, spec)
    {
        SW_CLEANUP(sw_free_ptr) char *image = imageref_tagged(image_in_file(spec));

        if (image == NULL || (cluster_spec(images->cluster, spec) == NULL) != of_new_services ||
            json_object_get(seen, image) != NULL || choose_pin(images, spec, image) != PIN_RESOLVED)
            continue;
        json_object_set_new(seen, image, json_true());
        service_prefetch_image(images->cluster->client, image,
                               args_bool(images->command->args, "with-registry-auth"));
    }
}
