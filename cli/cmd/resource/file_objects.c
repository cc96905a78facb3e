/* SPDX-License-Identifier: Apache-2.0
 *
 * Secrets and configs: the same commands on two kinds of named files. */
#include "cli/cmd/common.h"
#include "cli/cmd/option_map.h"
#include "cli/cmd/pretty.h"
#include "cli/cmd/resource/file_update.h"
#include "cli/spec/parts.h"
#include "common/base/macro.h"

static const struct table_column columns[] = {
    { "ID", "ID" },
    { "Name", "NAME" },
    { "Driver", "DRIVER" },
    { "CreatedAt", "CREATED" },
    { "UpdatedAt", "UPDATED" },
    { "Labels", "LABELS" },
};
static const struct table secret_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.ID}}\t{{.Name}}\t{{.Driver}}\t{{.CreatedAt}}\t{{.UpdatedAt}}",
    "ID",
};
static const struct table config_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.ID}}\t{{.Name}}\t{{.CreatedAt}}\t{{.UpdatedAt}}",
    "ID",
};

static json_t *row_of(const json_t *o, bool secret)
{
    json_t *row = json_object();

    js_set_str(row, "ID", js_str(o, "ID"));
    js_set_str(row, "Name", js_str(o, "Spec.Name"));
    if (secret)
        js_set_str(row, "Driver", js_str(o, "Spec.Driver.Name"));
    row_take(row, "CreatedAt", cmd_ago(cmd_time(o, "CreatedAt")));
    row_take(row, "UpdatedAt", cmd_ago(cmd_time(o, "UpdatedAt")));
    row_take(row, "Labels", cmd_labels(js_get(o, "Spec.Labels")));
    return row;
}

static json_t *secret_row(const json_t *o, bool full)
{
    (void)full;
    return row_of(o, true);
}

static json_t *config_row(const json_t *o, bool full)
{
    (void)full;
    return row_of(o, false);
}

static int create(struct cli *cli, const struct args *args, bool secret, struct sw_err *err)
{
    const char *file = args->pos.n > 1 ? args->pos.v[1] : NULL;
    json_auto_t *b = json_object();
    json_auto_t *answer = NULL;

    if (file == NULL && !args_set(args, "driver"))
        return sw_err_set(err, SW_E_INVALID, "%s file is required", secret ? "secret" : "config");
    js_set_str(b, "Name", args->pos.v[0]);
    option_map_pairs(js_obj(b, "Labels"), args_list(args, "label"));
    if (file != NULL && file_read(secret ? "secret" : "config", file, b, err) < 0)
        return err->code;
    if (args_set(args, "driver"))
        js_set_str(b, "Driver.Name", args_str(args, "driver"));
    if (args_set(args, "template-driver"))
        js_set_str(b, "Templating.Name", args_str(args, "template-driver"));
    if (cli_call(cli, "POST", secret ? "/secrets/create" : "/configs/create", b, &answer, err) < 0)
        return err->code;
    printf("%s\n", js_str(answer, "ID"));
    return 0;
}

static int remove_secret(struct cli *cli, const struct args *args, const char *name,
                         struct sw_err *err)
{
    (void)args;
    return cmd_delete(cli, "/secrets/", name, "", err);
}

static int remove_config(struct cli *cli, const struct args *args, const char *name,
                         struct sw_err *err)
{
    (void)args;
    return cmd_delete(cli, "/configs/", name, "", err);
}

static int secret_create(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return create(cli, args, true, err);
}

static int secret_update(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return file_update(cli, args, "secret", err);
}

static int secret_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return cmd_ls(
        cli, args,
        &(struct cmd_listing){ "/secrets", &secret_table, secret_row, "Name", "secretFormat" },
        err);
}

static int secret_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return cmd_inspect(cli, args, (struct inspection){ "/secrets/{}", NULL, secret_pretty }, err);
}

static int config_create(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return create(cli, args, false, err);
}

static int config_update(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return file_update(cli, args, "config", err);
}

static int config_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return cmd_ls(
        cli, args,
        &(struct cmd_listing){ "/configs", &config_table, config_row, "Name", "configFormat" },
        err);
}

static int config_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return cmd_inspect(cli, args, (struct inspection){ "/configs/{}", NULL, config_pretty }, err);
}

static const struct option secret_create_options[] = {
    OPTION_STRING("driver", 'd', "Secret driver"),
    { "label", 'l', OPT_LIST, NULL, "Secret labels", NULL, label_check, false },
    OPTION_STRING("template-driver", 0, "Template driver"),
    OPTION_END,
};
static const struct option config_create_options[] = {
    { "label", 'l', OPT_LIST, NULL, "Config labels", NULL, label_check, false },
    OPTION_STRING("template-driver", 0, "Template driver"),
    OPTION_END,
};

const struct command cmd_secret[] = {
    { .name = "create",
      .usage = "[OPTIONS] SECRET [file|-]",
      .summary = "Create a secret from a file or STDIN as content",
      .options = secret_create_options,
      .run = secret_create },
    { .name = "inspect",
      .usage = "[OPTIONS] SECRET [SECRET...]",
      .summary = "Display detailed information on one or more secrets",
      .options = cmd_pretty_options,
      .run = secret_inspect },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List secrets",
      .options = cmd_ls_options,
      .run = secret_ls },
    { .name = "rm",
      .aliases = "remove",
      .usage = "SECRET [SECRET...]",
      .summary = "Remove one or more secrets",
      .run_each = remove_secret },
    { .name = "update",
      .usage = "[OPTIONS] SECRET file|-",
      .summary = "Replace the content of a secret and update the services that use it",
      .options = file_update_options,
      .run = secret_update },
    { .name = NULL },
};

const struct command cmd_config[] = {
    { .name = "create",
      .usage = "[OPTIONS] CONFIG file|-",
      .summary = "Create a config from a file or STDIN",
      .options = config_create_options,
      .run = config_create },
    { .name = "inspect",
      .usage = "[OPTIONS] CONFIG [CONFIG...]",
      .summary = "Display detailed information on one or more configs",
      .options = cmd_pretty_options,
      .run = config_inspect },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List configs",
      .options = cmd_ls_options,
      .run = config_ls },
    { .name = "rm",
      .aliases = "remove",
      .usage = "CONFIG [CONFIG...]",
      .summary = "Remove one or more configs",
      .run_each = remove_config },
    { .name = "update",
      .usage = "[OPTIONS] CONFIG file|-",
      .summary = "Replace the content of a config and update the services that use it",
      .options = file_update_options,
      .run = config_update },
    { .name = NULL },
};
