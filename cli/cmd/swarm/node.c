/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>
#include <strings.h>

#include "cli/cmd/common.h"
#include "cli/cmd/names.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/pretty.h"
#include "cli/cmd/resource/volume_cluster.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/swarm/node.h"
#include "cli/cmd/swarm/node_programs.h"
#include "cli/cmd/swarm/setup.h"
#include "cli/cmd/verdict/drain.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/provision/destination.h"
#include "cli/render/escape.h"
#include "cli/render/human.h"
#include "common/base/macro.h"

#define PROBLEMS_PRINTED 10

static const struct table_column columns[] = {
    { "ID", "ID" },
    { "Hostname", "HOSTNAME" },
    { "Status", "STATUS" },
    { "Availability", "AVAILABILITY" },
    { "ManagerStatus", "MANAGER STATUS" },
    { "EngineVersion", "ENGINE VERSION" },
    { "TLSStatus", "TLS STATUS" },
};
/* The star that marks this node is part of the ID cell, as a blank is for the others. */
static const struct table node_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.ID}} {{if .Self}}*{{else}} {{end}}\t{{.Hostname}}\t{{.Status}}\t{{.Availability}}\t"
    "{{.ManagerStatus}}\t{{.EngineVersion}}",
    "ID",
};

static char *capital(const char *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    human_state(&b, s);
    return cli_take(&b);
}

static const char *tls_status(const json_t *node, const json_t *root)
{
    const json_t *theirs = js_get(node, "Description.TLSInfo");

    if (root == NULL || theirs == NULL || json_object_size(theirs) == 0)
        return "Unknown";
    return json_equal(theirs, root) ? "Ready" : "Needs Rotation";
}

/* The MANAGER STATUS column, such as "Leader" or "Reachable (disk nearly full)"; "" for a
 * worker. */
static char *manager_status(const json_t *node)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const char *trouble = js_str(node, "ManagerStatus.Message");

    if (js_bool(node, "ManagerStatus.Leader"))
        sw_buf_puts(&b, "Leader");
    else
        human_state(&b, js_str(node, "ManagerStatus.Reachability"));
    if (trouble[0] != '\0')
        sw_buf_printf(&b, " (%s)", trouble);
    return cli_take(&b);
}

/* The STATUS column, such as "Ready" or "Ready (disk-full)". It names the problems that prevent
 * tasks. */
static char *status_of(const json_t *node)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    json_auto_t *named = json_object();
    size_t i;
    json_t *p;

    human_state(&b, js_bool(node, "Status.Unconfirmed") ? "unknown" : js_str(node, "Status.State"));
    json_array_foreach(js_get(node, "Status.Problems"), i, p)
    {
        const char *kind = js_str(p, "Kind");

        if (json_array_size(js_get(p, "Prevents")) == 0 || json_object_get(named, kind) != NULL)
            continue;
        sw_buf_printf(&b, "%s%s", json_object_size(named) == 0 ? " (" : ",", kind);
        json_object_set_new(named, kind, json_true());
    }
    if (json_object_size(named) > 0)
        sw_buf_putc(&b, ')');
    return cli_take(&b);
}

/* Prints the messages of the first few problems. One cause can affect thousands of nodes. */
static void print_problems(const json_t *nodes)
{
    size_t count = 0;
    size_t i, k;
    json_t *node, *p;

    (void)fflush(stdout);
    json_array_foreach(nodes, i, node)
    {
        json_array_foreach(js_get(node, "Status.Problems"), k, p)
        {
            if (count++ < PROBLEMS_PRINTED)
                escape_print_line(stderr, "WARNING: %s: %s", js_str(node, "Description.Hostname"),
                                  js_str(p, "Message"));
        }
    }
    if (count > PROBLEMS_PRINTED)
        fprintf(stderr, "WARNING: %zu more problems; see \"swarm node inspect\"\n",
                count - PROBLEMS_PRINTED);
}

