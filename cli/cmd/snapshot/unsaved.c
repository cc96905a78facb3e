/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/snapshot/snapshot.h"

#include "cli/cmd/common.h"
#include "cli/render/escape.h"

static char *subject_of(const json_t *place)
{
    const size_t n = js_len(place, "Services");
    const char *first = js_text(json_array_get(js_get(place, "Services"), 0));

    if (js_is(place, "Type", "unknown"))
        return sw_strdup("mounts");
    return cli_printf("bind mount %s of service %s%s", js_str(place, "Name"), first,
                      n > 1 ? " and others" : "");
}

/* A global service would otherwise have one line for each node. Return: the lines, each with the set of its nodes. */
static json_t *group_by_line(const json_t *places)
{
    json_t *lines = json_object();
    const json_t *place;
    size_t i;

    json_array_foreach(places, i, place)
    {
        SW_CLEANUP(sw_free_ptr) char *subject = subject_of(place);
        SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%s\n%s", subject, js_str(place, "Reason"));

        if (json_object_get(lines, key) == NULL)
            json_object_set_new(
                lines, key,
                json_pack("{s:s,s:O,s:{}}", "Subject", subject, "Place", place, "Nodes"));
        json_object_set(js_get(json_object_get(lines, key), "Nodes"), js_str(place, "NodeID"),
                        json_true());
    }
    return lines;
}

void snapshot_print_unsaved(FILE *to, const json_t *status)
{
    json_auto_t *lines = group_by_line(js_get(status, "Unsaved"));
    const json_t *line;
    const char *key;

    json_object_foreach(lines, key, line)
    {
        const size_t n = json_object_size(js_get(line, "Nodes"));
        const bool unknown = js_is(line, "Place.Type", "unknown");
        SW_CLEANUP(sw_free_ptr)
        char *more = n > 1 ? cli_printf(" and %zu more", n - 1) : sw_strdup("");

        escape_print_line(to, "%-14s%s on %s%s: %s",
                          unknown ? "Not checked:" : "Not saved:", js_str(line, "Subject"),
                          js_str(line, "Place.Hostname"), more, js_str(line, "Place.Reason"));
    }
}

void snapshot_warn_unsaved(struct cli *cli)
{
    json_auto_t *status = NULL;
    struct sw_err err;

    if (cli_get(cli, "/snapshots/schedule", &status, &err) < 0)
        escape_printf(stderr, "WARNING: the mounts that were not saved are unknown: %s\n", err.msg);
    else
        snapshot_print_unsaved(stderr, status);
}
