/* SPDX-License-Identifier: Apache-2.0
 * compose_show.c - the read-only commands "ps", "port", "images", "ls" and "config". */
#include <stdio.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/compose/compose.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/image/image.h"
#include "cli/cmd/natural.h"
#include "cli/render/gojson.h"
#include "common/base/macro.h"

static void print_lines(struct strv *lines)
{
    strv_sort(lines);
    for (size_t i = 0; i < lines->n; i++) {
        if (i == 0 || strcmp(lines->v[i], lines->v[i - 1]) != 0)
            puts(lines->v[i]);
    }
}

/* For the commands where Docker Compose prints "--format json" as one array, not a line per row. */
static int print_list(const struct table *t, const json_t *rows, const struct args *args,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (strcmp(args_str(args, "format"), "json") != 0 || args_bool(args, "quiet"))
        return cmd_table(t, rows, args, err);
    gojson_compact(&text, rows, false);
    puts(sw_buf_str(&text));
    return 0;
}

/* ---- containers ------------------------------------------------------------------------------ */

static bool is_listed(const struct composing *x, const json_t *c, const json_t *states)
{
    const char *state = js_str(c, "State");

    if (x->named.n > 0 && !strv_has(&x->named, js_str(c, "Service")))
        return false;
    if (states != NULL)
        return json_object_get(states, state) != NULL;
    return args_bool(x->args, "all") ||
           (!js_bool(c, "OneOff") && strstr(COMPOSE_ALIVE, state) != NULL);
}

static json_t *ps_row(struct composing *x, const json_t *c)
{
    json_t *row = container_row(c, args_bool(x->args, "no-trunc") || args_bool(x->args, "quiet"));
    json_t *publishers = js_arr(row, "Publishers");
    json_auto_t *now = NULL;
    struct sw_err gone;
    const json_t *port;
    size_t i;

    if (args_set(x->args, "format"))
        (void)container_get(x->cli, js_str(c, "Id"), &now, &gone);
    js_set_str(row, "Name", js_str(c, "Name"));
    js_set_str(row, "Service", js_str(c, "Service"));
    js_set_str(row, "Project", x->name);
    js_set_str(row, "Health",
               js_bool(now, "State.Running") ? js_str(now, "State.Health.Status") : "");
    js_set_int(row, "ExitCode", js_int(now, "State.ExitCode"));
    json_array_foreach(js_get(c, "Ports"), i, port)
    {
        json_array_append_new(publishers,
                              json_pack("{s:s,s:i,s:i,s:s}", "URL", js_str(port, "IP"),
                                        "TargetPort", (int)js_int(port, "PrivatePort"),
                                        "PublishedPort", (int)js_int(port, "PublicPort"),
                                        "Protocol", js_str(port, "Type")));
    }
    return row;
}

int compose_ps(struct composing *x, struct sw_err *err)
{
    static const struct table_column columns[] = {
        { "ID", "CONTAINER ID" }, { "Name", "NAME" },       { "Image", "IMAGE" },
        { "Command", "COMMAND" }, { "Service", "SERVICE" }, { "RunningFor", "CREATED" },
        { "Status", "STATUS" },   { "Ports", "PORTS" },     { "State", "STATE" },
        { "Health", "HEALTH" },
    };
    static const struct table table = { columns, SW_ARRAY_LEN(columns),
                                        "{{.Name}}\t{{.Image}}\t{{.Command}}\t{{.Service}}\t{{."
                                        "RunningFor}}\t{{.Status}}\t{{.Ports}}",
                                        "ID" };
    const struct strv *states = args_list(x->args, "status");
    json_auto_t *rows = json_array();
    json_auto_t *filters = NULL;
    SW_CLEANUP(strv_fini) struct strv services = { 0 };
    const json_t *c;
    size_t i;

    if (cmd_filters(x->args, &filters, err) < 0)
        return err->code;
    for (i = 0; i < states->n; i++)
        filters_set(filters, "status", states->v[i]);
    if (json_object_size(filters) > (js_get(filters, "status") != NULL))
        return sw_err_set(err, SW_E_INVALID, "unknown filter: only status is supported");
    json_array_foreach(x->containers, i, c)
    {
        if (!is_listed(x, c, js_get(filters, "status")))
            continue;
        json_array_append_new(rows, ps_row(x, c));
        strv_add(&services, js_str(c, "Service"));
    }
    if (!args_bool(x->args, "services"))
        return cmd_table(&table, rows, x->args, err);
    print_lines(&services);
    return 0;
}

