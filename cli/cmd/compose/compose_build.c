/* SPDX-License-Identifier: Apache-2.0
 * compose_build.c - convert a service's "build" section into a "build" command line and run it. */
#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/builder/build.h"
#include "cli/cmd/compose/compose.h"
#include "common/base/macro.h"

static const char *const option_of_key[][2] = {
    { "platform", "platform" },
    { "build.additional_contexts", "build-context" },
    { "build.args", "build-arg" },
    { "build.cache_from", "cache-from" },
    { "build.extra_hosts", "add-host" },
    { "build.labels", "label" },
    { "build.network", "network" },
    { "build.no_cache", "no-cache" },
    { "build.no_cache_filter", "no-cache-filter" },
    { "build.provenance", "provenance" },
    { "build.pull", "pull" },
    { "build.sbom", "sbom" },
    { "build.shm_size", "shm-size" },
    { "build.ssh", "ssh" },
    { "build.tags", "tag" },
    { "build.target", "target" },
};

void compose_append_option(struct strv *words, const char *option, json_t *value)
{
    const char *key;
    json_t *each;
    size_t i;

    if (json_is_true(value))
        strv_take(words, cli_printf("--%s", option));
    if (json_is_string(value))
        strv_take(words, cli_printf("--%s=%s", option, js_text(value)));
    json_array_foreach(value, i, each)
    {
        compose_append_option(words, option, each);
    }
    json_object_foreach(value, key, each)
    {
        strv_take(words, cli_printf("--%s=%s%s%s", option, key, json_is_null(each) ? "" : "=",
                                    js_text(each)));
    }
}

static int add_secret(struct composing *x, const json_t *use, struct strv *words,
                      struct sw_err *err)
{
    const char *key = js_str(use, "source");
    const json_t *secret = project_get(x->model, "secrets", key);
    const char *id = js_get(use, "target") != NULL ? js_str(use, "target") : key;
    const char *variable = js_str(secret, "environment");
    const char *value = "";

    if (js_get(secret, "file") != NULL) {
        strv_take(words, cli_printf("--secret=id=%s,\"src=%s\"", id, js_str(secret, "file")));
        return 0;
    }
    if (compose_content(x, "secrets", key, &value, err) < 0)
        return err->code;
    if (setenv(variable, value, 0) < 0) /* the value may come from ".env" */
        return sw_err_set(err, SW_E_INVALID,
                          "secret %s: a build secret needs \"file\" or \"environment\"", key);
    strv_take(words, cli_printf("--secret=id=%s,env=%s", id, variable));
    return 0;
}

/* Appends the user's options after those from the file, so that they take precedence. --pull is
 * passed on only if it is the boolean of "compose build"; that of "up" is a pull policy. */
static void add_given(struct composing *x, struct strv *words)
{
    static const struct option passed[] = {
        { .name = "build-arg" }, { .name = "memory" }, { .name = "no-cache" },
        { .name = "ssh" },       OPTION_END,
    };
    const char *progress = args_bool(x->args, "quiet-build") ? "quiet" : compose_progress(x);

    args_pass_on(x->args, passed, words);
    if (strcmp(args_str(x->args, "pull"), "true") == 0)
        strv_add(words, "--pull");
    if (*progress != '\0')
        strv_take(words, cli_printf("--progress=%s", progress));
}

static void append_ulimits(struct strv *words, json_t *ulimits)
{
    const char *name;
    json_t *limit;

    json_object_foreach(ulimits, name, limit)
    {
        const bool is_single = json_is_integer(limit);

        strv_take(words, cli_printf("--ulimit=%s=%lld:%lld", name,
                                    json_integer_value(is_single ? limit : js_get(limit, "soft")),
                                    json_integer_value(is_single ? limit : js_get(limit, "hard"))));
    }
}

void compose_build_options(const json_t *service, const char *name, struct strv *words)
{
    const char *context = js_str(service, "build.context");
    const char *file = js_str(service, "build.dockerfile");
    SW_CLEANUP(sw_free_ptr)
    char *path = text_is_remote(context) ? cli_strdup(file) : normalize_path(file, context);

    if (js_len(service, "build.platforms") == 1)
        compose_append_option(words, "platform", js_get(service, "build.platforms"));
    else if (js_len(service, "build.platforms") > 1)
        fprintf(stderr,
                "WARNING: service %s: build.platforms: only this node's platform is built\n", name);
    if (js_len(service, "build.cache_to") > 0)
        fprintf(stderr, "WARNING: service %s: build.cache_to is not supported and is ignored\n",
                name);
    for (size_t i = 0; i < SW_ARRAY_LEN(option_of_key); i++)
        compose_append_option(words, option_of_key[i][1], js_get(service, option_of_key[i][0]));
    append_ulimits(words, js_get(service, "build.ulimits"));
    if (*file != '\0')
        strv_take(words, cli_printf("--file=%s", path));
}

static int make_build_args(struct composing *x, const char *name, struct strv *words,
                           struct sw_err *err)
{
    const json_t *service = compose_service(x, name);
    const json_t *use;
    size_t i;

    compose_build_options(service, name, words);
    json_array_foreach(js_get(service, "build.secrets"), i, use)
    {
        if (add_secret(x, use, words, err) < 0)
            return err->code;
    }
    strv_take(words, cli_printf("--label=" COMPOSE_LABEL "project=%s", x->name));
    strv_take(words, cli_printf("--label=" COMPOSE_LABEL "service=%s", name));
    add_given(x, words);
    strv_add(words, js_str(service, "build.context"));
    return 0;
}

int compose_build_one(struct composing *x, const char *service, struct sw_err *err)
{
    const char *text =
        json_string_value(js_get(compose_service(x, service), "build.dockerfile_inline"));
    SW_CLEANUP(sw_free_ptr) char *image = compose_image_name(x, service);
    SW_CLEANUP(args_fini) struct args args = { 0 };
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    compose_report(x, "Image", image, "Building");
    strv_take(&words, cli_printf("--tag=%s", image));
    if (make_build_args(x, service, &words, err) < 0 ||
        args_parse(&args, build_options, options_count(build_options), words.v, words.n, true,
                   err) < 0 ||
        build_session(x->cli, &args, text, err) < 0)
        return sw_err_wrap(err, "service %s", service);
    compose_report(x, "Image", image, "Built");
    return 0;
}
