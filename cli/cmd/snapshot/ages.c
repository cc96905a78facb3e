/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/snapshot/snapshot.h"

#include "cli/cmd/common.h"

/* @volume is NULL for one that backups do not know, such as an anonymous volume. */
static char *age_of(const json_t *volume)
{
    int64_t saved_ns = cmd_time(volume, "SavedAt");
    SW_CLEANUP(sw_free_ptr) char *ago = saved_ns != 0 ? cmd_ago(saved_ns) : cli_strdup("never");

    if (volume == NULL || js_get(volume, "Excluded") != NULL)
        return cli_strdup(volume != NULL ? "excluded" : "");
    return cli_printf("%s%s", ago, js_get(volume, "Error") != NULL ? " (failing)" : "");
}

bool snapshot_add_ages(struct cli *cli, json_t *rows)
{
    json_auto_t *by_node = json_object();
    json_auto_t *status = NULL;
    struct sw_err ignored;
    json_t *each;
    size_t i;

    if (cli_get(cli, "/snapshots/schedule", &status, &ignored) < 0)
        return false;
    json_array_foreach(js_get(status, "Volumes"), i, each)
    {
        json_object_set(js_obj(by_node, js_str(each, "NodeID")), js_str(each, "Name"), each);
    }
    json_array_foreach(rows, i, each)
    {
        row_take(each, "Backup",
                 age_of(json_object_get(json_object_get(by_node, js_str(each, "NodeID")),
                                        js_str(each, "Name"))));
    }
    return true;
}
