/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/snapshot/snapshot.h"

#include "cli/cmd/common.h"
#include "cli/cmd/snapshot/call.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/base/text.h"

const struct option snapshot_files_options[] = {
    { "at", 0, OPT_STRING, "backup", "ID of the backup (default the newest that has the volume)",
      NULL, NULL, false },
    OPTION_FORMAT,
    { "key-file", 0, OPT_STRING, "file",
      "Use the repository of this recovery key (\"-\" for STDIN)", NULL, NULL, false },
    OPTION_BOOL("quiet", 'q', "Only display paths"),
    OPTION_BOOL("recursive", 'R', "Also list subdirectories"),
    OPTION_END,
};

static const struct table_column columns[] = {
    { "Mode", "MODE" },           { "UID", "UID" },   { "GID", "GID" }, { "Size", "SIZE" },
    { "ModifiedAt", "MODIFIED" }, { "Path", "PATH" },
};
static const struct table table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Mode}}\t{{.UID}}\t{{.GID}}\t{{.Size}}\t{{.ModifiedAt}}\t{{.Path}}",
    "Path",
};

static int build_request(const struct args *args, json_t *body, struct sw_err *err)
{
    const char *path = args->pos.n > 1 ? args->pos.v[1] : "";
    json_t *key = NULL;

    if (args->pos.v[0][0] == '\0' || !sw_text_is_utf8(args->pos.v[0]) || !sw_text_is_utf8(path))
        return sw_err_set(err, SW_E_INVALID, "the volume or the path is empty or not valid UTF-8");
    if (args_set(args, "key-file") && snapshot_key_read(args_str(args, "key-file"), &key, err) < 0)
        return err->code;
    if (key != NULL)
        js_set(body, "Key", key);
    js_set_str(body, "ID", args_str(args, "at"));
    js_set_str(body, "Volume", args->pos.v[0]);
    js_set_str(body, "File", path);
    js_set_bool(body, "Recursive", args_bool(args, "recursive"));
    return 0;
}

int snapshot_run_files(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_object();
    json_auto_t *list = NULL;
    struct client *c = NULL;
    json_t *each;
    size_t i;

    if (build_request(args, body, err) < 0 || cli_client(cli, &c, err) < 0 ||
        snapshot_call(c, "files", body, NULL, &list, err) < 0)
        return err->code;
    cmd_warn_each(list);
    if (!args_bool(args, "quiet"))
        escape_printf(stderr, "Backup %s, saved on %s at %.19sZ\n", js_str(list, "ID"),
                      js_str(list, "Node"), js_str(list, "SavedAt"));
    json_array_foreach(js_get(list, "Files"), i, each)
    {
        row_take(each, "Size", cmd_size((double)js_int(each, "Size"), 4));
    }
    if (cmd_table(&table, js_get(list, "Files"), args, err) < 0)
        return err->code;
    if (js_bool(list, "Truncated"))
        return sw_err_set(err, SW_E_EXHAUSTED,
                          "the list ends after %zu entries: name a path with fewer",
                          js_len(list, "Files"));
    return 0;
}
