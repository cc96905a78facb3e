/* SPDX-License-Identifier: Apache-2.0
 * stack_build.c - build the images of a stack, and pin the image of each service.
 *
 * The images are built on the manager, which puts their tags into the cluster's table. Each service is
 * pinned to the digest of its image, and the nodes fetch that from each other. */
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/builder/build.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/spec/imageref.h"
#include "cli/spec/platform.h"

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
    if (yn_get(service, "platform") != NULL)
        js_set_str(out, "platform", yn_text(yn_get(service, "platform")));
    json_array_foreach(js_get(section, "secrets"), i, use)
    {
        if (add_secret(c, &world, build, use, js_arr(out, "secrets"), err) < 0)
            return err->code;
    }
    return 0;
}

int stack_read_builds(struct deploy *d, const struct compose *c, struct stack_files *files,
                      struct sw_err *err)
{
    const struct yn *services = yn_get(c->root, "services");

    for (size_t i = 0; services != NULL && i < services->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = compose_scope(d->stack, services->items[i].key);
        SW_CLEANUP(sw_free_ptr) char *tagged = NULL;
        json_t *build;

        if (yn_get(services->items[i].value, "build") == NULL)
            continue;
        build = json_object();
        json_object_set_new(d->builds, name, build);
        if (read_build(c, files, services->items[i].value, build, err) < 0)
            return err->code;
        tagged = imageref_tagged(js_str(build, "image"));
        if (tagged != NULL)
            json_object_set_new(d->built, tagged, json_null());
    }
    return 0;
}

static int build_image(struct deploy *d, const char *name, json_t *service, char **id,
                       struct sw_err *err)
{
    SW_CLEANUP(args_fini) struct args args = { 0 };
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    strv_take(&words, cli_printf("--tag=%s", js_str(service, "image")));
    compose_build_options(service, name, &words);
    compose_append_option(&words, "secret", js_get(service, "secrets"));
    if (args_bool(d->args, "pull"))
        strv_add(&words, "--pull");
    if (args_bool(d->args, "quiet"))
        strv_add(&words, "--progress=quiet");
    strv_add(&words, js_str(service, "build.context"));
    if (args_parse(&args, build_options, options_count(build_options), words.v, words.n, true,
                   err) < 0)
        return err->code;
    return build_session(d->cli, &args,
                         json_string_value(js_get(service, "build.dockerfile_inline")), id, err);
}

/* @ids: tag -> the ID that its build has returned. The tag is not looked up, because another deploy may have
 * moved it since. */
static int record_images(struct deploy *d, json_t *ids, struct sw_err *err)
{
    json_auto_t *manifests = json_object();
    json_auto_t *list = NULL;
    const char *tagged;
    json_t *each;
    size_t i;

    if (json_object_size(ids) > 0 &&
        cli_get(d->cli, "/images/json?all=1&manifests=1", &list, err) < 0)
        return err->code;
    json_array_foreach(list, i, each) json_object_set(manifests, js_str(each, "Id"),
                                                      json_array_get(js_get(each, "Manifests"), 0));
    json_object_foreach(ids, tagged, each)
    {
        json_t *manifest = json_object_get(manifests, js_text(each));

        if (*js_str(manifest, "Descriptor.digest") == '\0')
            return sw_err_set(
                err, SW_E_UNSUPPORTED,
                "the manager does not report the digest of %s: the image was removed, "
                "or the API is older than 1.47",
                tagged);
        json_object_set(d->built, tagged, manifest);
    }
    return 0;
}

int stack_build(struct deploy *d, struct sw_err *err)
{
    json_auto_t *ordered = json_object();
    json_auto_t *ids = json_object();
    const char *name;
    json_t *service;

    /* In a project, an image may be based on that of a dependency. */
    for (size_t i = 0; d->as_project && i < js_len(d->wanted, "services"); i++) {
        name = js_str(json_array_get(js_get(d->wanted, "services"), i), "Name");
        if (json_object_get(d->builds, name) != NULL)
            json_object_set(ordered, name, json_object_get(d->builds, name));
    }
    json_object_update_missing(ordered, d->builds);
    json_object_foreach(ordered, name, service)
    {
        SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(js_str(service, "image"));
        SW_CLEANUP(sw_free_ptr) char *id = NULL;

        printf("Building image %s\n", js_str(service, "image"));
        fflush(stdout);
        if (build_image(d, name, service, &id, err) < 0)
            return stack_place(d, "service", name, err);
        js_put(ids, tagged != NULL ? tagged : js_str(service, "image"), id);
    }
    return record_images(d, ids, err);
}

/* ---- pinning --------------------------------------------------------------------------------- */

/* @from: a specification. */
static void copy_image(json_t *spec, const json_t *from, bool with_platforms)
{
    js_set_str(spec, IMAGE, js_str(from, IMAGE));
    if (with_platforms && js_get(from, PLATFORMS) != NULL)
        js_set(spec, PLATFORMS, json_deep_copy(js_get(from, PLATFORMS)));
}

/* @manifest: of d->built. @old: the stored specification, or NULL. */
static void pin_built(json_t *spec, const json_t *old, const char *tagged, const json_t *manifest)
{
    SW_CLEANUP(sw_free_ptr) char *deployed = imageref_undigested(js_str(old, IMAGE));
    SW_CLEANUP(sw_free_ptr) char *pinned = NULL;

    if (json_is_null(manifest)) {
        copy_image(spec, old, true);
        if (strcmp(deployed, tagged) != 0)
            js_set_str(spec, IMAGE, tagged);
        return;
    }
    pinned = imageref_pinned(tagged, js_str(manifest, "Descriptor.digest"));
    js_set_str(spec, IMAGE, pinned != NULL ? pinned : tagged);
    js_set(
        spec, PLATFORMS,
        json_pack("[o]", platform_of_service(js_str(manifest, "ImageData.Platform.os"),
                                             js_str(manifest, "ImageData.Platform.architecture"))));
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
    return js_text(json_object_get(js_get(spec, "Labels"), IMAGE_LABEL));
}

/* "service update --image" leaves the label as it is. */
static bool still_has_image(const json_t *old, const char *image)
{
    SW_CLEANUP(sw_free_ptr) char *stored = imageref_undigested(js_str(old, IMAGE));
    SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(stored);

    return strcmp(js_str(old, IMAGE), image) == 0 || (tagged != NULL && strcmp(tagged, image) == 0);
}

void stack_pin_image(struct deploy *d, json_t *spec)
{
    const char *name = js_str(spec, "Name");
    const json_t *old = js_get(json_object_get(d->services, name), "Spec");
    const char *how =
        args_set(d->args, "resolve-image") ? args_str(d->args, "resolve-image") : "always";
    SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(image_in_file(spec));
    const char *image = tagged != NULL ? tagged : image_in_file(spec);

    if (strcmp(how, "changed") == 0 && js_array_has(js_get(d->wanted, "always_pulled"), name))
        how = "always";
    if (json_object_get(d->built, image) != NULL)
        pin_built(spec, old, image, json_object_get(d->built, image));
    else if (old != NULL && strcmp(image_in_file(old), image_in_file(spec)) == 0 &&
             strcmp(how, "always") != 0 && (!d->as_project || still_has_image(old, image)))
        copy_image(spec, old, d->as_project); /* the pinned one stays, or tasks would restart */
    else if (strcmp(how, "never") != 0)
        pin_resolved(d, spec, image);
    else
        js_set_str(spec, IMAGE, image);
}