static json_t *row_of(const json_t *node, const char *self, const json_t *tls_root)
{
    json_t *row = json_object();

    js_set_str(row, "ID", js_str(node, "ID"));
    js_set_str(row, "Hostname", js_str(node, "Description.Hostname"));
    row_take(row, "Status", status_of(node));
    row_take(row, "Availability", capital(js_str(node, "Spec.Availability")));
    row_take(row, "ManagerStatus", manager_status(node));
    js_set_str(row, "EngineVersion", js_str(node, "Description.Engine.EngineVersion"));
    js_set_str(row, "TLSStatus", tls_status(node, tls_root));
    js_set_bool(row, "Self", strcmp(self, js_str(node, "ID")) == 0);
    return row;
}

static int run_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *filters = NULL;
    json_auto_t *nodes = NULL;
    json_auto_t *info = NULL;
    json_auto_t *rows = json_array();
    size_t i;
    json_t *n;

    if (cmd_filters(args, &filters, err) < 0 || cmd_list(cli, "/nodes", filters, &nodes, err) < 0)
        return err->code;
    if (json_array_size(nodes) > 0 && !args_bool(args, "quiet") &&
        cli_get(cli, "/info", &info, err) < 0)
        return err->code;
    natural_sort(nodes, "Description.Hostname");
    json_array_foreach(nodes, i, n)
    {
        json_array_append_new(
            rows, row_of(n, js_str(info, "Swarm.NodeID"), js_get(info, "Swarm.Cluster.TLSInfo")));
    }
    if (cmd_table_configured(&node_table, rows, args, "nodesFormat", err) < 0)
        return err->code;
    if (!args_bool(args, "quiet") && !args_set(args, "format"))
        print_problems(nodes);
    return 0;
}

static int run_ps(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *filters = NULL;
    json_auto_t *tasks = json_array();
    size_t n = args->pos.n > 0 ? args->pos.n : 1;

    if (cmd_filters(args, &filters, err) < 0)
        return err->code;
    for (size_t i = 0; i < n; i++) {
        SW_CLEANUP(sw_free_ptr) char *id = NULL;
        json_auto_t *node = NULL;
        json_auto_t *some = NULL;

        if (names_self(cli, args->pos.n > 0 ? args->pos.v[i] : "self", &id, err) < 0 ||
            cmd_get(cli, "/nodes/", id, &node, err) < 0)
            return err->code;
        json_object_del(filters, "node");
        filters_set(filters, "node", js_str(node, "ID"));
        if (cmd_list(cli, "/tasks", filters, &some, err) < 0)
            return err->code;
        json_array_extend(tasks, some);
    }
    return tasks_print(cli, tasks, args, args_bool(args, "no-trunc"), err);
}

static int get_node(struct cli *cli, const char *name, struct sw_buf *raw, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *id = NULL;

    if (names_self(cli, name, &id, err) < 0)
        return err->code;
    return inspect_path(cli,
                        strcmp(cli->program, "docker") != 0 ? "/nodes/{}?software=1" : "/nodes/{}",
                        id, raw, err);
}

static int run_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return cmd_inspect(cli, args, (struct inspection){ NULL, get_node, node_pretty }, err);
}

/* Read a node, let @change edit its spec, write it back. @change: > 0 nothing to write. @id: of the
 * node, returned; NULL when there is none. */
static int edit_once(struct cli *cli, const char *name, const struct args *args,
                     int (*change)(json_t *spec, const struct args *args, struct sw_err *err),
                     char **id, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *node = NULL;
    json_auto_t *answer = NULL;
    int r;

    if (cmd_get(cli, "/nodes/", name, &node, err) < 0)
        return err->code;
    sw_free(*id);
    *id = cli_strdup(js_str(node, "ID"));
    r = change(js_obj(node, "Spec"), args, err);
    if (r != 0)
        return r;
    url_path(&url, "/nodes/", js_str(node, "ID"), "/update");
    sw_buf_printf(&url, "?version=%lld", (long long)js_int(node, "Version.Index"));
    if (cli_call(cli, "POST", sw_buf_str(&url), js_get(node, "Spec"), &answer, err) < 0)
        return err->code;
    cmd_warn_each(answer);
    /* The node was drained already, or the leader is older and has no warnings. */
    if (js_len(answer, "Warnings") == 0 && args_set(args, "availability") &&
        strcasecmp(args_str(args, "availability"), "drain") == 0)
        volume_move_warn_drain(cli, *id);
    return 0;
}

static int edit(struct cli *cli, const char *name, const struct args *args,
                int (*change)(json_t *spec, const struct args *args, struct sw_err *err), char **id,
                struct sw_err *err)
{
    unsigned tries = 0;
    int r;

