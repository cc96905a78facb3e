/* SPDX-License-Identifier: Apache-2.0
 * search.c - "search": search a registry for images. */
#include "cli/client/auth.h"
#include "cli/cmd/image/image.h"
#include "common/base/macro.h"

const struct option image_search_options[] = {
    OPTION_FILTER,
    OPTION_FORMAT,
    { "limit", 0, OPT_STRING, "int", "Max number of search results", NULL, NULL, false },
    OPTION_BOOL("no-trunc", 0, "Don't truncate output"),
    OPTION_END,
};

static const struct table_column columns[] = {
    { "Name", "NAME" },
    { "Description", "DESCRIPTION" },
    { "StarCount", "STARS" },
    { "IsOfficial", "OFFICIAL" },
};
static const struct table found_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Name}}\t{{.Description}}\t{{.StarCount}}\t{{.IsOfficial}}",
    "Name",
};

static json_t *row_of(const json_t *found, bool full)
{
    SW_CLEANUP(sw_free_ptr)
    char *about = image_ellipsis(js_str(found, "description"), full ? SIZE_MAX : 45);
    json_t *row = json_object();

    for (char *p = about; *p != '\0'; p++) {
        if (*p == '\t' || *p == '\n' || *p == '\r')
            *p = ' ';
    }
    js_set_str(row, "Name", js_str(found, "name"));
    js_set_str(row, "Description", about);
    row_take(row, "StarCount", cli_printf("%lld", (long long)js_int(found, "star_count")));
    js_set_str(row, "IsOfficial", json_is_true(js_get(found, "is_official")) ? "[OK]" : "");
    return row;
}

int image_run_search(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *auth = auth_header(args->pos.v[0]);
    struct client_stream s = { .method = "GET", .upload_fd = -1, .registry_auth = auth };
    json_auto_t *filters = NULL;
    json_auto_t *found = NULL;
    json_auto_t *rows = json_array();
    struct client *c = NULL;
    size_t i;
    json_t *one;

    sw_buf_puts(&url, "/images/search");
    url_query(&url, "term", args->pos.v[0]);
    cmd_query_value(&url, "limit", args, "limit");
    if (cmd_filters(args, &filters, err) < 0)
        return err->code;
    url_filters(&url, filters);
    s.path = sw_buf_str(&url);
    if (cli_client(cli, &c, err) < 0 || client_call_auth(c, &s, &found, err) < 0)
        return err->code;
    json_array_foreach(found, i, one)
    {
        json_array_append_new(rows, row_of(one, args_bool(args, "no-trunc")));
    }
    return cmd_table(&found_table, rows, args, err);
}
