/* SPDX-License-Identifier: Apache-2.0
 *
 * A request that fails is a fact like any other, so only invalid arguments end the command early. */
#include "cli/cmd/system/system.h"

#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/concurrent/prefetch.h"
#include "cli/client/os.h"
#include "cli/client/process.h"
#include "cli/cmd/common.h"
#include "cli/cmd/names.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/snapshot/call.h"
#include "cli/cmd/system/doctor_report.h"
#include "cli/doctor/doctor.h"
#include "cli/render/gojson.h"
#include "common/base/macro.h"

#define BATCH_NODES   64u /* that the leader asks at the same time */
#define REPORT_NODES  16u /* the same, if they send their logs */
#define LOCAL_PING_MS 5000
#define REQUEST_MS    30000 /* longer than the daemon's deadlines; enough to type an SSH password */
#define DEFAULT_HOST  "unix:///run/swarm/swarm.sock"

#define PROBLEMS_PATH   "/problems"
#define SERVICES_PATH   "/services?status=true"
#define BACKUPS_PATH    "/snapshots/schedule"
#define REPLICATED_PATH "/replicated-volumes?unconverted=1"
#define IMPACT_PATH     "/nodes/failure/impact"

const struct option doctor_options[] = {
    { "format", 0, OPT_STRING, NULL, "Output format: \"text\" or \"json\"", "text", NULL, false },
    OPTION_BOOL("local", 0, "Check only the daemon's own node, without asking the leader"),
    OPTION_STRING("report", 0, "Write a fault report to this file (\"-\" for standard output)"),
    OPTION_END,
};

const char doctor_more[] =
    "Checks the kernel, cgroups, disk, firewall, ports between nodes, MTU,\n"
    "certificates, quorum and versions, and lists the problems that \"swarm status\"\n"
    "shows. Each finding comes with a command that fixes it or shows more. The checks\n"
    "change nothing. On a manager, it also shows what the failure of each node would\n"
    "affect, which does not change the exit status.\n"
    "\n"
    "On a manager, it checks the whole swarm or the given nodes. On a worker, without\n"
    "a leader, or without a running swarmd, it checks what it can of this node and\n"
    "lists what it could not check.\n"
    "\n"
    "Exit status: 0 if there is no finding, 1 if there is one, and 2 if there is none\n"
    "but something could not be checked.\n"
    "\n"
    "With --report, it writes the findings, versions, state, daemon logs and network\n"
    "state to a JSON file instead, and exits with 0 if that succeeds. The file has no\n"
    "secrets, tokens, variables, arguments, labels or driver options.";

/* Add the one node of a report that is made without the leader. Return: it, borrowed. */
static json_t *add_own_node(json_t *facts, const char *id, const char *name)
{
    json_t *node = json_object();

    js_set_str(node, "ID", id);
    js_set_str(node, "Description.Hostname", name);
    js_set_bool(node, "Selected", true);
    json_array_append_new(js_arr(facts, "Nodes"), node);
    return node;
}

/* ---- without a daemon ---- */

/* Run the startup checks of the swarmd that is installed beside this program. */
static json_t *startup_checks(void)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *swarmd = NULL;
    char self[PATH_MAX] = "";
    struct sw_err ignored;

    if (!os_program_path(self))
        return NULL;
    swarmd = cli_printf("%s/swarmd", dirname(self));
    if (access(swarmd, X_OK) < 0 || process_ask((const char *const[]){ swarmd, "--check", NULL },
                                                NULL, "", &output, &ignored) < 0)
        return NULL;
    return json_loadb(sw_buf_str(&output), output.len, 0, NULL);
}

static void collect_without_daemon(const struct cli *cli, json_t *facts, const struct sw_err *why)
{
    bool remote = !text_prefix(cli->host, "unix://");
    char name[_POSIX_HOST_NAME_MAX + 1] = "";
    json_t *node, *items;

    row_take(facts, "Daemon.Error", cli_strndup(why->msg, strcspn(why->msg, "\n")));
    js_set_bool(facts, "Daemon.Denied", why->code == SW_E_PERMISSION);
    js_set_bool(facts, "Daemon.Remote", remote);
    (void)gethostname(name, sizeof(name) - 1);
    node = add_own_node(facts, "", remote ? cli->host : name);
    /* The daemon of another socket has options that are not known here. */
    items = geteuid() == 0 && strcmp(cli->host, DEFAULT_HOST) == 0 ? startup_checks() : NULL;
    if (items != NULL)
        js_set(node, "Facts.Machine.Items", items);
}

