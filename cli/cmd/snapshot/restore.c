/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/snapshot/snapshot.h"

#include <string.h>
#include <unistd.h>

#include "cli/client/poll.h"
#include "cli/client/process.h"
#include "cli/cmd/endpoint.h"
#include "cli/cmd/snapshot/call.h"
#include "cli/cmd/snapshot/restore_data.h"
#include "cli/cmd/swarm/setup.h"
#include "cli/cmd/swarm/swarm.h"
#include "cli/provision/destination.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/hostport.h"

#define JOIN_WAIT_NS (3600 * SW_NS_PER_S) /* for machines that the user joins by hand */
#define BASE_FDS     64

static int check_mapping(const char *value, struct sw_err *err)
{
    const char *equals = strchr(value, '=');

    if (equals == NULL || equals == value || equals[1] == '\0')
        return sw_err_set(err, SW_E_INVALID, "the format is FORMER-NODE=NEW-NODE");
    return 0;
}

const struct option snapshot_restore_options[] = {
    OPTION_STRING("advertise-addr", 0, "Advertised address (format: \"<ip|interface>[:port]\")"),
    { "at", 0, OPT_STRING, "backup", "ID of the backup, instead of the newest", NULL, NULL, false },
    OPTION_STRING("data-path-addr", 0,
                  "Address or interface to use for data path traffic (format: \"<ip|interface>\")"),
    { "key-file", 0, OPT_STRING, "file", "Read the recovery key from a file (\"-\" for STDIN)",
      NULL, NULL, false },
    { "listen-addr", 0, OPT_STRING, "node-addr",
      "Listen address (format: \"<ip|interface>[:port]\")", "0.0.0.0:2377", NULL, false },
    { "map", 0, OPT_LIST, NULL, "Choose the machine that replaces a node (\"former=new\")", NULL,
      check_mapping, false },
    { "nodes", 0, OPT_UINT, NULL, "Wait until this many machines have joined", NULL, NULL, false },
    OPTION_LIST("skip", 0, "Leave out a volume or image"),
    OPTION_BOOL("take-over", 0, "The former cluster is gone: release what a restore holds"),
    SETUP_OPTIONS,
    SETUP_OPTION_PACKAGE,
    OPTION_END,
};

const char snapshot_restore_more[] =
    "With hosts, it installs swarmd on them over SSH and selects a context for the new\n"
    "cluster. Without, it restores onto the current daemon, which must be in no swarm.\n"
    "After a failure, the command can be repeated.\n"
    "\n"
    "The former nodes are never contacted. Alerts, jobs, backups, services on outside\n"
    "storage, floating addresses, certificate orders and the tasks' connections to the\n"
    "outside wait for \"snapshot release\".";

const char snapshot_release_more[] =
    "HOLD is alerts, jobs, backups, storage, addresses, certificates, egress or\n"
    "missing-data. The default is all but missing-data, which lets tasks start although\n"
    "their volumes were not restored. Shut the former cluster down first.";

struct restore {
    struct cli *cli;
    const struct args *args;
    struct restore_source source;
    struct setup setup;
    char *first_host; /* NULL: the current daemon */
    struct strv other_hosts;
    struct machine *machine;         /* of @first_host */
    struct machine **other_machines; /* of @other_hosts; NULL until they are added */
    json_t *status;                  /* GET /restore; NULL until the cluster exists */
};

static void restore_fini(struct restore *r)
{
    json_decref(r->source.key);
    pb_free(r->source.manifest);
    json_decref(r->status);
    for (size_t i = 0; r->other_machines != NULL && i < r->other_hosts.n; i++)
        machine_free(r->other_machines[i]);
    sw_free(r->other_machines);
    machine_free(r->machine);
    setup_fini(&r->setup);
    strv_fini(&r->other_hosts);
    sw_free(r->first_host);
}

static int read_status(struct restore *r, struct sw_err *err)
{
    json_t *status = NULL;

    if (cli_get(r->cli, "/restore", &status, err) < 0)
        return err->code;
    json_decref(r->status);
    r->status = status;
    return 0;
}

