/* SPDX-License-Identifier: Apache-2.0
 * system.c - "version", the top-level "inspect", and the table of "system" commands. */
#include "cli/cmd/system/system.h"

#include <string.h>

#include "cli/cmd/pretty.h"
#include "cli/cmd/system/client_info.h"
#include "cli/cmd/system/prune.h"
#include "cli/render/omitted.h"
#include "cli/render/template.h"
#include "common/base/macro.h"
#include "common/base/version.h"

int system_fill(struct sw_buf *out, const char *format, const json_t *object, field_zero zero,
                struct sw_err *err)
{
    const struct tmpl_options opt = { .json_order = true, .zero = zero };
    SW_CLEANUP(tmpl_free_ptr) struct tmpl *t = NULL;
    SW_CLEANUP(sw_free_ptr)
    char *plain = tmpl_unescape(strcmp(format, "json") == 0 ? "{{json .}}" : format);

    return tmpl_parse(&t, plain, err) < 0 ? err->code : tmpl_exec(t, object, &opt, out, err);
}

int system_format(const char *format, const json_t *object, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    if (system_fill(&out, format, object, omitted_zero, err) < 0)
        return sw_err_wrap(err, "template parsing error");
    printf("%s\n", sw_buf_str(&out));
    return 0;
}

static const char client_template[] =
    "Client:\n Version:           {{.Version}}\n"
    " API version:       {{.ApiVersion}}{{if ne .ApiVersion .DefaultAPIVersion}} (downgraded from "
    "{{.DefaultAPIVersion}}){{end}}\n"
    " OS/Arch:           {{.Os}}/{{.Arch}}\n";
static const char server_template[] =
    "\nServer:{{if .Platform.Name}} {{.Platform.Name}}{{end}}\n"
    "{{- range .Components}}\n {{.Name}}:\n  Version:          {{.Version}}\n"
    "{{- if eq .Name \"Engine\"}}\n  API version:      {{.Details.ApiVersion}} (minimum version "
    "{{.Details.MinAPIVersion}})\n"
    "{{- if .Details.GoVersion}}\n  Go version:       {{.Details.GoVersion}}{{end}}\n"
    "{{- if .Details.GitCommit}}\n  Git commit:       {{.Details.GitCommit}}{{end}}\n"
    "{{- if .Details.BuildTime}}\n  Built:            {{.Details.BuildTime}}{{end}}\n"
    "  OS/Arch:          {{.Details.Os}}/{{.Details.Arch}}\n  Experimental:     "
    "{{.Details.Experimental}}\n"
    "{{- else}}{{range $k, $v := .Details}}\n  {{printf \"%-18s\" (print $k "
    "\":\")}}{{$v}}{{end}}{{end}}{{end}}\n";

/* Servers without components are shown as one engine. */
static void complete(json_t *server)
{
    json_t *engine;

    if (js_len(server, "Components") > 0)
        return;
    engine = json_object();
    js_set_str(engine, "Name", "Engine");
    js_set_str(engine, "Version", js_str(server, "Version"));
    json_object_set_new(engine, "Details", json_deep_copy(server));
    json_array_append_new(js_arr(server, "Components"), engine);
}

int system_run_version(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *format = args_str(args, "format");
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    json_auto_t *both = json_object();
    json_auto_t *server = NULL;
    int r = cli_get(cli, "/version", &server, err);

    json_object_set_new(both, "Client", client_info_version(cli));
    client_info_use_reported_version(cli, server);
    if (r == 0)
        json_object_set(both, "Server", server);
    if (*format != '\0') {
        struct sw_err why;

        if (system_format(format, both, &why) < 0) {
            *err = why;
            return err->code;
        }
        return r;
    }
    pretty_print(&out, client_template, json_incref(js_get(both, "Client")));
    if (r == 0) {
        json_auto_t *view = json_deep_copy(server);

        complete(view);
        pretty_print(&out, server_template, json_incref(view));
    }
    fputs(sw_buf_str(&out), stdout);
    return r;
}

/* Where inspect looks for a name, in docker's order. */
static const struct {
    const char *type, *path;
} kinds[] = {
    { "container", "/containers/{}/json" },
    { "image", "/images/{}/json" },
    { "network", "/networks/{}" },
    { "volume", "/volumes/{}" },
    { "service", "/services/{}?insertDefaults=true" },
    { "task", "/tasks/{}" },
    { "node", "/nodes/{}" },
    { "plugin", "/plugins/{}/json" },
    { "secret", "/secrets/{}" },
    { "config", "/configs/{}" },
};

/* Options of the running "inspect". A process runs only one. */
static const char *wanted_type;
static bool wants_size;

static int get_any(struct cli *cli, const char *name, struct sw_buf *raw, struct sw_err *err)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        const char *path = i == 0 && wants_size ? "/containers/{}/json?size=1" : kinds[i].path;
        int r;

        if (*wanted_type != '\0' && strcmp(wanted_type, kinds[i].type) != 0)
            continue;
        r = inspect_path(cli, path, name, raw, err);
        if (r == 0 || *wanted_type != '\0')
            return r;
        /* Not here, not a manager, not offered, or a name that cannot be one of these. */
        if (r != SW_E_NOT_FOUND && r != SW_E_UNSUPPORTED &&
            !(r == SW_E_UNAVAILABLE && strstr(err->msg, "swarm manager") != NULL) &&
            r != SW_E_INVALID)
            return r;
    }
    return sw_err_set(err, SW_E_NOT_FOUND, "Error: No such object: %s", name);
}

int system_run_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    bool known = !args_set(args, "type");

    wanted_type = args_str(args, "type");
    wants_size = args_bool(args, "size");
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++)
        known |= strcmp(wanted_type, kinds[i].type) == 0;
    if (!known)
        return sw_err_set(err, SW_E_INVALID,
                          "unknown type: \"%s\": must be one of \"config\", \"container\", "
                          "\"image\", \"network\", \"node\", "
                          "\"plugin\", \"secret\", \"service\", \"task\", \"volume\"",
                          wanted_type);
    return cmd_inspect(cli, args, (struct inspection){ .get = get_any }, err);
}

const struct option system_inspect_options[] = {
    OPTION_INSPECT_FORMAT,
    OPTION_BOOL("size", 's', "Display total file sizes if the type is container"),
    OPTION_STRING("type", 0, "Only inspect objects of the given type"),
    OPTION_END,
};

const struct command cmd_system[] = {
    { .name = "audit",
      .usage = "[OPTIONS]",
      .summary = "Show who has changed what through the API of this node",
      .options = system_audit_options,
      .run = system_run_audit },
    { .name = "df",
      .usage = "[OPTIONS]",
      .summary = "Show docker disk usage",
      .options = system_df_options,
      .run = system_run_df },
    { .name = "dial-stdio",
      .usage = "",
      .summary = "Proxy the stdio stream to the daemon connection. Should not be invoked manually.",
      .run = system_run_dial,
      .hidden = true },
    { .name = "events",
      .usage = "[OPTIONS]",
      .summary = "Get real time events from the server",
      .options = system_events_options,
      .run = system_run_events },
    { .name = "info",
      .usage = "[OPTIONS]",
      .summary = "Display system-wide information",
      .options = cmd_inspect_options,
      .run = system_run_info },
    { .name = "prune",
      .usage = "[OPTIONS]",
      .summary = "Remove unused data",
      .options = system_prune_options,
      .run = system_run_prune },
    { .name = NULL },
};