/* ---- one node ---- */

static void set_error(json_t *node, const struct sw_err *err)
{
    js_set_str(node, "Reason", "failed");
    js_set_str(node, "Error", err->msg);
}

static void collect_own_node(struct client *c, bool details, json_t *facts)
{
    json_t *node =
        add_own_node(facts, js_str(facts, "Info.Swarm.NodeID"), js_str(facts, "Info.Name"));
    json_t *own = NULL;
    struct sw_err err;

    js_set_str(node, "Description.Engine.EngineVersion", js_str(facts, "Info.ServerVersion"));
    if (client_call(c, "POST", details ? "/diagnose?details=1" : "/diagnose", NULL, &own, &err) < 0)
        set_error(node, &err);
    else
        js_set(node, "Facts", own);
}

/* ---- the swarm ---- */

static int select_nodes(struct cli *cli, const struct strv *names, json_t *by_id,
                        struct sw_err *err)
{
    const char *id;
    json_t *node;

    json_object_foreach(by_id, id, node) js_set_bool(node, "Selected", names->n == 0);
    for (size_t i = 0; i < names->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        json_auto_t *found = NULL;

        if (names_self(cli, names->v[i], &name, err) < 0 ||
            cmd_get(cli, "/nodes/", name, &found, err) < 0)
            return err->code;
        node = json_object_get(by_id, js_str(found, "ID"));
        if (node != NULL)
            js_set_bool(node, "Selected", true);
    }
    return 0;
}

/* Add the leader's answers for the nodes in @batch to their objects. After one request has failed
 * with @failed, no further ones are sent, because each might take until its deadline. */
static void collect_batch(struct client *c, bool details, json_t *batch, json_t *by_id,
                          struct sw_err *failed)
{
    const char *path = details ? "/nodes/diagnose?details=1" : "/nodes/diagnose";
    json_auto_t *body = json_pack("{s:O}", "Nodes", batch);
    json_auto_t *answer = NULL;
    struct sw_err err;
    json_t *entry;
    size_t i;

    if (failed->code == 0 && client_call(c, "POST", path, body, &answer, &err) < 0)
        *failed = err;
    json_array_foreach(batch, i, entry)
    {
        json_t *node = json_object_get(by_id, js_str(entry, "ID"));

        if (failed->code != 0)
            set_error(node, failed);
        else
            json_object_update_missing(node, json_array_get(js_get(answer, "Nodes"), i));
    }
}

static int collect_nodes(struct cli *cli, const struct strv *names, bool details, json_t *nodes,
                         struct sw_err *err)
{
    json_auto_t *by_id = json_object();
    json_auto_t *batch = json_array();
    json_auto_t *plan = NULL;
    struct sw_err failed = { 0 };
    json_t *entry;
    size_t i;

    natural_sort(nodes, "Description.Hostname");
    json_array_foreach(nodes, i, entry) json_object_set(by_id, js_str(entry, "ID"), entry);
    if (select_nodes(cli, names, by_id, err) < 0)
        return err->code;
    plan = doctor_plan(nodes);
    json_array_foreach(plan, i, entry)
    {
        json_array_append(batch, entry);
        if (json_array_size(batch) < (details ? REPORT_NODES : BATCH_NODES) &&
            i + 1 < json_array_size(plan))
            continue;
        collect_batch(cli->client, details, batch, by_id, &failed);
        json_array_clear(batch);
    }
    return 0;
}

