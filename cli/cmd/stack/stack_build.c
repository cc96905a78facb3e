/* SPDX-License-Identifier: Apache-2.0
 * stack_build.c - build the images of a stack, and pin the image of each service.
 *
 * The images are built on the manager, which puts their tags into the cluster's table. Each service is
 * pinned to the digest of its image, and the nodes fetch that from each other. */
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/build_graph.h"
#include "cli/project/build_inputs.h"
#include "cli/spec/imageref.h"
#include "cli/spec/platform.h"
#include "cli/stackfile/adapt.h"
#include "common/base/parse.h"
#include "common/rules/service/project_labels.h"

#define IMAGE     "TaskTemplate.ContainerSpec.Image"
#define PLATFORMS "TaskTemplate.Placement.Platforms"

void stack_name_built_images(const struct deploy *d, struct compose *c)
{
    const struct yn *services = yn_get(c->root, "services");

    for (size_t i = 0; services != NULL && i < services->n; i++) {
        struct yn *service = services->items[i].value;
        const struct yn *build = yn_get(service, "build");
        SW_CLEANUP(sw_free_ptr) char *name = cli_printf("%s-%s", d->stack, services->items[i].key);
        SW_CLEANUP(sw_free_ptr) char *image = text_lower(name);

        if (build != NULL && *yn_text(yn_get(service, "image")) == '\0' &&
            (args_bool(d->args, "build") || !d->as_docker))
            yn_set(service, "image", yn_string(image, build));
    }
}

/* Appends the option for the secret @use of a build to the array @out. */
static int add_secret(const struct compose *c, const struct compose_world *w,
                      const struct yn *build, const json_t *use, json_t *out, struct sw_err *err)
{
    const char *key = js_str(use, "source");
    const char *id = js_get(use, "target") != NULL ? js_str(use, "target") : key;
    const struct yn *secret = yn_get(yn_get(c->root, "secrets"), key);
    const char *variable = yn_text(yn_get(secret, "environment"));
    const char *value = *variable != '\0' ? w->getenv(w->arg, variable) : NULL;
    SW_CLEANUP(sw_free_ptr) char *option = NULL;

    if (yn_get(secret, "file") != NULL)
        option = cli_printf("id=%s,\"src=%s\"", id, yn_text(yn_get(secret, "file")));
    else if (value != NULL && setenv(variable, value, 0) == 0) /* it may come from ".env" */
        option = cli_printf("id=%s,env=%s", id, variable);
    else
        return yn_fail(yn_get(build, "secrets"), err,
                       "secret \"%s\" must be defined with \"file\", or with an \"environment\" "
                       "variable that is set",
                       key);
    js_append_str(out, option);
    return 0;
}

/* Replaces each "service:NAME" among the contexts of @build by the image of that service, and adds that to its
 * "needs". */
static void resolve_services(struct deploy *d, const struct compose *c, const struct yn *service,
                             json_t *build)
{
    json_t *contexts = js_get(build, "build.additional_contexts");
    const struct yn *services = yn_get(c->root, "services");
    const char *name;
    json_t *value;

    json_object_foreach(contexts, name, value)
    {
        const char *key =
            text_prefix(js_text(value), "service:") ? strchr(js_text(value), ':') + 1 : NULL;
        SW_CLEANUP(sw_free_ptr)
        char *adapted = key != NULL ? adapt_service_key(d->stack, key) : NULL;
        const struct yn *other =
            key != NULL ? yn_get(services, d->as_project ? adapted : key) : NULL;
        SW_CLEANUP(sw_free_ptr) char *place = NULL;
        SW_CLEANUP(sw_free_ptr) char *image = NULL;

        if (key == NULL)
            continue;
        place = yn_place(yn_at(service, "build.additional_contexts"));
        if (other == service)
            stack_refuse(d, "%s: the context %s is the service's own image", place, name);
        else if (other == NULL)
            stack_refuse(d,
                         "%s: service %s is not in the files, or not in a selected profile\n"
                         "  For a service that is only built, set deploy.replicas to 0.",
                         place, key);
        image = cli_printf(BUILD_IMAGE_SCHEME "%s", yn_text(yn_get(other, "image")));
        (void)json_string_set(value, image);
        js_put(js_obj(build, "needs"), build_context_image(image), place);
    }
}

static void add_tag(json_t *build, const char *image)
{
    SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(image);

    js_append_str(js_arr(build, "tags"), tagged != NULL ? tagged : image);
}

