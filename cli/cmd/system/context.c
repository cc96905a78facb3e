/* SPDX-License-Identifier: Apache-2.0
 * context.c - context bundles, and "context ls", "inspect", "show", "use" and "rm". */
#include "cli/cmd/system/context.h"

#include <stdio.h>
#include <string.h>

#include "cli/client/config.h"
#include "cli/client/context.h"
#include "cli/cmd/common.h"
#include "cli/cmd/endpoint.h"
#include "cli/cmd/natural.h"
#include "cli/render/gojson.h"
#include "common/base/array.h"
#include "common/base/macro.h"

#define DEFAULT_TEXT "Current DOCKER_HOST based configuration"

/* ---- bundles --------------------------------------------------------------------------------- */

int context_meta(const struct cli *cli, const char *name, json_t **out, struct sw_err *err)
{
    struct cli d = { 0 };

    if (strcmp(name, CONTEXT_DEFAULT) != 0)
        return context_load(name, out, err);
    endpoint_default(&d, cli->global);
    *out = json_pack("{s:s,s:{},s:{s:{s:s,s:b}}}", "Name", name, "Metadata", "Endpoints", "docker",
                     "Host", d.host, "SkipTLSVerify", d.tls.on && !d.tls.verify);
    endpoint_fini(&d);
    return 0;
}

void bundle_add(struct bundle *b, const char *endpoint, const char *name, struct sw_buf *content)
{
    sw_array_grow(b->files, b->n, 1);
    b->files[b->n++] = (struct bundle_file){ cli_strdup(endpoint), cli_strdup(name), *content };
    sw_buf_init(content);
}

void bundle_fini(struct bundle *b)
{
    json_decref(b->meta);
    for (size_t i = 0; i < b->n; i++) {
        sw_free(b->files[i].endpoint);
        sw_free(b->files[i].name);
        sw_buf_fini(&b->files[i].content);
    }
    sw_free(b->files);
    *b = (struct bundle){ 0 };
}

static int add_file(struct bundle *b, const char *endpoint, const char *name, const char *path,
                    struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf content = SW_BUF_INIT;

    if (cmd_read(path, 1u << 20, &content, err) < 0)
        return err->code;
    bundle_add(b, endpoint, name, &content);
    return 0;
}

static int load_default(const struct cli *cli, struct bundle *out, struct sw_err *err)
{
    struct cli d = { 0 };
    int r = 0;

    endpoint_default(&d, cli->global);
    js_set_str(out->meta, "Metadata.Description", DEFAULT_TEXT);
    const struct {
        const char *name, *path;
    } files[] = { { "ca.pem", d.tls.ca }, { "cert.pem", d.tls.cert }, { "key.pem", d.tls.key } };

    for (size_t i = 0; i < SW_ARRAY_LEN(files) && r == 0; i++)
        if (files[i].path != NULL)
            r = add_file(out, "docker", files[i].name, files[i].path, err);
    endpoint_fini(&d);
    return r;
}

int bundle_load(const struct cli *cli, const char *name, struct bundle *out, struct sw_err *err)
{
    json_auto_t *all = NULL;
    const char *endpoint;
    const json_t *file;
    json_t *files;
    size_t i;

    if (context_meta(cli, name, &out->meta, err) < 0)
        return err->code;
    if (strcmp(name, CONTEXT_DEFAULT) == 0)
        return load_default(cli, out, err);
    all = context_tls_list(name);
    json_object_foreach(all, endpoint, files)
    {
        json_array_foreach(files, i, file)
        {
            SW_CLEANUP(sw_free_ptr)
            char *path = context_tls_path(name, endpoint, json_string_value(file));

            if (add_file(out, endpoint, json_string_value(file), path, err) < 0)
                return err->code;
        }
    }
    return 0;
}

int bundle_save(const struct bundle *b, const char *name, struct sw_err *err)
{
    js_set_str(b->meta, "Name", name);
    if (context_save(b->meta, err) < 0 || context_tls_remove(name, NULL, err) < 0)
        return err->code;
    for (size_t i = 0; i < b->n; i++)
        if (context_tls_write(name, b->files[i].endpoint, b->files[i].name, &b->files[i].content,
                              err) < 0)
            return err->code;
    return 0;
}

/* ---- ls -------------------------------------------------------------------------------------- */