static bool is_one_address(const char *text)
{
    struct sw_hostport parts;
    struct sw_err ignored;
    struct sw_ip ip;

    return sw_ip_parse(text, &ip) ||
           (sw_hostport_parse(text, 1, &parts, &ignored) == 0 && sw_ip_parse(parts.host, &ip));
}

static int read_arguments(struct restore *r, struct sw_err *err)
{
    const struct args *args = r->args;

    if (!args_set(args, "key-file"))
        return sw_err_set(err, SW_E_INVALID, "--key-file is required");
    if (strcmp(args_str(args, "key-file"), "-") == 0 &&
        strcmp(args_str(args, "sudo-password-file"), "-") == 0)
        return sw_err_set(
            err, SW_E_INVALID,
            "only one of --key-file and --sudo-password-file can read standard input");
    if (args->pos.n > 1 && (is_one_address(args_str(args, "advertise-addr")) ||
                            is_one_address(args_str(args, "data-path-addr"))))
        return sw_err_set(
            err, SW_E_INVALID,
            "with several hosts, --advertise-addr and --data-path-addr must name an interface");
    for (size_t i = 0; i < args->pos.n; i++) {
        char *host = NULL;

        if (destination_parse(args->pos.v[i], i == 0 ? &r->first_host : &host, err) < 0)
            return err->code;
        if (i > 0)
            strv_take(&r->other_hosts, host);
    }
    if (snapshot_key_read(args_str(args, "key-file"), &r->source.key, err) < 0)
        return err->code;
    return setup_init(&r->setup, args, err);
}

/* ---- the first manager ---- */

/* A repetition continues with the same backup, even if the former cluster has made a newer one since. */
static int find_earlier_attempt(struct restore *r, struct sw_err *err)
{
    const char *wanted = args_str(r->args, "at");
    json_auto_t *info = NULL;
    const char *id;

    if (cli_get(r->cli, "/info", &info, err) < 0)
        return err->code;
    if (js_is(info, "Swarm.LocalNodeState", "inactive"))
        return 0;
    if (read_status(r, err) < 0) {
        if (err->code != SW_E_NOT_FOUND)
            return sw_err_wrap(err, "%s is already part of a swarm", js_str(info, "Name"));
        return sw_err_set(err, SW_E_PRECONDITION,
                          "%s is already part of a swarm: a restore needs empty machines",
                          js_str(info, "Name"));
    }
    id = js_str(r->status, "BackupID");
    if (strncmp(id, wanted, strlen(wanted)) != 0 && strncmp(id, wanted, strlen(id)) != 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "this swarm comes from backup %s: for another one, run \"swarm leave "
                          "--force\" on its machines first",
                          id);
    return 0;
}

static int send_state(struct restore *r, const char *advertise_addr, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    sw_buf_puts(&url, "/swarm/restore");
    url_query(&url, "backupID", r->source.manifest->id);
    url_query(&url, "advertiseAddr", advertise_addr);
    url_query(&url, "dataPathAddr", args_str(r->args, "data-path-addr"));
    url_query(&url, "listenAddr", args_str(r->args, "listen-addr"));
    return restore_send_item(&r->source, r->source.manifest->state, sw_buf_str(&url), err);
}

static int create_cluster(struct restore *r, struct sw_err *err)
{
    int rc = send_state(r, args_str(r->args, "advertise-addr"), err);

    /* As "init HOST" does on a machine with several addresses. */
    if (rc < 0 && r->machine != NULL && !args_set(r->args, "advertise-addr") &&
        strstr(err->msg, "could not choose an IP address") != NULL)
        rc = send_state(r, machine_address(r->machine), err);
    if (rc < 0)
        return swarm_hint_address(err);
    restore_say(stdout,
                "Services, networks, secrets and configs are restored. Tasks wait for the data.");
    return read_status(r, err);
}

/* The unlock key is shown at once, because a manager that restarts during the restore needs it. The
 * recovery key may have newer credentials, or another location, than the backup's own schedule. */