/* The leader reports either on all nodes or on one. */
static void collect_node_failure(struct client *c, json_t *facts, bool one_node)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const char *id = "";
    json_t *answer = NULL;
    struct sw_err err;
    json_t *node;
    size_t i;

    json_array_foreach(js_get(facts, "Nodes"), i, node)
    {
        if (one_node && js_bool(node, "Selected"))
            id = js_str(node, "ID");
    }
    path = cli_printf(IMPACT_PATH "%s%s", id[0] != '\0' ? "?node=" : "", id);
    if (client_call(c, "GET", path, NULL, &answer, &err) == 0)
        js_set(facts, "NodeFailure", answer);
    else
        js_set_str(facts, "NodeFailure.Error", err.msg);
}

/* A route is absent if backups are not scheduled, or if the cluster was not restored.
 * Neither is an error. */
static void collect_optional(struct client *c, json_t *facts, const char *name, const char *path)
{
    json_t *answer = NULL;
    struct sw_err err;

    if (client_call(c, "GET", path, NULL, &answer, &err) == 0)
        js_set(facts, name, answer);
    else if (err.code != SW_E_NOT_FOUND && err.code != SW_E_UNSUPPORTED)
        js_put(js_obj(facts, "Errors"), name, err.msg);
}

/* Any manager may become the leader and run restic, unless the repository is a directory on one of
 * them. A node without facts did not answer, which is reported already. */
static void collect_restic(struct client *c, json_t *facts)
{
    const char *only = js_str(facts, "Backups.NodeID");
    json_t *node;
    size_t i;

    json_array_foreach(js_get(facts, "Nodes"), i, node)
    {
        json_auto_t *body = json_pack("{s:s}", "NodeID", js_str(node, "ID"));
        struct sw_err err;

        if (js_get(node, "ManagerStatus") == NULL || js_get(node, "Facts") == NULL ||
            (*only != '\0' && strcmp(only, js_str(node, "ID")) != 0))
            continue;
        if (snapshot_call(c, "probe", body, NULL, NULL, &err) == 0)
            continue;
        js_set_str(node, "Restic.Error", err.msg);
        js_set_bool(node, "Restic.Unusable", err.code == SW_E_PRECONDITION || err.code == -EIO);
    }
}

static void collect_data(struct client *c, json_t *facts)
{
    collect_optional(c, facts, "Services", SERVICES_PATH);
    collect_optional(c, facts, "Backups", BACKUPS_PATH);
    collect_optional(c, facts, "ReplicatedVolumes", REPLICATED_PATH);
    if (js_get(facts, "Backups") != NULL)
        collect_restic(c, facts);
}

static void prefetch_cluster(struct client *c)
{
    static const char *const paths[] = { PROBLEMS_PATH, SERVICES_PATH, BACKUPS_PATH,
                                         REPLICATED_PATH, IMPACT_PATH };

    for (size_t i = 0; i < SW_ARRAY_LEN(paths); i++)
        client_prefetch(c, paths[i]);
}

/* No check reads these. */
static void collect_for_report(struct client *c, json_t *facts)
{
    collect_optional(c, facts, "HTTPS", "/https");
    if (js_bool(facts, "HTTPS.Enabled"))
        collect_optional(c, facts, "Routes", "/routes");
    collect_optional(c, facts, "Addresses", "/addresses");
    collect_optional(c, facts, "Restore", "/restore");
    collect_optional(c, facts, "Certificates", "/certificates");
    collect_optional(c, facts, "VolumeMoves", "/nodes/volumes/moves");
    collect_optional(c, facts, "VolumeRestores", "/nodes/volumes/restores");
}

/* A manager's /info has an error of its own only while it knows no leader. Other errors, which come
 * from its node, do not keep the leader from answering. */
static bool has_no_leader(const json_t *swarm)
{
    return js_bool(swarm, "ControlAvailable") &&
           strstr(js_str(swarm, "Error"), "does not have a leader") != NULL;
}

