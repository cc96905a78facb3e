/* SPDX-License-Identifier: Apache-2.0
 * values.c - refuse a deploy in which a variable or a secret would lose its value. */
#include "cli/deploy/read/values.h"

#include <string.h>

#include "cli/deploy/check/check.h"

static constexpr size_t LINES_MAX = 100;
static constexpr size_t NAMES_MAX = 5; /* of one file */

/* Only the leader knows of a content that the stack has not got from a deploy of this release. */
static void add_replaced_secrets(json_t *lost, const json_t *uses,
                                 const struct deploy_preview *preview)
{
    const char *name;
    json_t *use;

    json_object_foreach(js_get(uses, VALUES_SECRETS), name, use)
    {
        if (json_is_string(use) &&
            js_is(preview_object(preview, "secret", name), "Action", "new-content"))
            (void)json_object_set(js_obj(lost, VALUES_SECRETS), name, use);
    }
}

static void describe_file(struct strv *lines, const char *path, const char *place, json_t *names)
{
    struct sw_buf line = SW_BUF_INIT;
    const char *name;
    const json_t *use;
    size_t n = 0;

    sw_buf_printf(&line, "%s: %s is missing or empty, and had", stack_shown_path(place), path);
    json_object_foreach(names, name, use)
    {
        if (n++ < NAMES_MAX)
            sw_buf_printf(&line, "%s %s", n > 1 ? "," : "", name);
    }
    if (n > NAMES_MAX)
        sw_buf_printf(&line, " and %zu more", n - NAMES_MAX);
    strv_take(lines, cli_take(&line));
}

static void describe_names(struct strv *lines, const char *scope, json_t *names)
{
    const char *name;
    const json_t *use;

    json_object_foreach(names, name, use)
    {
        const char *place = stack_shown_path(js_text(use));

        if (strcmp(scope, VALUES_SECRETS) == 0)
            strv_take(lines, cli_printf("%s: secret %s is empty", place, name));
        else if (strcmp(scope, VALUES_VARIABLES) == 0)
            strv_take(lines, cli_printf("%s: %s is unset or empty", place, name));
        else
            strv_take(lines, cli_printf("%s: %s is empty in %s", place, name, scope));
    }
}

void check_values(const struct deploy_plan *p, const struct deploy_preview *preview)
{
    const struct deploy_command *c = p->command;
    const json_t *uses = p->source->uses;
    json_auto_t *lost = values_lost(p->cluster->record, uses);
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *command = nullptr;
    const char *scope;
    json_t *names;

    add_replaced_secrets(lost, uses, preview);
    if (json_object_size(lost) == 0 || args_bool(c->args, "allow-empty"))
        return;
    json_object_foreach(lost, scope, names)
    {
        if (json_is_string(json_object_get(uses, scope)))
            describe_file(&lines, scope, js_text(json_object_get(uses, scope)), names);
        else
            describe_names(&lines, scope, names);
    }
    for (size_t i = 0; i < lines.n && i < LINES_MAX; i++)
        sw_buf_printf(&list, "  %s\n", lines.v[i]);
    if (lines.n > LINES_MAX)
        sw_buf_printf(&list, "  and %zu more\n", lines.n - LINES_MAX);
    command = deploy_command_line(c, "--allow-empty");
    deploy_refuse(c,
                  "stack %s would lose values that an earlier deploy has given it:\n%s"
                  "  To keep them, provide the same variables and files as that deploy.\n"
                  "  To deploy without them: %s",
                  c->stack, sw_buf_str(&list), command);
}
