/* SPDX-License-Identifier: Apache-2.0
 * volume_all_nodes.c - swarm volume ls --all-nodes. */
#include <string.h>

#include "cli/cmd/natural.h"
#include "cli/cmd/resource/volume_cluster.h"
#include "cli/cmd/resource/volume_copy.h"
#include "cli/cmd/resource/volume_replicated.h"
#include "cli/cmd/snapshot/snapshot.h"
#include "cli/cmd/system/all_nodes.h"
#include "common/base/macro.h"
#include "common/rules/filter/pattern.h"
#include "common/rules/shown_text.h"

static const struct table_column columns[] = {
    { "Node", "NODE" },           { "NodeID", "NODE ID" }, { "Name", "VOLUME NAME" },
    { "Reference", "REFERENCE" }, { "Size", "SIZE" },      { "Links", "LINKS" },
    { "UsedBy", "USED BY" },      { "State", "STATE" },    { "LastUsed", "LAST USED" },
    { "Backup", "BACKUP" },
};
#define DEFAULT_FORMAT "{{.Node}}\t{{.Name}}\t{{.Size}}\t{{.UsedBy}}\t{{.State}}\t{{.LastUsed}}"
/* Without a backup schedule, there is no last column. */
static const struct table table = { columns, SW_ARRAY_LEN(columns) - 1, DEFAULT_FORMAT,
                                    "Reference" };
static const struct table with_backups = { columns, SW_ARRAY_LEN(columns),
                                           DEFAULT_FORMAT "\t{{.Backup}}", "Reference" };

/* A worker chooses these texts, so they must not reach the terminal as control characters. */
static void set_shown(json_t *row, const char *key, const char *text)
{
    char shown[4096];

    (void)snprintf(shown, sizeof(shown), "%s", text);
    sw_shown_text(shown, sizeof(shown));
    js_set_str(row, key, shown);
}

/* "db.1.TASK, 2 stopped". The node lists the running containers first, and perhaps not all. */
static void add_users(struct sw_buf *out, const json_t *volume)
{
    int64_t others = js_int(volume, "UserCount");
    bool rest_is_stopped = false;
    const json_t *user;
    size_t i;

    json_array_foreach(js_get(volume, "Users"), i, user)
    {
        rest_is_stopped = !json_is_true(js_get(user, "Running"));
        if (rest_is_stopped)
            break;
        sw_buf_printf(out, "%s%s", out->len > 0 ? ", " : "",
                      *js_str(user, "Name") != '\0' ? js_str(user, "Name") : "(standalone)");
        others--;
    }
    if (others > 0)
        sw_buf_printf(out, "%s%lld %s", out->len > 0 ? ", " : "", (long long)others,
                      rest_is_stopped ? "stopped" : "more");
}

/* The leader knows only the tasks that follow a volume, so it may call a copy unused that is not. */
static void set_state(json_t *row, const json_t *volume, const json_t *copy)
{
    bool running = js_bool(json_array_get(js_get(volume, "Users"), 0), "Running");
    int64_t used_ns = cmd_time(copy, "LastUsedAt");
    SW_CLEANUP(sw_free_ptr) char *ago = used_ns != 0 ? cmd_ago(used_ns) : cli_strdup("");
    const char *state = js_str(copy, "State");

    set_shown(row, "State", running && strcmp(state, "unused") == 0 ? "" : state);
    js_set_str(row, "LastUsed", running || js_bool(copy, "InUse") ? "now" : ago);
}

/* @copy: what the leader knows about @volume, or NULL. */
static json_t *volume_row(const json_t *node, const json_t *volume, const json_t *copy)
{
    SW_CLEANUP(sw_free_ptr)
    char *reference = cli_printf("%s/%s", js_str(node, "Hostname"), js_str(volume, "Name"));
    SW_CLEANUP(sw_buf_fini) struct sw_buf users = SW_BUF_INIT;
    json_t *row = json_object();

    add_users(&users, volume);
    set_shown(row, "Node", js_str(node, "Hostname"));
    set_shown(row, "Name", js_str(volume, "Name"));
    set_shown(row, "Reference", reference);
    set_shown(row, "UsedBy", sw_buf_str(&users));
    js_set_str(row, "NodeID", js_str(node, "ID"));
    row_take(row, "Size",
             js_int(volume, "Size") < 0 ? cli_strdup("N/A")
                                        : cmd_size((double)js_int(volume, "Size"), 4));
    row_take(row, "Links", cli_printf("%lld", (long long)js_int(volume, "UserCount")));
    set_state(row, volume, copy);
    return row;
}

struct selection {
    const struct args *args;
    struct sw_patterns *names;
};

/* The leader knows neither the labels of a volume nor all its users. */
static bool matches_filters(const struct selection *s, const char *name, const char *driver_filter)
{
    const struct strv *filters = args_list(s->args, "filter");
    bool by_name = false;
    bool found = false;

    for (size_t i = 0; i < filters->n; i++) {
        const char *filter = filters->v[i];

        if (strcmp(filter, driver_filter) == 0)
            continue;
        if (strncmp(filter, "name=", strlen("name=")) != 0)
            return false;
        by_name = true;
        found = found || sw_patterns_match(s->names, filter + strlen("name="), name);
    }
    return found || !by_name;
}

static void add_unavailable(json_t *rows, const json_t *copy, const struct selection *s)
{
    json_auto_t *node =
        json_pack("{s:s,s:s}", "ID", js_str(copy, "NodeID"), "Hostname", js_str(copy, "Hostname"));
    json_auto_t *volume = json_pack("{s:s,s:i}", "Name", js_str(copy, "Name"), "Size", -1);

    if (matches_filters(s, js_str(copy, "Name"), "driver=local"))
        json_array_append_new(rows, volume_row(node, volume, copy));
}

