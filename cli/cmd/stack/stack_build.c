/* SPDX-License-Identifier: Apache-2.0
 * stack_build.c - "stack deploy --build".
 *
 * The images are built on the manager, which puts their tags into the cluster's table. Each service is
 * pinned to the digest of its image, and the nodes fetch that from each other. */
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/builder/build.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/spec/imageref.h"
#include "cli/spec/platform.h"

#define IMAGE "TaskTemplate.ContainerSpec.Image"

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

        if (yn_get(services->items[i].value, "build") == NULL)
            continue;
        json_object_set_new(d->builds, name, json_object());
        if (read_build(c, files, services->items[i].value, json_object_get(d->builds, name), err) <
            0)
            return err->code;
    }
    return 0;
}

static int build_image(struct deploy *d, const char *name, json_t *service, struct sw_err *err)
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
                         json_string_value(js_get(service, "build.dockerfile_inline")), err);
}

/* The tag is not resolved as usual, because a registry may have an older image under it. */
static int record_image(struct deploy *d, const char *image, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(image);
    json_auto_t *filters = json_object();
    json_auto_t *list = NULL;
    json_t *manifest;

    filters_set(filters, "reference", tagged);
    if (cmd_list(d->cli, "/images/json?manifests=1", filters, &list, err) < 0)
        return err->code;
    manifest = json_array_get(js_get(json_array_get(list, 0), "Manifests"), 0);
    if (*js_str(manifest, "Descriptor.digest") == '\0')
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "the manager does not report the digest of %s: --build needs API 1.47",
                          tagged);
    json_object_set(d->built, tagged, manifest);
    return 0;
}

int stack_build(struct deploy *d, struct sw_err *err)
{
    json_auto_t *ordered = json_object();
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
        printf("Building image %s\n", js_str(service, "image"));
        fflush(stdout);
        if (build_image(d, name, service, err) < 0 ||
            record_image(d, js_str(service, "image"), err) < 0)
            return stack_place(d, "service", name, err);
    }
    return 0;
}

/* Whether the service's image is the result of a build, its own or that of another service. */
static bool is_built(const struct deploy *d, const char *tagged)
{
    const char *name;
    json_t *service;

    json_object_foreach(d->builds, name, service)
    {
        SW_CLEANUP(sw_free_ptr) char *other = imageref_tagged(js_str(service, "image"));

        if (other != NULL && strcmp(other, tagged) == 0)
            return true;
    }
    return false;
}

bool stack_pin_built_image(const struct deploy *d, json_t *spec, const json_t *old)
{
    SW_CLEANUP(sw_free_ptr) char *tagged = imageref_tagged(js_str(spec, IMAGE));
    SW_CLEANUP(sw_free_ptr) char *deployed = imageref_undigested(js_str(old, "Spec." IMAGE));
    SW_CLEANUP(sw_free_ptr) char *pinned = NULL;
    const json_t *image, *platforms;

    if (tagged == NULL || !is_built(d, tagged))
        return false;
    image = json_object_get(d->built, tagged);
    if (image == NULL) { /* "stack diff" does not build, and assumes the deployed image */
        platforms = js_get(old, "Spec.TaskTemplate.Placement.Platforms");
        js_set_str(spec, IMAGE,
                   strcmp(deployed, tagged) == 0 ? js_str(old, "Spec." IMAGE) : tagged);
        if (platforms != NULL)
            js_set(spec, "TaskTemplate.Placement.Platforms", json_deep_copy(platforms));
        return true;
    }
    pinned = imageref_pinned(tagged, js_str(image, "Descriptor.digest"));
    js_set_str(spec, IMAGE, pinned != NULL ? pinned : tagged);
    json_array_append_new(js_arr(spec, "TaskTemplate.Placement.Platforms"),
                          platform_of_service(js_str(image, "ImageData.Platform.os"),
                                              js_str(image, "ImageData.Platform.architecture")));
    return true;
}
