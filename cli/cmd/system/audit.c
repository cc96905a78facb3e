/* SPDX-License-Identifier: Apache-2.0
 * audit.c - "system audit": the newest lines of the node's audit log. */
#include <string.h>
#include <time.h>

#include "cli/base/text.h"
#include "cli/cmd/since.h"
#include "cli/cmd/system/system.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define TAIL_MAX 10000 /* as in agent/api/audit.c */

static const struct table_column columns[] = {
    { "LocalTime", "TIME" }, { "Author", "AUTHOR" }, { "Request", "REQUEST" },
    { "Result", "RESULT" },  { "Status", "STATUS" }, { "Method", "METHOD" },
    { "Path", "PATH" },      { "ID", "ID" },         { "Name", "NAME" },
};
static const struct table audit_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.LocalTime}}\t{{.Author}}\t{{.Result}}\t{{.Request}}",
    "ID",
};

static int check_tail(const char *value, struct sw_err *err)
{
    int64_t n;

    if (text_int(value, &n, err) < 0 || n < 1 || n > TAIL_MAX)
        return sw_err_set(err, SW_E_INVALID, "must be a number between 1 and %d", TAIL_MAX);
    return 0;
}

const struct option system_audit_options[] = {
    OPTION_FORMAT,
    OPTION_NO_TRUNC,
    OPTION_STRING("since", 0, "Show requests since a timestamp or a duration ago (42m)"),
    { "tail", 'n', OPT_STRING, NULL, "Number of requests to show, at most 10000 (default 100)",
      NULL, check_tail, false },
    OPTION_STRING("until", 0, "Show requests until a timestamp or a duration ago (42m)"),
    OPTION_END,
};

/* Appends @text, with each ID of 64 digits cut to 12 unless @full. */
static void add_shortened(struct sw_buf *out, const char *text, bool full)
{
    while (*text != '\0') {
        size_t digits = strspn(text, "0123456789abcdef");
        size_t n = SW_MAX(digits, (size_t)1);

        sw_buf_add(out, text, digits == 64 && !full ? 12 : n);
        text += n;
    }
}

/* Return: true if @name is a segment of the path or the value of a parameter in @request. */
static bool mentions(const char *request, const char *name)
{
    for (const char *at = request; (at = strpbrk(at, "/=")) != NULL;) {
        const size_t len = strcspn(++at, "/ ");

        if (len == strlen(name) && memcmp(at, name, len) == 0)
            return true;
    }
    return false;
}

/* "POST /containers/create name=web -> 0123456789ab", "POST /containers/0123456789ab/start (web)" */
static char *request_text(const json_t *line, bool full)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    const json_t *query = js_get(line, "Query");
    const char *name = js_str(line, "Name");

    if (js_int(line, "Lost") != 0)
        return cli_printf("(%lld lines could not be written)", (long long)js_int(line, "Lost"));
    sw_buf_printf(&text, "%s ", js_str(line, "Method"));
    add_shortened(&text, js_str(line, "Path"), full);
    js_sorted_keys(query, &names);
    for (size_t i = 0; i < names.n; i++)
        sw_buf_printf(&text, " %s=%s", names.v[i], js_str(query, names.v[i]));
    if (*js_str(line, "ID") != '\0')
        sw_buf_puts(&text, " -> ");
    add_shortened(&text, js_str(line, "ID"), full);
    if (*name != '\0' && !mentions(sw_buf_str(&text), name))
        sw_buf_printf(&text, " (%s)", name);
    return cli_take(&text);
}

/* A row is the line itself, plus the columns that it lacks. */
static json_t *row_of(const json_t *line, bool full)
{
    const time_t seconds = (time_t)(cmd_time(line, "Time") / SW_NS_PER_S);
    json_t *row = json_deep_copy(line);
    char local[32] = "";
    struct tm tm;

    if (localtime_r(&seconds, &tm) != NULL)
        (void)strftime(local, sizeof(local), "%Y-%m-%d %H:%M:%S", &tm);
    js_set_str(row, "LocalTime", local);
    row_take(row, "Request", request_text(line, full));
    for (size_t i = 0; i < SW_ARRAY_LEN(columns); i++) {
        if (json_object_get(row, columns[i].field) == NULL)
            js_set_str(row, columns[i].field, "");
    }
    return row;
}

int system_run_audit(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *lines = NULL;
    json_auto_t *rows = json_array();

    sw_buf_puts(&url, "/audit");
    cmd_query_value(&url, "tail", args, "tail");
    if (since_query(&url, args, err) < 0 || cli_get(cli, sw_buf_str(&url), &lines, err) < 0)
        return err->code;
    for (size_t i = json_array_size(lines); i-- > 0;)
        json_array_append_new(rows, row_of(json_array_get(lines, i), args_bool(args, "no-trunc")));
    return cmd_table(&audit_table, rows, args, err);
}