static int update_keys(struct restore *r, struct sw_err *err)
{
    json_auto_t *info = NULL;
    json_auto_t *body = NULL;

    if (cli_get(r->cli, "/info", &info, err) < 0)
        return err->code;
    if (js_bool(info, "Swarm.Cluster.Spec.EncryptionConfig.AutoLockManagers") &&
        swarm_say_unlock_key(r->cli, err) < 0)
        return err->code;
    body =
        json_pack("{s:O,s:s}", "Variables", r->source.key, "NodeID", js_str(info, "Swarm.NodeID"));
    return snapshot_call(r->cli->client, "schedule", body, NULL, NULL, err);
}

static int restore_state(struct restore *r, struct sw_err *err)
{
    const Swarm__V1__Manifest *manifest;

    if (r->machine != NULL &&
        machine_step(r->machine, MACHINE_WORDS("install-restic"), NULL, NULL, err) < 0)
        return sw_err_wrap(err, "%s", r->first_host);
    if (restore_read_manifest(
            &r->source, r->status != NULL ? js_str(r->status, "BackupID") : args_str(r->args, "at"),
            err) < 0)
        return err->code;
    manifest = r->source.manifest;
    restore_say(stdout, "%s backup %s of %.19sZ%s.",
                r->status != NULL ? "Continuing with" : "Restoring", manifest->id,
                manifest->created_at, manifest->complete ? "" : ", which is partial");
    if (r->status == NULL && create_cluster(r, err) < 0)
        return err->code;
    return update_keys(r, err);
}

/* ---- the other machines ---- */

static bool is_ready(const json_t *node)
{
    return js_is(node, "Status.State", "ready") &&
           (!js_is(node, "Spec.Role", "manager") ||
            js_is(node, "ManagerStatus.Reachability", "reachable"));
}

struct joining {
    struct cli *cli;
    size_t count;
};

static int check_nodes(void *arg, struct sw_err *err)
{
    const struct joining *j = arg;
    json_auto_t *nodes = NULL;
    size_t ready = 0;

    if (cli_get(j->cli, "/nodes", &nodes, err) < 0)
        return poll_request_failed(err);
    while (ready < json_array_size(nodes) && is_ready(json_array_get(nodes, ready)))
        ready++;
    if (ready < json_array_size(nodes))
        (void)sw_err_set(err, SW_E_DEADLINE, "node %s is not ready",
                         js_str(json_array_get(nodes, ready), "Description.Hostname"));
    else if (ready < j->count)
        (void)sw_err_set(err, SW_E_DEADLINE, "only %zu of %zu machines have joined", ready,
                         j->count);
    else
        return 0;
    return POLL_PENDING;
}

/* Waits until there are at least @count nodes, and all are ready in their roles. */
static int wait_for_nodes(struct restore *r, size_t count, int64_t timeout_ns, struct sw_err *err)
{
    const struct poll_options poll = { .check = check_nodes,
                                       .arg = &(struct joining){ r->cli, count },
                                       .deadline_ns = sw_mono_ns() + timeout_ns };

    return poll_until(&poll, err);
}

/* The logins stay open, because only the plan tells which programs each machine needs. */
static int add_other_hosts(struct restore *r, struct sw_err *err)
{
    if (r->other_hosts.n == 0)
        return 0;
    sw_fd_allow(BASE_FDS + PROCESS_FDS * (unsigned)r->other_hosts.n);
    r->other_machines = cli_alloc(r->other_hosts.n * sizeof(struct machine *));
    return node_add_machines(r->cli, r->args, &r->setup, &r->other_hosts, r->other_machines, err);
}

/* Return: borrowed; NULL unless the command names @host. */
static struct machine *find_machine(const struct restore *r, const char *host)
{
    for (size_t i = 0; i < r->other_hosts.n; i++)
        if (strcmp(host, r->other_hosts.v[i]) == 0)
            return r->other_machines[i];
    return r->first_host != NULL && strcmp(host, r->first_host) == 0 ? r->machine : NULL;
}

