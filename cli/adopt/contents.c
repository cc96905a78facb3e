/* SPDX-License-Identifier: Apache-2.0
 * contents.c - adopt configs and secrets.
 *
 * The API returns the data of a config but never that of a secret. For a secret, the plan prints a
 * command with which the user can copy it. */
#include <string.h>

#include "cli/adopt/item.h"

static int list(struct adopt *a, const struct kind *kind, struct sw_err *err)
{
    json_auto_t *all = NULL;
    json_t *o;
    size_t i;

    if (a->there.services != NULL && side_get(&a->there, "/*s", kind->name, &all, err) < 0)
        return err->code;
    json_array_foreach(all, i, o)
    {
        (void)item_add(a, kind, js_str(o, "Spec.Name"), o, js_get(o, "Spec.Labels"));
    }
    return 0;
}

static int list_configs(struct adopt *a, struct sw_err *err)
{
    return list(a, &kind_config, err);
}

static int list_secrets(struct adopt *a, struct sw_err *err)
{
    return list(a, &kind_secret, err);
}

static int examine(struct adopt *a, struct item *it, struct sw_err *err)
{
    json_auto_t *here = NULL;

    if (adopt_needs_swarm(a, err) < 0 ||
        side_get(&a->here, it->kind == &kind_secret ? "/secrets/*" : "/configs/*", it->name, &here,
                 err) < 0)
        return err->code;
    if (strcmp(js_str(here, "Spec.Name"), it->name) == 0)
        it->step = STEP_NONE;
    return 0;
}

static int make_config(struct adopt *a, struct item *it, struct sw_err *err)
{
    return side_post(&a->here, "/configs/create", NULL, js_get(it->object, "Spec"), err);
}

/* Appends a space and @word, quoted for a shell if necessary. @word: owned. */
static void put_shell_arg(struct sw_buf *line, char *word)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-./=";
    const char *quote = word[strspn(word, plain)] != '\0' ? "'" : "";

    sw_buf_printf(line, " %s", quote);
    for (const char *c = word; *c != '\0'; c++) {
        if (*c == '\'')
            sw_buf_puts(line, "'\\'");
        sw_buf_putc(line, *c);
    }
    sw_buf_puts(line, quote);
    sw_free(word);
}

/* Appends a "docker exec ... cat FILE |" that reads the secret from a running task. Returns false
 * if no task on this machine has the secret. */
static bool put_read_command(const struct adopt *a, const char *secret, struct sw_buf *line)
{
    const json_t *c;
    size_t i;

    json_array_foreach(a->there.containers, i, c)
    {
        const json_t *service = translate_find(a->there.services, "Spec.Name",
                                               translate_label(js_get(c, "Labels"), LABEL_SERVICE));
        const char *file = js_str(
            translate_find(js_get(service, "Spec." CONTAINER "Secrets"), "SecretName", secret),
            "File.Name");

        if (!listed_is_running(c) || file[0] == '\0')
            continue;
        sw_buf_printf(line, " docker exec -u 0 %.12s cat", js_str(c, "Id"));
        put_shell_arg(line, cli_printf("%s%s", file[0] == '/' ? "" : "/run/secrets/", file));
        sw_buf_puts(line, " |");
        return true;
    }
    return false;
}

static int examine_secret(struct adopt *a, struct item *it, struct sw_err *err)
{
    struct sw_buf line = SW_BUF_INIT;
    bool is_template = js_get(it->object, "Spec.Templating") != NULL;
    const char *key;
    json_t *value;
    bool piped;
    int r = examine(a, it, err);

    if (r < 0 || it->step == STEP_NONE)
        return r;
    sw_buf_puts(&line, "create it manually, then run 'swarm adopt' again:\n   ");
    piped = !is_template && put_read_command(a, it->name, &line);
    sw_buf_printf(&line, " swarm secret create%s", is_template ? " --template-driver golang" : "");
    json_object_foreach(js_get(it->object, "Spec.Labels"), key, value)
    {
        put_shell_arg(&line, cli_printf("--label=%s=%s", key,
                                        json_is_string(value) ? json_string_value(value) : ""));
    }
    put_shell_arg(&line, cli_strdup(it->name));
    sw_buf_puts(&line, piped ? " -" : " FILE");
    item_note(a, it, cli_take(&line));
    return sw_err_set(err, SW_E_FORBIDDEN, "Docker's API does not return the data of secrets");
}

const struct kind kind_config = { "config", list_configs, examine, make_config, NULL };
const struct kind kind_secret = { "secret", list_secrets, examine_secret, NULL, NULL };