    do
        r = edit_once(cli, name, args, change, id, err);
    while (cmd_lost_race(r, err, &tries));
    return r;
}

static int change_spec(json_t *spec, const struct args *args, struct sw_err *err)
{
    const struct strv *add = args_list(args, "label-add");
    const struct strv *rm = args_list(args, "label-rm");

    if (args_set(args, "role"))
        js_set_str(spec, "Role", args_str(args, "role"));
    if (args_set(args, "availability"))
        js_set_str(spec, "Availability", args_str(args, "availability"));
    for (size_t i = 0; i < add->n; i++)
        js_map_set(js_obj(spec, "Labels"), add->v[i]);
    for (size_t i = 0; i < rm->n; i++) {
        if (json_object_get(js_obj(spec, "Labels"), rm->v[i]) == NULL)
            return sw_err_set(err, SW_E_NOT_FOUND, "key %s doesn't exist in node's labels",
                              rm->v[i]);
        json_object_del(js_obj(spec, "Labels"), rm->v[i]);
    }
    return 0;
}

static int run_update(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    const bool drains = strcasecmp(args_str(args, "availability"), "drain") == 0;
    const bool waits = verdict_is_requested(args);
    json_auto_t *recorded = NULL;

    if (waits && !drains)
        return sw_err_set(err, SW_E_INVALID, "--wait and --wait-timeout need --availability drain");
    if (names_self(cli, args->pos.v[0], &name, err) < 0 ||
        (waits && drain_record(cli, name, &recorded, err) < 0) ||
        edit(cli, name, args, change_spec, &id, err) < 0)
        return err->code;
    printf("%s\n", args->pos.v[0]);
    (void)fflush(stdout);
    return waits ? drain_wait(cli, args, id, recorded) : 0;
}

static int to_manager(json_t *spec, const struct args *args, struct sw_err *err)
{
    (void)args;
    (void)err;
    if (js_is(spec, "Role", "manager"))
        return 1;
    js_set_str(spec, "Role", "manager");
    return 0;
}

static int to_worker(json_t *spec, const struct args *args, struct sw_err *err)
{
    (void)args;
    (void)err;
    if (js_is(spec, "Role", "worker"))
        return 1;
    js_set_str(spec, "Role", "worker");
    return 0;
}

/* An SSH context can use a manager only if the user has access to the socket there. */
static void remind_of_access(struct cli *cli, const char *id)
{
    SW_CLEANUP(sw_free_ptr) char *context = destination_of_url(cli->host);
    SW_CLEANUP(sw_free_ptr) char *destination = NULL;
    json_auto_t *node = NULL;
    struct sw_err ignored;

    if (context == NULL || cmd_get(cli, "/nodes/", id, &node, &ignored) < 0 ||
        destination_of_node(node, js_str(cli->managers, "User"), context, false, &destination,
                            &ignored) < 0)
        return;
    escape_printf(stderr,
                  "To use this manager when another is down, your user needs access to it:\n"
                  "    swarm node add --manager %s\n",
                  destination);
}

static int run_promote(struct cli *cli, const struct args *args, struct sw_err *err)
{
    for (size_t i = 0; i < args->pos.n; i++) {
        const char *name = args->pos.v[i];
        SW_CLEANUP(sw_free_ptr) char *id = NULL;
        int r = edit(cli, name, args, to_manager, &id, err);

        if (r < 0)
            return r;
        if (r > 0) {
            printf("Node %s is already a manager.\n", id);
            continue;
        }
        printf("Node %s promoted to a manager in the swarm.\n", name);
        (void)fflush(stdout);
        remind_of_access(cli, id);
    }
    node_programs_remind(cli);
    return 0;
}

static int run_demote(struct cli *cli, const struct args *args, struct sw_err *err)
{
    for (size_t i = 0; i < args->pos.n; i++) {
        const char *name = args->pos.v[i];
        SW_CLEANUP(sw_free_ptr) char *id = NULL;
        int r = edit(cli, name, args, to_worker, &id, err);

        if (r < 0)
            return r;
        if (r > 0)
            printf("Node %s is already a worker.\n", id);
        else
            printf("Manager %s demoted in the swarm.\n", name);
    }
    return 0;
}