/* @copies: those of @node by name, or NULL. */
static void add_node(json_t *rows, const json_t *node, json_t *copies, const struct selection *s)
{
    json_auto_t *of_node = json_array();
    const json_t *each;
    const char *name;
    size_t i;

    json_array_foreach(js_get(node, "Volumes"), i, each) json_array_append_new(
        of_node, volume_row(node, each, json_object_get(copies, js_str(each, "Name"))));
    if (!all_nodes_answered(node)) {
        json_object_foreach(copies, name, each) add_unavailable(of_node, each, s);
    }
    natural_sort(of_node, "Name");
    json_array_extend(rows, of_node);
}

static void add_rows(json_t *rows, const json_t *nodes, const json_t *copies,
                     const struct selection *s)
{
    json_auto_t *by_node = json_object();
    json_auto_t *lost = json_array();
    json_t *each;
    size_t i;

    json_array_foreach(copies, i, each)
    {
        if (*js_str(each, "NodeID") == '\0')
            add_unavailable(lost, each, s);
        else
            json_object_set(js_obj(by_node, js_str(each, "NodeID")), js_str(each, "Name"), each);
    }
    json_array_foreach(nodes, i, each)
        add_node(rows, each, json_object_get(by_node, js_str(each, "ID")), s);
    natural_sort(lost, "Reference");
    json_array_extend(rows, lost);
}

/* Other output is used by scripts that export each listed volume, so it has no unavailable copies. */
static bool shows_state(const struct args *args)
{
    const char *format = args_str(args, "format");

    if (*format == '\0' || strcmp(format, "table") == 0)
        return !args_bool(args, "quiet");
    return strstr(format, "json") != NULL || strstr(format, ".State") != NULL ||
           strstr(format, ".LastUsed") != NULL || strstr(format, ".Backup") != NULL;
}

/* @copy: the member "Primary" or "Standby" of @volume; NULL if it has no node yet. */
static json_t *replicated_row(const json_t *volume, const json_t *copy, const char *role)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf state = SW_BUF_INIT;
    json_auto_t *node =
        json_pack("{s:s,s:s}", "ID", js_str(copy, "NodeID"), "Hostname", js_str(copy, "Hostname"));
    json_auto_t *listed = json_pack("{s:s,s:[]}", "Name", js_str(volume, "Name"), "Users");
    size_t n_users =
        copy != NULL && copy == js_get(volume, "Standby") ? 0 : js_len(volume, "Services");
    json_t *row;

    js_set_int(listed, "Size", js_get(volume, "Used") != NULL ? js_int(volume, "Used") : -1);
    js_set_int(listed, "UserCount", (int64_t)n_users);
    for (size_t i = 0; i < n_users; i++)
        json_array_append_new(js_get(listed, "Users"),
                              json_pack("{s:O,s:b}", "Name",
                                        json_array_get(js_get(volume, "Services"), i), "Running",
                                        true));
    sw_buf_printf(&state, "%s%s", role, js_str(volume, "State"));
    if (js_get(volume, "SyncedPercent") != NULL && js_is(volume, "State", "syncing"))
        sw_buf_printf(&state, " %d%%", (int)js_int(volume, "SyncedPercent"));
    row = volume_row(node, listed, NULL);
    js_set_str(row, "State", sw_buf_str(&state));
    js_set_str(row, "LastUsed", "");
    return row;
}

static int add_replicated(struct cli *cli, json_t *rows, const struct selection *s,
                          struct sw_err *err)
{
    json_auto_t *volumes = NULL;
    const json_t *volume;
    size_t i;

    if (volume_replicated_list(cli, &volumes, err) < 0)
        return err->code;
    json_array_foreach(volumes, i, volume)
    {
        const json_t *primary = js_get(volume, "Primary");
        const json_t *standby = js_get(volume, "Standby");

        if (!matches_filters(s, js_str(volume, "Name"), "driver=replicated") ||
            (!shows_state(s->args) && js_get(volume, "Used") == NULL))
            continue;
        if (primary != NULL || standby == NULL)
            json_array_append_new(
                rows, replicated_row(volume, primary, primary != NULL ? "primary, " : ""));
        if (standby != NULL && shows_state(s->args))
            json_array_append_new(rows, replicated_row(volume, standby, "standby, "));
    }
    return 0;
}

int volume_ls_all_nodes(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *rows = json_array();
    json_auto_t *filters = NULL;
    json_auto_t *nodes = NULL;
    json_auto_t *copies = NULL;
    SW_CLEANUP(sw_patterns_free_ptr) struct sw_patterns *names = sw_patterns_new();
    const struct selection selection = { args, names };
    const struct table *t = &table;

    if (cmd_filters(args, &filters, err) < 0 ||
        all_nodes_volumes(cli, filters, !args_bool(args, "quiet"), &nodes, err) < 0)
        return err->code;
    if (shows_state(args) && volume_copies_get(cli, NULL, &copies, err) < 0)
        return err->code;
    add_rows(rows, nodes, copies, &selection);
    if (add_replicated(cli, rows, &selection, err) < 0 || sw_patterns_check(names, err) < 0)
        return err->code;
    if (copies != NULL && snapshot_add_ages(cli, rows))
        t = &with_backups;
    return cmd_table(t, rows, args, err) < 0 ? err->code : all_nodes_report(nodes);
}
