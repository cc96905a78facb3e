/* SPDX-License-Identifier: Apache-2.0
 *
 * service history: the versions of a service, and what changed in each. */
#include <string.h>

#include "cli/cmd/service/service.h"
#include "cli/deploy/diff.h"
#include "common/base/macro.h"
#include "common/json/spec_diff.h"

#define CHANGE_BYTES  120 /* shown of one change without --no-trunc */
#define DIGEST_DIGITS 64
#define SHORT_DIGITS  12

static const struct table_column columns[] = {
    { "Version", "VERSION" }, { "CreatedSince", "CREATED" }, { "CreatedAt", "CREATED AT" },
    { "Action", "ACTION" },   { "Changes", "CHANGES" },      { "Reason", "REASON" },
    { "Image", "IMAGE" },     { "Author", "AUTHOR" },
};
static const struct table history_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Version}}\t{{.CreatedSince}}\t{{.Action}}\t{{.Author}}\t{{.Changes}}",
    "Version",
};

const struct option service_history_options[] = {
    OPTION_FORMAT,
    OPTION_NO_TRUNC,
    OPTION_BOOL("quiet", 'q', "Only display version numbers"),
    OPTION_END,
};

/* Cuts each image digest in @text to the length of a short id. */
static void shorten_digests(struct sw_buf *text)
{
    for (char *at = (char *)text->data; at != NULL && (at = strstr(at, "sha256:")) != NULL;) {
        at += strlen("sha256:");
        if (strspn(at, "0123456789abcdef") != DIGEST_DIGITS)
            continue;
        memmove(at + SHORT_DIGITS, at + DIGEST_DIGITS, strlen(at + DIGEST_DIGITS) + 1);
        text->len -= DIGEST_DIGITS - SHORT_DIGITS;
    }
}

static char *change_text(const json_t *change, bool full)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int len = CHANGE_BYTES;

    spec_diff_format(&text, change);
    if (!full)
        shorten_digests(&text);
    if (full || text.len <= CHANGE_BYTES)
        return cli_take(&text);
    while (len > 0 && (text.data[len] & 0xc0) == 0x80) /* inside a UTF-8 sequence */
        len--;
    return cli_printf("%.*s\xe2\x80\xa6", len, sw_buf_str(&text));
}

static json_t *row_of(const json_t *entry)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf action = SW_BUF_INIT;
    json_t *row = json_object();

    sw_buf_puts(&action, js_str(entry, "Action"));
    if (js_int(entry, "RestoredVersion") != 0)
        sw_buf_printf(&action, " to %lld", (long long)js_int(entry, "RestoredVersion"));
    row_take(row, "Version", cli_printf("%lld", (long long)js_int(entry, "Version")));
    row_take(row, "CreatedSince", cmd_ago(cmd_time(entry, "CreatedAt")));
    js_set_str(row, "CreatedAt", js_str(entry, "CreatedAt"));
    js_set_str(row, "Action", sw_buf_str(&action));
    js_set_str(row, "Author",
               json_is_true(js_get(entry, "Automatic")) ? "(automatic)" : js_str(entry, "Author"));
    js_set_str(row, "Reason", js_str(entry, "Reason"));
    js_set_str(row, "Image", js_str(entry, "Spec.TaskTemplate.ContainerSpec.Image"));
    return row;
}

/* The default table gives each change a line of its own. Other formats have one row per version. */
static void add_rows(json_t *rows, const json_t *entry, const struct args *args)
{
    bool one_row = args_set(args, "format") || args_bool(args, "quiet");
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    SW_CLEANUP(strv_fini) struct strv targets = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf first = SW_BUF_INIT;
    json_t *row = row_of(entry);
    json_t *change;
    size_t i;

    deploy_take_file_changes(js_get(entry, "Changes"), &targets);
    for (i = 0; i < targets.n; i++)
        strv_take(&lines, cli_printf("files of %s changed", targets.v[i]));
    json_array_foreach(js_get(entry, "Changes"), i, change)
        strv_take(&lines, change_text(change, args_bool(args, "no-trunc")));
    if (!one_row && *js_str(entry, "Reason") != '\0')
        strv_take(&lines, cli_printf("(%s)", js_str(entry, "Reason")));
    for (i = 0; i < lines.n && (one_row || i == 0); i++)
        sw_buf_printf(&first, "%s%s", i > 0 ? "; " : "", lines.v[i]);
    js_set_str(row, "Changes", sw_buf_str(&first));
    json_array_append_new(rows, row);
    for (; i < lines.n; i++) {
        row = json_pack("{s:s,s:s,s:s,s:s}", "Version", "", "CreatedSince", "", "Action", "",
                        "Author", "");
        js_set_str(row, "Changes", lines.v[i]);
        json_array_append_new(rows, row);
    }
}

static void add_move(json_t *rows, const json_t *move)
{
    SW_CLEANUP(sw_free_ptr) char *since = cmd_ago(cmd_time(move, "StartedAt"));
    SW_CLEANUP(sw_free_ptr) char *volumes = cmd_join(js_get(move, "Volumes"), ", ");
    json_t *row = json_pack("{s:s,s:s,s:s,s:s}", "Version", "", "CreatedSince", since, "Action",
                            "volume-move", "Author", js_bool(move, "Drain") ? "(drain)" : "");

    row_take(row, "Changes",
             cli_printf("%s: %s -> %s (%s)", volumes, js_str(move, "Source.Hostname"),
                        js_str(move, "Target.Hostname"), js_str(move, "Stage")));
    json_array_append_new(rows, row);
}

/* Adds the service's moves that started between the versions @entry and @next, which may be NULL. */
static void add_moves(json_t *rows, const json_t *moves, const json_t *entry, const json_t *next)
{
    const json_t *move, *service;
    size_t i, k;

    json_array_foreach(moves, i, move)
    {
        int64_t started_ns = cmd_time(move, "StartedAt");

        if (started_ns < cmd_time(entry, "CreatedAt") ||
            (next != NULL && started_ns >= cmd_time(next, "CreatedAt")))
            continue;
        json_array_foreach(js_get(move, "Services"), k, service)
        {
            if (strcmp(js_text(service), js_str(entry, "Spec.Name")) == 0)
                add_move(rows, move);
        }
    }
}

int service_run_history(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *entries = NULL;
    json_auto_t *moves = NULL;
    json_auto_t *rows = json_array();
    json_t *entry;
    size_t i;

    url_path(&url, "/services/", args->pos.v[0], "/history");
    if (cmd_list(cli, sw_buf_str(&url), NULL, &entries, err) < 0)
        return err->code;
    /* A move is not a version, so only the default table has it. */
    if (!args_set(args, "format") && !args_bool(args, "quiet") &&
        cli_get(cli, "/nodes/volumes/moves", &moves, err) < 0)
        return err->code;
    json_array_foreach(entries, i, entry)
    {
        add_rows(rows, entry, args);
        add_moves(rows, moves, entry, json_array_get(entries, i + 1));
    }
    return cmd_table(&history_table, rows, args, err);
}