/* Return: the nodes of the swarm; NULL if they cannot be listed, which is then noted in @facts. */
static json_t *list_nodes(struct client *c, json_t *facts)
{
    const json_t *swarm = js_get(facts, "Info.Swarm");
    json_t *nodes = NULL;
    struct sw_err err;

    if (js_is(swarm, "LocalNodeState", "inactive"))
        return NULL;
    if (js_bool(swarm, "ControlAvailable") &&
        client_call(c, "GET", "/nodes", NULL, &nodes, &err) == 0) {
        js_del(facts, "NoLeader"); /* one was elected while the request waited */
        return nodes;
    }
    if (js_bool(swarm, "ControlAvailable"))
        js_set_str(facts, "ClusterError", js_bool(facts, "NoLeader") ? "" : err.msg);
    else
        js_set_str(facts, "ClusterError", "this node is a worker, or its manager does not answer");
    return NULL;
}

static int collect(struct cli *cli, const struct args *args, json_t *facts, struct sw_err *err)
{
    bool details = args_set(args, "report");
    struct client *c = NULL;
    json_t *info = NULL;
    json_t *nodes;
    struct sw_err why;
    int r;

    if (cli_client(cli, &c, err) < 0)
        return err->code;
    client_set_timeout(c, text_prefix(cli->host, "unix://") ? LOCAL_PING_MS : REQUEST_MS);
    r = client_negotiate(c, &why);
    client_set_timeout(c, REQUEST_MS);
    if (r < 0 || client_call(c, "GET", "/info", NULL, &info, &why) < 0) {
        collect_without_daemon(cli, facts, &why);
        return 0;
    }
    js_set(facts, "Info", info);
    js_set_bool(facts, "NoLeader", has_no_leader(js_get(info, "Swarm")));
    nodes = args_bool(args, "local") ? NULL : list_nodes(c, facts);
    if (nodes != NULL) {
        js_set(facts, "Nodes", nodes);
        if (collect_nodes(cli, &args->pos, details, nodes, err) < 0)
            return err->code;
        js_set_bool(facts, "OnlyNamedNodes", args->pos.n > 0 && !details);
        if (args->pos.n == 0 && !details)
            prefetch_cluster(c);
        collect_optional(c, facts, "Problems", PROBLEMS_PATH);
        if (args->pos.n == 0 || details)
            collect_data(c, facts);
        if (details)
            collect_for_report(c, facts);
        else
            collect_node_failure(c, facts, args->pos.n == 1);
        return 0;
    }
    if (args->pos.n > 0 && js_get(facts, "ClusterError") == NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "this node is not part of a swarm, so it knows no nodes");
    collect_own_node(c, details, facts);
    if (js_bool(facts, "NoLeader") && !details && !args_bool(args, "local"))
        collect_optional(c, facts, "Problems", PROBLEMS_PATH);
    return 0;
}

static int write_report(struct cli *cli, const struct args *args, json_t *facts, struct sw_err *err)
{
    SW_CLEANUP(output_file_fini) struct output_file file = { 0 };
    const char *path = args_str(args, "report");

    if (output_file_open(&file, path, strcmp(path, "-") == 0 ? OUTPUT_DASH : OUTPUT_PRIVATE, err) <
            0 ||
        collect(cli, args, facts, err) < 0)
        return err->code;
    return doctor_report_write(cli->client, strcmp(cli->host, DEFAULT_HOST) == 0, facts, &file,
                               err);
}

int doctor_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    const char *format = args_str(args, "format");
    bool as_json = strcmp(format, "json") == 0;
    json_auto_t *facts = json_object();
    json_auto_t *report = NULL;

    if (!as_json && format[0] != '\0' && strcmp(format, "text") != 0)
        return sw_err_set(err, SW_E_INVALID, "invalid format \"%s\": use \"text\" or \"json\"",
                          format);
    if (args_bool(args, "local") && args->pos.n > 0)
        return sw_err_set(err, SW_E_INVALID, "--local cannot be combined with the names of nodes");
    if (args_set(args, "report"))
        return write_report(cli, args, facts, err);
    if (collect(cli, args, facts, err) < 0)
        return err->code;
    report = doctor_judge(facts);
    if (as_json) {
        gojson_compact(&out, report, false);
        sw_buf_putc(&out, '\n');
    } else {
        doctor_print(&out, report);
    }
    fputs(sw_buf_str(&out), stdout);
    return (int)doctor_status(report);
}