static int add_machines(struct restore *r, struct sw_err *err)
{
    const size_t count = args_uint(r->args, "nodes");
    json_auto_t *info = NULL;

    if (r->machine != NULL &&
        (init_remote_finish(r->cli, &r->setup, r->first_host, r->machine, err) < 0 ||
         add_other_hosts(r, err) < 0))
        return err->code;
    if (cli_get(r->cli, "/info", &info, err) < 0)
        return err->code;
    if ((size_t)js_int(info, "Swarm.Nodes") >= count)
        return wait_for_nodes(r, count, r->setup.timeout_ns, err);
    if (swarm_say_join(r->cli, js_str(info, "Swarm.NodeID"), true, false, err) < 0)
        return err->code;
    restore_say(stdout, "Waiting until the swarm has %zu nodes.", count);
    return wait_for_nodes(r, count,
                          args_set(r->args, "timeout") ? r->setup.timeout_ns : JOIN_WAIT_NS, err);
}

static int make_plan(struct restore *r, struct sw_err *err)
{
    const struct strv *map = args_list(r->args, "map");
    json_auto_t *body = json_pack("{s:o}", "Volumes", restore_list_volumes(&r->source));
    const json_t *node;
    size_t i;

    for (i = 0; i < map->n; i++)
        js_map_set(js_obj(body, "Map"), map->v[i]);
    if (cmd_post(r->cli, "/restore/plan", body, err) < 0 || read_status(r, err) < 0)
        return err->code;
    json_array_foreach(js_get(r->status, "Nodes"), i, node)
    {
        restore_say(stdout, "%s replaces the %s %s.", js_str(node, "Target.Hostname"),
                    js_bool(node, "Manager") ? "manager" : "worker", js_str(node, "Hostname"));
    }
    return 0;
}

static bool replaces_any(const json_t *status, const json_t *node, const char *property)
{
    const json_t *former;
    size_t i;

    json_array_foreach(js_get(status, "Nodes"), i, former)
    {
        if (js_bool(former, property) && js_is(former, "Target.NodeID", js_str(node, "ID")))
            return true;
    }
    return false;
}

/* A failure is only a warning, because the data and the other services do not depend on these steps. */
static void prepare_for_role(struct restore *r, const json_t *node)
{
    const char *host = cmd_label(js_get(node, "Spec"), DESTINATION_LABEL);
    const bool manager =
        js_get(node, "ManagerStatus") != NULL || replaces_any(r->status, node, "Manager");
    const struct {
        bool needed;
        const char *step;
        const char *what;
    } programs[] = {
        { manager && !js_bool(node, "ManagerStatus.Leader"), "install-restic",
          "restic for backups" },
        { js_bool(r->status, "HTTPS") && (manager || replaces_any(r->status, node, "ProxyLabel")),
          "install-haproxy", "haproxy for HTTPS" },
        { js_bool(r->status, "Replication"), "install-replication",
          "drbd-utils for replicated volumes" },
    };
    struct machine *m = find_machine(r, host);
    struct sw_err err;

    for (size_t i = 0; i < SW_ARRAY_LEN(programs); i++) {
        if (!programs[i].needed)
            continue;
        if (m == NULL)
            restore_say(stdout, "Make sure that %s has %s.", js_str(node, "Description.Hostname"),
                        programs[i].what);
        else if (machine_step(m, MACHINE_WORDS(programs[i].step), NULL, NULL, &err) < 0)
            restore_say(stderr, "WARNING: %s needs %s: %s", host, programs[i].what, err.msg);
    }
    if (manager && m != NULL)
        setup_allow_user_or_warn(m);
}