static const struct table_column columns[] = {
    { "Current", NULL },
    { "Name", "NAME" },
    { "Description", "DESCRIPTION" },
    { "DockerEndpoint", "DOCKER ENDPOINT" },
    { "Error", "ERROR" },
};
static const struct table context_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Name}}{{if .Current}} *{{end}}\t{{.Description}}\t{{.DockerEndpoint}}\t{{.Error}}",
    "Name",
};

static void add_row(json_t *rows, const json_t *meta, const char *current, const char *description)
{
    json_t *row = json_object();

    js_set_bool(row, "Current", js_is(meta, "Name", current));
    js_set_str(row, "Description", description);
    js_set_str(row, "DockerEndpoint", js_str(meta, "Endpoints.docker.Host"));
    js_set_str(row, "Error", js_str(meta, "Error"));
    js_set_str(row, "Name", js_str(meta, "Name"));
    (void)json_array_append_new(rows, row);
}

static void warn_of_variable(const char *what)
{
    const char *name = endpoint_host_variable();

    if (name != NULL)
        fprintf(stderr,
                "Warning: %s environment variable overrides the active context. To use %s, either "
                "set the "
                "global --context flag, or unset %s environment variable.\n",
                name, what, name);
}

static int run_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *rows = json_array();
    json_auto_t *all = context_all();
    json_auto_t *standard = NULL;
    bool found = strcmp(cli->context, CONTEXT_DEFAULT) == 0;
    const json_t *one;
    size_t i;

    if (context_meta(cli, CONTEXT_DEFAULT, &standard, err) < 0)
        return err->code;
    add_row(rows, standard, cli->context, DEFAULT_TEXT);
    json_array_foreach(all, i, one)
    {
        add_row(rows, one, cli->context, js_str(one, "Metadata.Description"));
        found |= js_is(one, "Name", cli->context);
    }
    if (!found) {
        json_auto_t *lost =
            json_pack("{s:s,s:s}", "Name", cli->context, "Error", cli->endpoint_error.msg);

        add_row(rows, lost, cli->context, "");
    }
    natural_sort(rows, "Name");
    if (cmd_table(&context_table, rows, args, err) < 0)
        return err->code;
    (void)fflush(stdout);
    warn_of_variable("a context");
    return 0;
}

/* ---- inspect, show, use, rm ------------------------------------------------------------------ */

static int get_context(struct cli *cli, const char *name, struct sw_buf *raw, struct sw_err *err)
{
    SW_CLEANUP(bundle_fini) struct bundle b = { 0 };
    SW_CLEANUP(sw_free_ptr) char *meta_dir = context_meta_dir(name);
    SW_CLEANUP(sw_free_ptr) char *tls_dir = context_tls_dir(name);
    bool standard = strcmp(name, CONTEXT_DEFAULT) == 0;
    json_t *files;

    if (bundle_load(cli, name, &b, err) < 0)
        return err->code;
    if (standard)
        js_set(b.meta, "Metadata", json_object());
    files = js_obj(b.meta, "TLSMaterial");
    for (size_t i = 0; i < b.n; i++) {
        json_t *list = json_object_get(files, b.files[i].endpoint);

        if (list == NULL) {
            list = json_array();
            (void)json_object_set_new(files, b.files[i].endpoint, list);
        }
        js_append_str(list, b.files[i].name);
    }
    js_set_str(b.meta, "Storage.MetadataPath", standard ? "<IN MEMORY>" : meta_dir);
    js_set_str(b.meta, "Storage.TLSPath", standard ? "<IN MEMORY>" : tls_dir);
    gojson_compact(raw, b.meta, false);
    return 0;
}

static int run_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv current = { 0 };

    strv_add(&current, cli->context);
    return cmd_inspect_names(cli, args->pos.n > 0 ? &args->pos : &current, args_str(args, "format"),
                             (struct inspection){ .get = get_context }, err);
}

static int run_show(struct cli *cli, const struct args *args, struct sw_err *err)
{
    (void)args;
    (void)err;
    puts(cli->context);
    return 0;
}

static int run_use(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *name = args->pos.v[0];
    bool standard = strcmp(name, CONTEXT_DEFAULT) == 0;
    SW_CLEANUP(sw_free_ptr) char *what = cli_printf("\"%s\"", name);
    json_auto_t *meta = NULL;

    (void)cli;
    if (!standard && (context_check_name(name, err) < 0 || context_load(name, &meta, err) < 0))
        return err->code;
    if (config_set_context(standard ? "" : name, config_has_own_context(), err) < 0)
        return err->code;
    puts(name);
    (void)fflush(stdout);
    fprintf(stderr, "Current context is now \"%s\"\n", name);
    if (config_has_own_context())
        fprintf(stderr, "Docker's client keeps its own context.\n");
    if (!standard)
        warn_of_variable(what);
    return 0;
}