int compose_port(struct composing *x, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *port = cli_printf("%s/%s", x->args->pos.v[1],
                            args_set(x->args, "protocol") ? args_str(x->args, "protocol") : "tcp");
    json_auto_t *c = NULL;
    const char *id = NULL;
    const json_t *bound;

    if (compose_pick(x, x->named.v[0], COMPOSE_ALIVE, &id, err) < 0 ||
        container_get(x->cli, id, &c, err) < 0)
        return err->code;
    bound = json_array_get(json_object_get(js_get(c, "NetworkSettings.Ports"), port), 0);
    if (bound == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "service %s has not published port %s",
                          x->named.v[0], port);
    printf("%s:%s\n", js_str(bound, "HostIp"), js_str(bound, "HostPort"));
    return 0;
}

int compose_images(struct composing *x, struct sw_err *err)
{
    static const struct table_column columns[] = {
        { "ContainerName", "CONTAINER" },
        { "Repository", "REPOSITORY" },
        { "Tag", "TAG" },
        { "ID", "IMAGE ID" },
        { "Size", "SIZE" },
    };
    static const struct table table = {
        columns, SW_ARRAY_LEN(columns),
        "{{.ContainerName}}\t{{.Repository}}\t{{.Tag}}\t{{.ID}}\t{{.Size}}", "ID"
    };
    json_auto_t *replicas = compose_replicas(x, NULL, NULL);
    json_auto_t *rows = json_array();
    json_auto_t *images = NULL;
    const json_t *c, *image;
    size_t i, k;

    if (cli_get(x->cli, "/images/json?all=1", &images, err) < 0)
        return err->code;
    json_array_foreach(replicas, i, c)
    {
        json_auto_t *names = json_array();

        json_array_foreach(images, k, image)
        {
            if (js_is(image, "Id", js_str(c, "ImageID")))
                image_rows(names, image, false);
        }
        if (json_array_append(rows, json_array_get(names, 0)) == 0)
            js_set_str(json_array_get(names, 0), "ContainerName", js_str(c, "Name"));
    }
    return print_list(&table, rows, x->args, err);
}

/* ---- projects -------------------------------------------------------------------------------- */

/* Formats @counts (state -> number of containers) as "exited(1), running(2)". */
static json_t *status_of(const json_t *counts)
{
    SW_CLEANUP(strv_fini) struct strv states = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    js_sorted_keys(counts, &states);
    for (size_t i = 0; i < states.n; i++)
        sw_buf_printf(&text, "%s%s(%d)", i > 0 ? ", " : "", states.v[i],
                      (int)js_int(counts, states.v[i]));
    return js_string(sw_buf_str(&text));
}