static int prepare_for_roles(struct restore *r, struct sw_err *err)
{
    json_auto_t *nodes = NULL;

    if (cli_get(r->cli, "/nodes", &nodes, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(nodes); i++)
        prepare_for_role(r, json_array_get(nodes, i));
    return 0;
}

/* Managers are added last, so that the loss of a machine during the transfer cannot cost the quorum. */
static int finish(struct restore *r, struct sw_err *err)
{
    json_auto_t *body =
        json_pack("{s:I}", "Generation", (json_int_t)js_int(r->status, "Generation"));
    json_auto_t *egress = json_pack("{s:[s]}", "Holds", "egress");
    struct sw_err ignored;
    const json_t *node;
    size_t i;

    json_array_foreach(js_get(r->status, "Nodes"), i, node)
    {
        if (js_bool(node, "Manager") && setup_label_node(r->cli, js_str(node, "Target.NodeID"),
                                                         NULL, &(struct strv){ 0 }, true, err) < 0)
            return err->code;
    }
    if (wait_for_nodes(r, 0, r->setup.timeout_ns, err) < 0 ||
        (r->machine != NULL && init_remote_select(r->cli, r->first_host, NULL, err) < 0))
        return err->code;
    /* A task may connect as soon as it starts. If this fails, the release of all holds follows. */
    if (args_bool(r->args, "take-over"))
        (void)cmd_post(r->cli, "/restore/release", egress, &ignored);
    return cmd_post(r->cli, "/restore/finish", body, err);
}

/* ---- the commands ---- */

static int show_holds(struct cli *cli, struct sw_err *err)
{
    json_auto_t *status = NULL;
    const json_t *volume;
    size_t i;

    if (cli_get(cli, "/restore", &status, err) < 0)
        return err->code;
    json_array_foreach(js_get(status, "Missing"), i, volume)
    {
        restore_say(stderr, "WARNING: %s of %s %s", js_str(volume, "Subject"),
                    js_str(volume, "Hostname"), js_str(volume, "Reason"));
    }
    if (js_len(status, "Held") > 0)
        restore_say(stdout, "Note: %s.", js_str(status, "Problem"));
    else
        restore_say(stdout, "Nothing is held.");
    return 0;
}

static int release(struct cli *cli, const struct strv *names, struct sw_err *err)
{
    json_auto_t *body = json_pack("{s:o}", "Holds", js_strings(names));

    return cmd_post(cli, "/restore/release", body, err) < 0 ? err->code : show_holds(cli, err);
}

int snapshot_run_release(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return release(cli, &args->pos, err);
}

int snapshot_run_restore(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(restore_fini)
    struct restore r = { .cli = cli,
                         .args = args,
                         .source = { .cli = cli, .skipped = args_list(args, "skip") } };

    if (read_arguments(&r, err) < 0)
        return err->code;
    if (r.first_host != NULL &&
        init_remote_prepare(cli, args, &r.setup, r.first_host, &r.machine, err) < 0)
        return sw_err_wrap(err, "%s", r.first_host);
    if (find_earlier_attempt(&r, err) < 0)
        return err->code;
    if (js_bool(r.status, "Finished")) {
        restore_say(stdout, "Backup %s was already restored here. No data was changed.",
                    js_str(r.status, "BackupID"));
    } else if (restore_state(&r, err) < 0 || add_machines(&r, err) < 0 || make_plan(&r, err) < 0 ||
               prepare_for_roles(&r, err) < 0 || restore_send_data(&r.source, r.status, err) < 0 ||
               finish(&r, err) < 0) {
        if (r.status != NULL)
            restore_say(stderr, "The restore has not finished. Repeat the command to continue it.");
        return err->code;
    } else {
        restore_say(stdout, "Backup %s is restored. Its services start, unless they were stopped.",
                    js_str(r.status, "BackupID"));
    }
    if (r.first_host != NULL && !js_bool(r.status, "Finished") &&
        endpoint_host_variable() == NULL && cmd_getenv(NULL, "DOCKER_CONTEXT") == NULL)
        restore_say(
            stdout,
            "The current context is the restored cluster; \"%s context ls\" lists the others.",
            cli->program);
    return args_bool(args, "take-over") ? release(cli, &(struct strv){ 0 }, err)
                                        : show_holds(cli, err);
}