static int read_build(const struct compose *c, struct stack_files *files, const struct yn *service,
                      json_t *out, struct sw_err *err)
{
    const struct compose_world world = stack_files_world(files);
    const struct yn *build = yn_get(service, "build");
    const char *image = yn_text(yn_get(service, "image"));
    json_t *section = NULL;
    const json_t *use;
    size_t i;

    if (strchr(image, '@') != NULL)
        return yn_fail(yn_get(service, "image"), err,
                       "an image that is built cannot have a digest");
    if (project_build_section(build, files->dir, &world, &section, err) < 0)
        return err->code;
    js_set(out, "build", section);
    js_set_str(out, "image", image);
    add_tag(out, image);
    json_array_foreach(js_get(section, "tags"), i, use) add_tag(out, js_text(use));
    js_del(section, "tags");
    if (yn_get(service, "platform") != NULL)
        js_set_str(out, "platform", yn_text(yn_get(service, "platform")));
    json_array_foreach(js_get(section, "secrets"), i, use)
    {
        if (add_secret(c, &world, build, use, js_arr(out, "secrets"), err) < 0)
            return err->code;
    }
    return 0;
}

/* As in Compose, -1 means no limit. */
static size_t read_parallel_limit(struct deploy *d, struct stack_files *files)
{
    const struct compose_world world = stack_files_world(files);
    const char *text = world.getenv(world.arg, "COMPOSE_PARALLEL_LIMIT");
    uint64_t limit = 0;

    if (text != nullptr && *text != '\0' && strcmp(text, "-1") != 0 &&
        sw_uint_parse(text, SIZE_MAX, &limit) < 0)
        stack_refuse(d,
                     "COMPOSE_PARALLEL_LIMIT is \"%.40s\", which is not a number of builds\n"
                     "  Set it to 1 to build one image at a time, or to -1 for no limit.",
                     text);
    return (size_t)limit;
}

int stack_read_builds(struct deploy *d, const struct compose *c, struct stack_files *files,
                      struct sw_err *err)
{
    const struct yn *services = yn_get(c->root, "services");

    for (size_t i = 0; i < yn_count(services); i++) {
        /* A project is in the order of depends_on, which is all that is known about remote Dockerfiles. */
        const char *sorted = js_str(json_array_get(js_get(d->wanted, "services"), i), "Name");
        const char *key = d->as_project ? sorted + strlen(d->stack) + 1 : services->items[i].key;
        const struct yn *service = yn_get(services, key);
        SW_CLEANUP(sw_free_ptr) char *name = compose_scope(d->stack, key);
        json_t *build;

        if (yn_get(service, "build") == NULL)
            continue;
        build = json_object();
        json_object_set_new(d->builds, name, build);
        if (read_build(c, files, service, build, err) < 0)
            return err->code;
        resolve_services(d, c, service, build);
        json_object_set_new(d->built, js_text(json_array_get(js_get(build, "tags"), 0)),
                            json_null());
    }
    d->graph = build_graph_new(d);
    if (json_object_size(d->builds) > 0)
        d->graph->parallel_limit = read_parallel_limit(d, files);
    return 0;
}

/* For a daemon that has returned only an ID. The tag is not looked up, because another deploy may have moved it since.
 * @list: of its images; read once. */
static int complete_image(struct deploy *d, const struct build_node *n, json_t **list,
                          struct sw_err *err)
{
    json_t *each;
    size_t i;