int compose_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct table_column columns[] = {
        { "Name", "NAME" },
        { "Status", "STATUS" },
        { "ConfigFiles", "CONFIG FILES" },
    };
    static const struct table table = { columns, SW_ARRAY_LEN(columns),
                                        "{{.Name}}\t{{.Status}}\t{{.ConfigFiles}}", "Name" };
    json_auto_t *filters = json_object();
    json_auto_t *projects = json_object();
    json_auto_t *rows = json_array();
    json_auto_t *list = NULL;
    const char *name;
    json_t *each;
    size_t i;

    filters_set(filters, "label", COMPOSE_LABEL "config-hash");
    if (cmd_list(cli, args_bool(args, "all") ? "/containers/json?all=1" : "/containers/json",
                 filters, &list, err) < 0)
        return err->code;
    json_array_foreach(list, i, each)
    {
        json_t *project = js_obj(projects, compose_label(each, "project"));
        json_t *counts = js_obj(project, "Status");

        js_set_int(counts, js_str(each, "State"), js_int(counts, js_str(each, "State")) + 1);
        js_set_str(project, "ConfigFiles", compose_label(each, "project.config_files"));
    }
    json_object_foreach(projects, name, each)
    {
        json_array_append_new(rows, json_pack("{s:s,s:o,s:s}", "Name", name, "Status",
                                              status_of(js_get(each, "Status")), "ConfigFiles",
                                              js_str(each, "ConfigFiles")));
    }
    natural_sort(rows, "Name");
    return print_list(&table, rows, args, err);
}

/* ---- config ---------------------------------------------------------------------------------- */

/* Prints the lists that options like --services ask for. Returns false if there is no such
 * option. */
static bool print_names(struct composing *x)
{
    static const char *const sections[] = { "services", "networks", "volumes" };
    bool profiles = args_bool(x->args, "profiles"), images = args_bool(x->args, "images");
    bool asked = profiles || images || args_set(x->args, "hash");
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    SW_CLEANUP(strv_fini) struct strv hashes = { 0 };
    const char *name;
    json_t *each;

    for (size_t i = 0; i < SW_ARRAY_LEN(sections); i++) {
        if (args_bool(x->args, sections[i]))
            js_sorted_keys(js_get(x->model, sections[i]), &lines);
        asked = asked || args_bool(x->args, sections[i]);
    }
    text_split(args_str(x->args, "hash"), ',', &hashes);
    json_object_foreach(js_get(x->model, "services"), name, each)
    {
        json_auto_t *hashed = compose_hashed(x, each);
        SW_CLEANUP(sw_free_ptr) char *hash = compose_hash(hashed);

        if (images)
            strv_take(&lines, compose_image_name(x, name));
        if (profiles)
            cmd_append_texts(&lines, js_get(each, "profiles"));
        if (strv_has(&hashes, "*") || strv_has(&hashes, name))
            strv_take(&lines, cli_printf("%s %s", name, hash));
    }
    json_object_foreach(x->dormant, name, each)
    {
        cmd_append_texts(&lines, profiles ? each : NULL);
    }
    print_lines(&lines);
    return asked;
}

int compose_config(struct composing *x, struct sw_err *err)
{
    const char *format = args_str(x->args, "format");
    SW_CLEANUP(strv_fini) struct strv parts = { 0 };
    SW_CLEANUP(sw_free_ptr)
    char *doubled = NULL; /* "$" is escaped as "$$" so that the output can be parsed again */
    SW_CLEANUP(sw_buf_fini) struct sw_buf raw = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (*format != '\0' && strcmp(format, "yaml") != 0 && strcmp(format, "json") != 0)
        return sw_err_set(err, SW_E_INVALID, "unsupported format \"%s\": use yaml or json", format);
    js_sorted_keys(js_get(x->model, "services"), &parts);
    for (size_t i = 0; i < parts.n; i++) {
        if (!strv_has(&x->chosen, parts.v[i]))
            json_object_del(js_get(x->model, "services"), parts.v[i]);
    }
    if (args_bool(x->args, "quiet") || print_names(x))
        return 0;
    if (strcmp(format, "json") == 0) {
        gojson_compact(&raw, x->model, false);
        gojson_indent(&text, sw_buf_str(&raw), raw.len, "", "  ");
        sw_buf_putc(&text, '\n');
    } else {
        project_yaml(x->model, &text);
    }
    strv_fini(&parts);
    text_split(sw_buf_str(&text), '$', &parts);
    doubled = strv_join(&parts, "$$");
    if (args_set(x->args, "output"))
        return cmd_write(args_str(x->args, "output"), doubled, err);
    fputs(doubled, stdout);
    return 0;
}
