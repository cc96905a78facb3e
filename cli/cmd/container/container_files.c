/* SPDX-License-Identifier: Apache-2.0
 * container_files.c - "diff", "export", "commit" and "port". */
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/download.h"
#include "cli/cmd/image/image.h"
#include "cli/cmd/natural.h"
#include "cli/render/escape.h"
#include "cli/spec/ports.h"

int container_run_diff(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const char *const kinds[] = { "C", "A", "D" };
    json_auto_t *changes = NULL;
    const json_t *change;
    size_t i;

    if (cmd_call(cli, "GET /containers/{}/changes", args->pos.v[0], NULL, &changes, err) < 0)
        return err->code;
    json_array_foreach(changes, i, change)
    {
        int64_t kind = js_int(change, "Kind");

        escape_print_line(stdout, "%s %s", kind >= 0 && kind < 3 ? kinds[kind] : "",
                          js_str(change, "Path"));
    }
    return 0;
}

int container_run_export(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/containers/", args->pos.v[0], "/export");
    return download(cli, sw_buf_str(&url), args_str(args, "output"), "failed to export container",
                    err);
}

int container_run_commit(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const struct strv *changes = args_list(args, "change");
    SW_CLEANUP(imageref_fini) struct imageref ref = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *answer = NULL;

    sw_buf_puts(&url, "/commit");
    url_query(&url, "container", args->pos.v[0]);
    if (args->pos.n > 1) {
        SW_CLEANUP(sw_free_ptr) char *repository = NULL;

        if (!imageref_parse(args->pos.v[1], &ref))
            return image_bad_name(args->pos.v[1], err);
        if (ref.digest != NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "refusing to create a tag with a digest reference");
        repository = cli_printf("%s/%s", ref.domain, ref.path);
        url_query(&url, "repo", repository);
        url_query(&url, "tag", ref.tag != NULL ? ref.tag : "latest");
    }
    url_query(&url, "comment", args_str(args, "message"));
    url_query(&url, "author", args_str(args, "author"));
    for (size_t i = 0; i < changes->n; i++)
        url_query(&url, "changes", changes->v[i]);
    if (args_bool(args, "no-pause") || (args_set(args, "pause") && !args_bool(args, "pause")))
        url_query(&url, "pause", "0");
    if (cli_call(cli, "POST", sw_buf_str(&url), NULL, &answer, err) < 0)
        return err->code;
    printf("%s\n", js_str(answer, "Id"));
    return 0;
}

/* ---- port ------------------------------------------------------------------------------------ */

static void add_bindings(json_t *lines, const char *before, const json_t *bindings)
{
    const json_t *b;
    size_t i;

    json_array_foreach(bindings, i, b)
    {
        const char *ip = js_str(b, "HostIp");
        bool v6 = strchr(ip, ':') != NULL;
        SW_CLEANUP(sw_free_ptr)
        char *line = cli_printf("%s%s%s%s:%s", before, v6 ? "[" : "", ip, v6 ? "]" : "",
                                js_str(b, "HostPort"));

        json_array_append_new(lines, json_pack("{s:s}", "Line", line));
    }
}

static int add_one(json_t *lines, const json_t *ports, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *number = NULL;
    const char *protocol = text_cut(args->pos.v[1], '/', &number);
    SW_CLEANUP(sw_free_ptr)
    char *key =
        cli_printf("%s/%s", number, protocol != NULL && *protocol != '\0' ? protocol : "tcp");
    struct sw_err why;
    int from, to;

    if (ports_range(number, &from, &to, &why) < 0 || strchr(number, '-') != NULL)
        return sw_err_set(err, SW_E_INVALID, "Error: invalid port (%s): %s", number, why.msg);
    add_bindings(lines, "", json_object_get(ports, key));
    if (json_array_size(lines) == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "Error: No public port '%s' published for %s",
                          args->pos.v[1], args->pos.v[0]);
    return 0;
}

int container_run_port(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *container = NULL;
    json_auto_t *lines = json_array();
    json_t *ports;
    json_t *one;
    const char *port;
    size_t i;

    if (container_get(cli, args->pos.v[0], &container, err) < 0)
        return err->code;
    ports = js_get(container, "NetworkSettings.Ports");
    if (args->pos.n > 1 && add_one(lines, ports, args, err) < 0)
        return err->code;
    if (args->pos.n == 1) {
        json_object_foreach(ports, port, one)
        {
            SW_CLEANUP(sw_free_ptr) char *before = cli_printf("%s -> ", port);

            add_bindings(lines, before, one);
        }
    }
    natural_sort(lines, "Line");
    json_array_foreach(lines, i, one) printf("%s\n", js_str(one, "Line"));
    return 0;
}

const struct option container_export_options[] = {
    OPTION_STRING("output", 'o', "Write to a file, instead of STDOUT"),
    OPTION_END,
};
const struct option container_commit_options[] = {
    OPTION_STRING("author", 'a', "Author (e.g., \"John Hannibal Smith <hannibal@a-team.com>\")"),
    OPTION_LIST("change", 'c', "Apply Dockerfile instruction to the created image"),
    OPTION_STRING("message", 'm', "Commit message"),
    { "no-pause", 0, OPT_BOOL, NULL, "Disable pausing container during commit", NULL, NULL, true },
    { "pause", 'p', OPT_BOOL, NULL, "Pause container during commit", "true", NULL, false },
    OPTION_END,
};