    if (*list == NULL && cli_get(d->cli, "/images/json?all=1&manifests=1", list, err) < 0)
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

static void fill_built(struct deploy *d)
{
    const json_t *image;
    const char *tag;

    json_object_foreach(d->built, tag, image)
    {
        const struct build_node *n = build_graph_find(d->graph, tag);

        if (n->image != NULL)
            json_object_set(d->built, tag, n->image);
    }
}

int stack_keep_images(struct deploy *d, struct sw_err *err)
{
    if (build_reuse(d, d->graph, err) < 0)
        return err->code;
    fill_built(d);
    return 0;
}

bool stack_must_build(const struct deploy *d, const json_t *build)
{
    return build_graph_find(d->graph, js_str(build, "image"))->image == NULL;
}

int stack_build(struct deploy *d, struct sw_err *err)
{
    struct build_graph *g = d->graph;
    json_auto_t *list = NULL;

    if (g == NULL)
        return 0;
    if (build_reuse(d, g, err) < 0)
        return err->code;
    for (const struct build_node *n = g->v; n < g->v + g->n; n++) {
        SW_CLEANUP(sw_free_ptr) char *tags = strv_join(&n->tags, ", ");

        printf(n->image != NULL ? "Keeping image %s: its inputs have not changed\n"
                                : "Building image %s\n",
               tags);
    }
    fflush(stdout);
    if (build_graph_run(d, g, err) < 0)
        return err->code;
    for (const struct build_node *n = g->v; n < g->v + g->n; n++) {
        if (js_get(n->image, "Digest") == NULL && complete_image(d, n, &list, err) < 0)
            return err->code;
    }
    fill_built(d);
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

/* @built: of d->built. @old: the stored specification, or NULL. */
static void pin_built(json_t *spec, const json_t *old, const char *tagged, const json_t *built)
{
    SW_CLEANUP(sw_free_ptr) char *deployed = imageref_undigested(js_str(old, IMAGE));
    SW_CLEANUP(sw_free_ptr) char *pinned = NULL;

    if (json_is_null(built)) {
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
static void pin_resolved(struct deploy *d, json_t *spec, const char *image)
{
    json_t *answer = json_object_get(d->resolved, image);
    SW_CLEANUP(sw_free_ptr) char *auth = NULL;

    if (answer == NULL || d->as_docker) { /* Docker's client warns for each service */
        answer = json_object();
        json_object_set_new(d->resolved, image, answer);
        js_set_str(answer, IMAGE, image);
        if (args_bool(d->args, "with-registry-auth"))
            auth = service_auth(answer);
        if (!service_resolve_image(d->cli, answer, auth))
            service_warn_unresolved(image);
    }
    copy_image(spec, answer, true);
}

static const char *image_in_file(const json_t *spec)
{
    return cmd_label(spec, IMAGE_LABEL);
}

/* "service update --image" leaves the label as it is. */
static bool still_has_image(const json_t *old, const char *image)
{
    SW_CLEANUP(sw_free_ptr) char *stored = imageref_undigested(js_str(old, IMAGE));
    SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(stored);

    return js_is(old, IMAGE, image) || (tagged != NULL && strcmp(tagged, image) == 0);
}

/* The record stays with its image, also in a deploy that does not build. @built: of d->built, or NULL. */
static void set_record(const struct deploy *d, json_t *spec, const json_t *old, const json_t *built)
{
    json_t *record = js_get(built, "Record");

    if (!json_is_object(built) && js_is(old, IMAGE, js_str(spec, IMAGE)))
        record = json_object_get(js_get(old, "Labels"), SW_LABEL_BUILD);
    if (record != NULL && d->uses_leader)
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

enum pin { PIN_BUILT, PIN_DEPLOYED, PIN_RESOLVED, PIN_NONE };

/* @image: of wanted_image(). */
static enum pin choose_pin(const struct deploy *d, const json_t *spec, const char *image)
{
    const json_t *old = stack_stored_spec(d, spec);
    const char *how =
        args_set(d->args, "resolve-image") ? args_str(d->args, "resolve-image") : "always";

    if (strcmp(how, "changed") == 0 &&
        js_array_has(js_get(d->wanted, "always_pulled"), js_str(spec, "Name")))
        how = "always";
    if (json_object_get(d->built, image) != NULL)
        return PIN_BUILT;
    if (old != NULL && strcmp(image_in_file(old), image_in_file(spec)) == 0 &&
        strcmp(how, "always") != 0 && (!d->as_project || still_has_image(old, image)))
        return PIN_DEPLOYED; /* or tasks would restart */
    return strcmp(how, "never") != 0 ? PIN_RESOLVED : PIN_NONE;
}

void stack_pin_image(struct deploy *d, json_t *spec)
{
    SW_CLEANUP(sw_free_ptr) char *image = wanted_image(spec);
    const json_t *old = stack_stored_spec(d, spec);
    const json_t *built = json_object_get(d->built, image);

    switch (choose_pin(d, spec, image)) {
    case PIN_BUILT:
        pin_built(spec, old, image, built);
        break;
    case PIN_DEPLOYED:
        copy_image(spec, old, d->as_project);
        break;
    case PIN_RESOLVED:
        pin_resolved(d, spec, image);
        break;
    case PIN_NONE:
        js_set_str(spec, IMAGE, image);
        break;
    }
    set_record(d, spec, old, built);
}

void stack_prefetch_images(struct deploy *d, bool of_new_services)
{
    json_auto_t *seen = json_copy(d->resolved);
    const json_t *spec;
    size_t i;

    json_array_foreach(js_get(d->wanted, "services"), i, spec)
    {
        SW_CLEANUP(sw_free_ptr) char *image = imageref_tagged(image_in_file(spec));

        if (image == NULL || (stack_stored_spec(d, spec) == NULL) != of_new_services ||
            json_object_get(seen, image) != NULL || choose_pin(d, spec, image) != PIN_RESOLVED)
            continue;
        json_object_set_new(seen, image, json_true());
        service_prefetch_image(d->client, image, args_bool(d->args, "with-registry-auth"));
    }
}
