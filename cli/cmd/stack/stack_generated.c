/* SPDX-License-Identifier: Apache-2.0
 * stack_generated.c - secrets with the driver "generate" in "stack deploy", "diff" and "config". The
 * leader makes their content, and refuses to replace it. */
#include <string.h>

#include "cli/cmd/resource/file_update.h"
#include "cli/cmd/stack/stack_deploy.h"
#include "cli/render/escape.h"
#include "cli/stackfile/convert.h"

bool stack_is_generated(const json_t *spec)
{
    return strcmp(js_str(spec, "Driver.Name"), SW_GENERATE_DRIVER) == 0;
}

char *stack_describe_generated(const json_t *spec)
{
    return cli_printf("%s %s characters", js_str(spec, "Driver.Options.length"),
                      js_str(spec, "Driver.Options.charset"));
}

char *stack_generated_difference(const json_t *spec, const json_t *stored)
{
    const json_t *options = js_get(stored, "Spec.Driver.Options");
    SW_CLEANUP(sw_free_ptr) char *asked = stack_describe_generated(spec);
    SW_CLEANUP(sw_free_ptr) char *made = stack_describe_generated(js_get(stored, "Spec"));

    if (options == NULL || strcmp(asked, made) == 0)
        return NULL;
    return cli_printf("it was generated with %s and is not replaced, although the file asks for %s",
                      made, asked);
}

static int create(struct deploy *d, const json_t *spec, struct sw_err *err)
{
    const char *name = js_str(spec, "Name");
    int r;

    printf("Generating secret %s\n", name);
    (void)fflush(stdout);
    r = client_call(d->client, "POST", "/secrets/create", spec, NULL, err);
    if (r == 0 || r == SW_E_CONFLICT) /* another deploy was faster */
        return 0;
    return stack_fail(d, "secret", name, "generate", err);
}

/* The secret is not recorded in d->made: another deploy may already have given it to a database. */
int stack_put_generated(struct deploy *d, json_t *spec, struct sw_err *err)
{
    const char *name = js_str(spec, "Name");
    SW_CLEANUP(sw_free_ptr) char *difference = NULL;
    json_auto_t *old = NULL;
    int r = cmd_get(d->cli, "/secrets/", name, &old, err);

    if (r < 0)
        return r == SW_E_NOT_FOUND ? create(d, spec, err) : r;
    stack_note_revision(d, "secrets", old, false);
    difference = stack_generated_difference(spec, old);
    if (difference != NULL)
        compose_warn(&stack_world, "secret %s: %s", name, difference);
    if (js_len(spec, "Labels") + js_len(old, "Spec.Labels") == 0 ||
        json_equal(js_get(spec, "Labels"), js_get(old, "Spec.Labels")))
        return 0;
    if (file_post(d->cli, &(struct file_post){ .kind = "secret", .old = old, .spec = spec }, err) <
        0)
        return stack_fail(d, "secret", name, "update", err);
    return 0;
}

int stack_check_generated(struct deploy *d, struct sw_err *err)
{
    json_auto_t *all = NULL;
    const json_t *spec, *old;
    size_t i, k;

    if (js_len(d->wanted, "secrets") == 0)
        return 0;
    if (cli_get(d->cli, "/secrets", &all, err) < 0)
        return err->code;
    json_array_foreach(all, i, old)
    {
        const char *name = js_str(old, "Spec.Name");

        json_array_foreach(js_get(d->wanted, "secrets"), k, spec)
        {
            enum stack_content content;
            json_auto_t *stored = NULL;

            if (!stack_is_generated(js_get(old, "Spec")) || js_get(spec, "Data") == NULL ||
                strcmp(js_str(spec, "Name"), name) != 0)
                continue;
            if (stack_compare_file(d, "secrets", spec, &stored, &content, err) < 0)
                return stack_fail(d, "secret", name, "compare", err);
            if (content == STACK_CONTENT_CHANGED)
                stack_refuse_at(d, "secret", name, SW_GENERATE_NOT_REPLACED, name);
        }
    }
    return 0;
}

int stack_explain_generated(const struct compose *c, struct sw_err *err)
{
    const struct yn *secrets = yn_get(c->root, "secrets");

    for (size_t i = 0; secrets != NULL && i < secrets->n; i++) {
        const struct yn *secret = secrets->items[i].value;
        struct sw_generate g;

        if (!convert_is_generated(secret))
            continue;
        if (convert_generated(secret, &g, err) < 0)
            return err->code;
        escape_printf(
            stderr,
            "secret %s: generated with %u %s characters unless it exists, and kept by later "
            "deploys and by stack rm\n",
            secrets->items[i].key, g.length, g.charset);
    }
    return 0;
}
