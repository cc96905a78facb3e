/* SPDX-License-Identifier: Apache-2.0
 * compose_images.c - pull, build and push the images of compose services. */
#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/image/image.h"
#include "cli/render/escape.h"
#include "cli/schema/schema.h"

char *compose_image_name(const struct composing *x, const char *service)
{
    const char *image = js_str(compose_service(x, service), "image");
    SW_CLEANUP(sw_free_ptr) char *own = cli_printf("%s-%s", x->name, service);

    return *image != '\0' ? cli_strdup(image) : text_lower(own);
}

#define IMAGE_ABSENT 1

/* Records the ID of the service's image in @x->images. Return: 0; IMAGE_ABSENT. */
static int look_up(struct composing *x, const char *service, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = compose_image_name(x, service);
    json_auto_t *image = NULL;

    if (cmd_call(x->cli, "GET /images/{}/json", name, NULL, &image, err) < 0)
        return err->code == SW_E_NOT_FOUND ? IMAGE_ABSENT : sw_err_wrap(err, "service %s", service);
    js_put(x->images, service, js_str(image, "Id"));
    return 0;
}

static int pull(struct composing *x, const json_t *service, const char *name, struct sw_err *err)
{
    SW_CLEANUP(imageref_fini) struct imageref ref = { 0 };
    bool quiet = args_bool(x->args, "quiet-pull") || strcmp(compose_progress(x), "quiet") == 0;

    if (!imageref_parse(name, &ref))
        return image_bad_name(name, err);
    if (ref.tag == NULL && ref.digest == NULL)
        ref.tag = cli_strdup("latest");
    compose_report(x, "Image", name, "Pulling");
    if (image_pull(x->cli, &ref, js_str(service, "platform"), stderr, quiet, err) < 0)
        return sw_err_wrap(err, "image %s", name);
    compose_report(x, "Image", name, "Pulled");
    return 0;
}

static const char *policy_of(const struct composing *x, const json_t *service, const char *option)
{
    const char *given = args_str(x->args, option);

    return *given != '\0' && strcmp(given, "policy") != 0 ? given : js_str(service, "pull_policy");
}

/* If a service has both "image" and "build", the image is built only if it cannot be pulled. */
static int ensure_image(struct composing *x, const char *name, struct sw_err *err)
{
    const json_t *service = compose_service(x, name);
    const char *policy = policy_of(x, service, "pull");
    bool builds = js_get(service, "build") != NULL && !args_bool(x->args, "no-build");
    int r = look_up(x, name, err);

    if (r < 0)
        return r;
    if (builds && (args_bool(x->args, "build") || strcmp(policy, "build") == 0))
        return compose_build_one(x, name, err);
    if (r == 0 && !schema_always_pulls(policy))
        return 0;
    if (js_get(service, "image") != NULL && strcmp(policy, "never") != 0) {
        if (pull(x, service, js_str(service, "image"), err) == 0)
            return 0;
        if (!builds)
            return err->code;
    }
    return builds && r == IMAGE_ABSENT ? compose_build_one(x, name, err) : 0;
}

/* Pulls the images that the service mounts, by the service's own policy. */
static int ensure_mounted_images(struct composing *x, const json_t *service, struct sw_err *err)
{
    const char *policy = policy_of(x, service, "pull");
    const json_t *mount;
    size_t i;

    json_array_foreach(js_get(service, "volumes"), i, mount)
    {
        const char *name = js_str(mount, "source");
        SW_CLEANUP(sw_buf_fini) struct sw_buf raw = SW_BUF_INIT;
        int r;

        if (!js_is(mount, "type", "image") || strcmp(policy, "never") == 0)
            continue;
        r = inspect_path(x->cli, "/images/{}/json", name, &raw, err);
        if (r == SW_E_NOT_FOUND || (r == 0 && schema_always_pulls(policy)))
            r = pull(x, service, name, err);
        if (r < 0)
            return r;
    }
    return 0;
}

int compose_ensure_images(struct composing *x, struct sw_err *err)
{
    for (int built = 1; built >= 0; built--) { /* build first: other services may use the result */
        for (size_t i = 0; i < x->chosen.n; i++) {
            if ((js_get(compose_service(x, x->chosen.v[i]), "build") != NULL) == built &&
                ensure_image(x, x->chosen.v[i], err) < 0)
                return err->code;
        }
    }
    for (size_t i = 0; i < x->chosen.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = compose_image_name(x, x->chosen.v[i]);
        int r = look_up(x, x->chosen.v[i], err);

        if (r != 0)
            return r < 0 ? r
                         : sw_err_set(err, SW_E_NOT_FOUND, "service %s: No such image: %s",
                                      x->chosen.v[i], name);
        if (ensure_mounted_images(x, compose_service(x, x->chosen.v[i]), err) < 0)
            return err->code;
    }
    return 0;
}

int compose_pull(struct composing *x, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv tried = { 0 };
    int status = 0;

    for (size_t i = 0; i < x->chosen.n; i++) {
        const json_t *service = compose_service(x, x->chosen.v[i]);
        const char *image = js_str(service, "image");
        const char *policy = policy_of(x, service, "policy");
        bool builds = js_get(service, "build") != NULL;

        if (*image == '\0' || strv_has(&tried, image) || strcmp(policy, "never") == 0 ||
            strcmp(policy, "build") == 0 || (builds && args_bool(x->args, "ignore-buildable")))
            continue;
        if (*policy != '\0' && strcmp(policy, "always") != 0 &&
            look_up(x, x->chosen.v[i], err) == 0)
            continue;
        strv_add(&tried, image);
        if (pull(x, service, image, err) == 0)
            continue;
        escape_printf(stderr, "%s%s\n", err->msg, builds ? " (it can be built)" : "");
        if (!builds && !args_bool(x->args, "ignore-pull-failures"))
            status = 1;
    }
    return status;
}

int compose_push(struct composing *x, struct sw_err *err)
{
    for (size_t i = 0; i < x->chosen.n; i++) {
        const json_t *service = compose_service(x, x->chosen.v[i]);
        json_auto_t *names = json_pack("[s]", js_str(service, "image"));

        if (js_get(service, "build") == NULL || js_get(service, "image") == NULL)
            continue;
        json_array_extend(names, js_get(service, "build.tags"));
        for (size_t k = 0; k < json_array_size(names); k++) {
            const char *name = js_text(json_array_get(names, k));

            if (image_push(x->cli, name, stderr, strcmp(compose_progress(x), "quiet") == 0, err) ==
                0)
                compose_report(x, "Image", name, "Pushed");
            else if (args_bool(x->args, "ignore-push-failures"))
                cli_report(x->cli, err);
            else
                return err->code;
        }
    }
    return 0;
}

int compose_build(struct composing *x, struct sw_err *err)
{
    for (size_t i = 0; i < x->chosen.n; i++) {
        if (js_get(compose_service(x, x->chosen.v[i]), "build") != NULL &&
            compose_build_one(x, x->chosen.v[i], err) < 0)
            return err->code;
    }
    return args_bool(x->args, "push") ? compose_push(x, err) : 0;
}