static int remove_one(const struct cli *cli, const char *name, bool force, struct sw_err *err)
{
    json_auto_t *meta = NULL;

    if (strcmp(name, CONTEXT_DEFAULT) == 0)
        return sw_err_set(err, SW_E_INVALID, "context \"default\" cannot be removed");
    if (strcmp(name, cli->context) == 0) {
        if (!force)
            return sw_err_set(err, SW_E_CONFLICT,
                              "context \"%s\" is in use, set -f flag to force remove", name);
        if (config_set_context("", config_has_own_context(), err) < 0)
            return err->code;
    }
    if (!force && context_load(name, &meta, err) == SW_E_NOT_FOUND)
        return sw_err_set(err, SW_E_NOT_FOUND, "context \"%s\" does not exist", name);
    return config_deselect_context(name, err) < 0 ? err->code : context_remove(name, err);
}

static int run_rm(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv failures = { 0 };

    for (size_t i = 0; i < args->pos.n; i++) {
        if (remove_one(cli, args->pos.v[i], args_bool(args, "force"), err) < 0)
            strv_add(&failures, err->msg);
        else
            puts(args->pos.v[i]);
    }
    (void)fflush(stdout);
    for (size_t i = 0; i < failures.n; i++)
        fprintf(stderr, "%s\n", failures.v[i]);
    return failures.n > 0;
}

static const struct option ls_options[] = {
    OPTION_FORMAT,
    OPTION_BOOL("quiet", 'q', "Only show context names"),
    OPTION_END,
};
static const struct option rm_options[] = {
    OPTION_BOOL("force", 'f', "Force the removal of a context in use"),
    OPTION_END,
};

#define ENDPOINT_HELP(verb)                                                                        \
    "Docker endpoint config:\n\n"                                                                  \
    "NAME                DESCRIPTION\n"                                                            \
    "from                Copy named context's Docker endpoint configuration\n"                     \
    "host                Docker endpoint on which to connect\n"                                    \
    "ca                  Trust certs signed only by this CA\n"                                     \
    "cert                Path to TLS certificate file\n"                                           \
    "key                 Path to TLS key file\n"                                                   \
    "skip-tls-verify     Skip TLS certificate validation\n\n"                                      \
    "Example:\n\n"                                                                                 \
    "$ docker context " verb " my-context --description \"some description\" --docker "            \
    "\"host=tcp://myserver:2376,ca=~/ca-file,cert=~/cert-file,key=~/key-file\""

const struct command cmd_context[] = {
    { .name = "create",
      .usage = "[OPTIONS] CONTEXT",
      .summary = "Create a context",
      .more = ENDPOINT_HELP("create"),
      .options = context_create_options,
      .run = context_run_create },
    { .name = "export",
      .usage = "[OPTIONS] CONTEXT [FILE|-]",
      .summary = "Export a context to a tar archive FILE or a tar stream on STDOUT.",
      .run = context_run_export },
    { .name = "import",
      .usage = "CONTEXT FILE|-",
      .summary = "Import a context from a tar file",
      .run = context_run_import },
    { .name = "inspect",
      .usage = "[OPTIONS] [CONTEXT] [CONTEXT...]",
      .summary = "Display detailed information on one or more contexts",
      .options = cmd_inspect_options,
      .run = run_inspect },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List contexts",
      .options = ls_options,
      .run = run_ls },
    { .name = "rm",
      .aliases = "remove",
      .usage = "CONTEXT [CONTEXT...]",
      .summary = "Remove one or more contexts",
      .options = rm_options,
      .run = run_rm },
    { .name = "show",
      .usage = "",
      .summary = "Print the name of the current context",
      .run = run_show },
    { .name = "update",
      .usage = "[OPTIONS] CONTEXT",
      .summary = "Update a context",
      .more = ENDPOINT_HELP("update"),
      .options = context_update_options,
      .run = context_run_update },
    { .name = "use",
      .usage = "CONTEXT",
      .summary = "Set the current docker context",
      .run = run_use },
    { .name = NULL },
};