static int remove_one(struct cli *cli, const struct args *args, const char *name,
                      struct sw_err *err)
{
    return cmd_delete(cli, "/nodes/", name, args_bool(args, "force") ? "?force=1" : "", err);
}

static const struct option update_options[] = {
    OPTION_STRING("availability", 0, "Availability of the node (\"active\", \"pause\", \"drain\")"),
    OPTION_LIST("label-add", 0, "Add or update a node label (\"key=value\")"),
    OPTION_LIST("label-rm", 0, "Remove a node label if exists"),
    OPTION_STRING("role", 0, "Role of the node (\"worker\", \"manager\")"),
    VERDICT_OPTIONS("Fail unless the drain ends and the replacements of the tasks run"),
    OPTION_END,
};
static const struct option rm_options[] = {
    OPTION_BOOL("force", 'f', "Force remove a node from the swarm"),
    OPTION_END,
};

const struct command cmd_node[] = {
    { .name = "add",
      .usage = "[OPTIONS] USER@HOST [USER@HOST...]",
      .summary = "Install swarmd on one or more machines over SSH and join them to the swarm",
      .more = node_add_more,
      .options = node_add_options,
      .run = node_add_run },
    { .name = "demote",
      .usage = "NODE [NODE...]",
      .summary = "Demote one or more nodes from manager in the swarm",
      .run = run_demote },
    { .name = "grant",
      .usage = "[OPTIONS] USER [NODE...]",
      .summary = "Give another person access to the nodes, over SSH",
      .more = node_grant_more,
      .options = node_grant_options,
      .run = node_grant_run },
    { .name = "inspect",
      .usage = "[OPTIONS] self|NODE [NODE...]",
      .summary = "Display detailed information on one or more nodes",
      .options = cmd_pretty_options,
      .run = run_inspect },
    { .name = "install",
      .usage = "[OPTIONS] [NODE...]",
      .summary = "Install HAProxy, restic and DRBD on the nodes that lack them, over SSH",
      .more = node_install_more,
      .options = node_install_options,
      .run = node_install_run },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List nodes in the swarm",
      .options = cmd_ls_options,
      .run = run_ls },
    { .name = "ping",
      .usage = "[OPTIONS] self|NODE [NODE...]",
      .summary = "Probe the overlay's paths from the first node to the others, by default to all",
      .options = cmd_format_options,
      .run = node_ping_run },
    { .name = "promote",
      .usage = "NODE [NODE...]",
      .summary = "Promote one or more nodes to manager in the swarm",
      .run = run_promote },
    { .name = "ps",
      .usage = "[OPTIONS] [NODE...]",
      .summary = "List tasks running on one or more nodes, defaults to current node",
      .options = task_ps_options,
      .run = run_ps },
    { .name = "reboot",
      .usage = "[OPTIONS] NODE... | --all",
      .summary = "Reboot one node after the other over SSH",
      .more = node_reboot_more,
      .options = node_reboot_options,
      .max = CMD_ANY,
      .run = node_reboot_run },
    { .name = "reset",
      .usage = "[OPTIONS] USER@HOST [USER@HOST...]",
      .summary = "Delete the swarm, containers, images and volumes on machines, over SSH",
      .more = node_reset_more,
      .options = node_reset_options,
      .run = node_reset_run },
    { .name = "revoke",
      .usage = "[OPTIONS] USER [NODE...]",
      .summary = "Remove a person's access to the nodes, over SSH",
      .more = node_revoke_more,
      .options = node_revoke_options,
      .run = node_revoke_run },
    { .name = "rm",
      .aliases = "remove",
      .usage = "[OPTIONS] NODE [NODE...]",
      .summary = "Remove one or more nodes from the swarm",
      .options = rm_options,
      .run_each = remove_one },
    { .name = "update",
      .usage = "[OPTIONS] NODE",
      .summary = "Update a node",
      .options = update_options,
      .run = run_update },
    { .name = "upgrade",
      .usage = "[OPTIONS] [PACKAGE] [NODE...]",
      .summary = "Upgrade swarmd on one node after the other over SSH",
      .more = node_upgrade_more,
      .options = node_upgrade_options,
      .run = node_upgrade_run },
    { .name = NULL },
};
