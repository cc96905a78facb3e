/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/swarm/swarm.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/names.h"
#include "cli/cmd/option_map.h"
#include "cli/cmd/swarm/node_programs.h"
#include "cli/cmd/swarm/setup.h"
#include "common/base/macro.h"
#include "common/crypto/token.h"
#include "common/rules/service/volume.h"

#define TOKEN_FILE_MAX 4096
#define LISTEN         "0.0.0.0:2377"

void swarm_settings(json_t *spec, const struct args *args)
{
    static const struct option_map places[] = {
        { "task-history-limit", "Orchestration.TaskHistoryRetentionLimit", AS_INT },
        { "dispatcher-heartbeat", "Dispatcher.HeartbeatPeriod", AS_NS },
        { "cert-expiry", "CAConfig.NodeCertExpiry", AS_NS },
        { "snapshot-interval", "Raft.SnapshotInterval", AS_INT },
        { "max-snapshots", "Raft.KeepOldSnapshots", AS_INT },
        { "data-key-period", "EncryptionConfig.DataKeyRotationPeriod", AS_NS },
        { "autolock", "EncryptionConfig.AutoLockManagers", AS_BOOL },
    };

    option_map_apply(spec, args, places, SW_ARRAY_LEN(places));
}

int swarm_update(struct cli *cli, const json_t *cluster, const char *rotate, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    sw_buf_puts(&url, "/swarm/update");
    if (strcmp(rotate, "DataKeys") == 0)
        url_query(&url, "rotateDataKeys", "true");
    url_query(&url, "rotateManagerToken", strcmp(rotate, "Manager") == 0 ? "true" : "false");
    url_query(&url, "rotateManagerUnlockKey", strcmp(rotate, "Key") == 0 ? "true" : "false");
    url_query(&url, "rotateWorkerToken", strcmp(rotate, "Worker") == 0 ? "true" : "false");
    sw_buf_printf(&url, "&version=%lld", (long long)js_int(cluster, "Version.Index"));
    return cmd_post(cli, sw_buf_str(&url), js_get(cluster, "Spec"), err);
}

int swarm_say_join(struct cli *cli, const char *node_id, bool worker, bool manager,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *join = command_say(cli, "swarm join");
    json_auto_t *node = NULL;
    json_auto_t *cluster = NULL;

    if (cmd_get(cli, "/nodes/", node_id, &node, err) < 0 ||
        cli_get(cli, "/swarm", &cluster, err) < 0)
        return err->code;
    if (js_get(node, "ManagerStatus") == NULL)
        return 0;
    if (worker)
        printf(
            "To add a worker to this swarm, run the following command:\n\n    %s --token %s %s\n\n",
            join, js_str(cluster, "JoinTokens.Worker"), js_str(node, "ManagerStatus.Addr"));
    if (manager)
        printf("To add a manager to this swarm, run the following command:\n\n    %s --token %s "
               "%s\n\n",
               join, js_str(cluster, "JoinTokens.Manager"), js_str(node, "ManagerStatus.Addr"));
    return 0;
}

static void put_addresses(json_t *b, const struct args *args)
{
    js_set_str(b, "ListenAddr",
               args_set(args, "listen-addr") ? args_str(args, "listen-addr") : LISTEN);
    js_set_str(b, "AdvertiseAddr", args_str(args, "advertise-addr"));
    js_set_str(b, "DataPathAddr", args_str(args, "data-path-addr"));
}

static json_t *init_body(const struct args *args)
{
    json_t *b = json_object();
    const struct strv *pools = args_list(args, "default-addr-pool");
    json_t *list;

    put_addresses(b, args);
    js_set_int(b, "DataPathPort", args_int(args, "data-path-port"));
    js_set_bool(b, "ForceNewCluster", args_bool(args, "force-new-cluster"));
    js_set(b, "Spec.Labels", json_null());
    js_obj(b, "Spec.Orchestration");
    js_set_int(b, "Spec.Raft.ElectionTick", 0);
    js_set_int(b, "Spec.Raft.HeartbeatTick", 0);
    js_obj(b, "Spec.Dispatcher");
    js_obj(b, "Spec.CAConfig");
    js_obj(b, "Spec.TaskDefaults");
    js_set_bool(b, "Spec.EncryptionConfig.AutoLockManagers", false);
    swarm_settings(js_get(b, "Spec"), args);
    js_set_bool(b, "AutoLockManagers", args_bool(args, "autolock"));
    js_set_str(b, "Availability", args_str(args, "availability"));
    list = js_arr(b, "DefaultAddrPool");
    for (size_t i = 0; i < pools->n; i++) {
        SW_CLEANUP(strv_fini) struct strv parts = { 0 };

        text_split(pools->v[i], ',', &parts);
        for (size_t k = 0; k < parts.n; k++)
            js_append_str(list, parts.v[k]);
    }
    js_set_int(b, "SubnetSize",
               args_set(args, "default-addr-pool-mask-length")
                   ? args_int(args, "default-addr-pool-mask-length")
                   : 24);
    return b;
}

int swarm_check_availability(const struct args *args, struct sw_err *err)
{
    const char *a = args_str(args, "availability");

    if (*a == '\0' || strcmp(a, "active") == 0 || strcmp(a, "pause") == 0 ||
        strcmp(a, "drain") == 0)
        return 0;
    return sw_err_set(err, SW_E_INVALID,
                      "invalid availability \"%s\", only active, pause and drain are supported", a);
}

int swarm_hint_address(struct sw_err *err)
{
    struct sw_err why = *err;

    if (strstr(why.msg, "could not choose an IP address to advertise") == NULL &&
        strstr(why.msg, "could not find the system's IP address") == NULL)
        return why.code;
    return sw_err_set(err, why.code, "%.400s - specify one with --advertise-addr", why.msg);
}

static int init_here(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *token_words = command_say(cli, "swarm join-token");
    json_auto_t *body = init_body(args);
    json_auto_t *answer = NULL;

    if (cli_call(cli, "POST", "/swarm/init", body, &answer, err) < 0)
        return swarm_hint_address(err);
    printf("Swarm initialized: current node (%s) is now a manager.\n\n", json_string_value(answer));
    if (swarm_say_join(cli, json_string_value(answer), true, false, err) < 0)
        return err->code;
    printf("To add a manager to this swarm, run '%s manager' and follow the instructions.\n",
           token_words);
    if (args_bool(args, "autolock"))
        return swarm_say_unlock_key(cli, err);
    return 0;
}

/* The options of "init" that concern the installation, not the swarm. */
static const struct option install_options[] = { SETUP_OPTIONS, SETUP_OPTION_PACKAGE,
                                                 NODE_PROGRAMS_OPTION, OPTION_END };

static bool is_install_option(const char *name)
{
    for (const struct option *o = install_options; o->name != NULL; o++)
        if (strcmp(o->name, name) == 0)
            return true;
    return false;
}

static int run_init(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv forwarded = { 0 };

    if (swarm_check_availability(args, err) < 0)
        return err->code;
    for (size_t i = 0; i < args->n_options; i++) {
        const struct option one[] = { args->options[i], OPTION_END };

        if (!is_install_option(one->name))
            args_pass_on(args, one, &forwarded);
        else if (args->values[i].set && args->pos.n == 0)
            return sw_err_set(err, SW_E_INVALID, "--%s needs a host to install on", one->name);
    }
    if (args->pos.n == 0)
        return init_here(cli, args, err);
    if (args_bool(args, "force-new-cluster"))
        return sw_err_set(err, SW_E_INVALID,
                          "--force-new-cluster cannot be used with a host: run it on the manager");
    if (args_bool(args, "replication") && (node_programs_wanted(args) & 1u << SOFTWARE_DRBD) == 0)
        return sw_err_set(err, SW_E_INVALID, "--replication cannot be used with --without drbd");
    return init_hosts_run(cli, args, &forwarded, err);
}

/* --token-file exists because a command line is visible to every user of the machine. */
static int put_token(json_t *body, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *path = args_str(args, "token-file");
    const char *token = NULL;

    if (!args_set(args, "token-file")) {
        js_set_str(body, "JoinToken", args_str(args, "token"));
        return 0;
    }
    if (args_set(args, "token"))
        return sw_err_set(err, SW_E_INVALID, "--token and --token-file can't be used together");
    if (cmd_read(path, TOKEN_FILE_MAX, &text, err) < 0)
        return err->code;
    if (sw_token_find(&text, &token, err) < 0)
        return sw_err_wrap(err, "%s", strcmp(path, "-") == 0 ? "STDIN" : path);
    js_set_str(body, "JoinToken", token);
    return 0;
}

static int run_join(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *b = json_object();
    json_auto_t *info = NULL;

    if (swarm_check_availability(args, err) < 0)
        return err->code;
    put_addresses(b, args);
    js_append_str(js_arr(b, "RemoteAddrs"), args->pos.v[0]);
    if (put_token(b, args, err) < 0)
        return err->code;
    js_set_str(b, "Availability", args_str(args, "availability"));
    if (cmd_post(cli, "/swarm/join", b, err) < 0 || cli_get(cli, "/info", &info, err) < 0)
        return err->code;
    printf("This node joined a swarm as a %s.\n",
           js_bool(info, "Swarm.ControlAvailable") ? "manager" : "worker");
    return 0;
}

static int run_join_token(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *role = args->pos.v[0];
    bool worker = strcmp(role, "worker") == 0;
    bool quiet = args_bool(args, "quiet");
    SW_CLEANUP(sw_free_ptr) char *self = NULL;
    json_auto_t *cluster = NULL;

    if (!worker && strcmp(role, "manager") != 0)
        return sw_err_set(err, SW_E_INVALID, "unknown role %s", role);
    if (args_bool(args, "rotate")) {
        json_auto_t *before = NULL;

        if (cli_get(cli, "/swarm", &before, err) < 0 ||
            swarm_update(cli, before, worker ? "Worker" : "Manager", err) < 0)
            return err->code;
        if (!quiet)
            printf("Successfully rotated %s join token.\n\n", role);
    }
    if (cli_get(cli, "/swarm", &cluster, err) < 0)
        return err->code;
    if (quiet) {
        printf("%s\n", js_str(cluster, worker ? "JoinTokens.Worker" : "JoinTokens.Manager"));
        return 0;
    }
    if (names_node_in_use(cli, &self, err) < 0)
        return err->code;
    return swarm_say_join(cli, self, worker, !worker, err);
}

static int run_leave(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *answer = NULL;

    if (cli_call(cli, "POST", args_bool(args, "force") ? "/swarm/leave?force=1" : "/swarm/leave",
                 NULL, &answer, err) < 0)
        return err->code;
    cmd_warnings(answer);
    printf("Node left the swarm.\n");
    return 0;
}

static int run_new_identity(struct cli *cli, const struct args *, struct sw_err *err)
{
    if (cli_call(cli, "POST", "/swarm/new-identity", nullptr, nullptr, err) < 0)
        return err->code;
    printf("This machine has a new identity, and joins as a node of its own.\n"
           "Its volumes stay on its disk. Those that have a home in the swarm become diverged "
           "copies,\n"
           "which no task uses or waits for. If another machine has the data that you need,\n"
           "you can remove them here with \"%s volume rm\" before this one joins.\n",
           cli->program);
    return 0;
}

/* Sets the cluster's label @key from the option of the same name. An empty value removes it. */
static int set_volume_default(struct cli *cli, json_t *cluster, const struct args *args,
                              const char *key, struct sw_err *err)
{
    const char *option = key + strlen("swarm.");
    const struct sw_label label = { key, args_str(args, option) };
    json_auto_t *info = NULL;
    struct sw_label_err invalid;

    if (!args_set(args, option))
        return 0;
    if (*label.value == '\0') {
        json_object_del(js_get(cluster, "Spec.Labels"), key);
        return 0;
    }
    if (sw_volume_default_check(label, &invalid) < 0)
        return sw_err_set(err, SW_E_INVALID, "--%s: %.400s", option, invalid.err.msg);
    if (cli_get(cli, "/info", &info, err) < 0)
        return err->code;
    if (!cmd_is_swarmd(info)) /* dockerd would store the label and ignore it */
        return sw_err_set(err, SW_E_UNSUPPORTED, "--%s needs swarmd", option);
    js_put(js_obj(cluster, "Spec.Labels"), key, label.value);
    return 0;
}

static int run_update(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *cluster = NULL;
    bool was_locked;

    if (!args_any(args))
        return CMD_HELP;
    if (cli_get(cli, "/swarm", &cluster, err) < 0)
        return err->code;
    was_locked = js_bool(cluster, "Spec.EncryptionConfig.AutoLockManagers");
    swarm_settings(js_obj(cluster, "Spec"), args);
    if (set_volume_default(cli, cluster, args, SW_LABEL_LOST_VOLUME, err) < 0 ||
        set_volume_default(cli, cluster, args, SW_LABEL_DRAIN_VOLUME, err) < 0)
        return err->code;
    if (swarm_update(cli, cluster, args_bool(args, "rotate-data-keys") ? "DataKeys" : "", err) < 0)
        return err->code;
    printf("Swarm updated.\n");
    if (js_bool(cluster, "Spec.EncryptionConfig.AutoLockManagers") && !was_locked)
        return swarm_say_unlock_key(cli, err);
    return 0;
}

#define AUTOLOCK_HELP                                                                              \
    "Enable manager autolocking (requiring an unlock key to start a stopped manager)"
static const struct option init_options[] = {
    SWARM_OPTIONS,
    SETUP_OPTIONS,
    SETUP_OPTION_PACKAGE,
    NODE_PROGRAMS_OPTION,
    OPTION_STRING("advertise-addr", 0, "Advertised address (format: \"<ip|interface>[:port]\")"),
    { "availability", 0, OPT_STRING, NULL,
      "Availability of the node (\"active\", \"pause\", \"drain\")", "active", NULL, false },
    OPTION_STRING("data-path-addr", 0,
                  "Address or interface to use for data path traffic (format: \"<ip|interface>\")"),
    { "data-path-port", 0, OPT_UINT, "uint32",
      "Port number to use for data path traffic (1024 - 49151). If no value is set or is set to 0, "
      "the default port (4789) is used.",
      NULL, NULL, false },
    { "default-addr-pool", 0, OPT_LIST, "ipNetSlice", "default address pool in CIDR format", "[]",
      NULL, false },
    { "default-addr-pool-mask-length", 0, OPT_UINT, "uint32",
      "default address pool subnet mask length", "24", NULL, false },
    OPTION_BOOL("force-new-cluster", 0, "Force create a new cluster from current state"),
    { "listen-addr", 0, OPT_STRING, "node-addr",
      "Listen address (format: \"<ip|interface>[:port]\")", LISTEN, NULL, false },
    OPTION_END,
};
#undef AUTOLOCK_HELP
#define AUTOLOCK_HELP "Change manager autolocking setting (true|false)"
static const struct option update_options[] = {
    SWARM_OPTIONS,
    { "data-key-period", 0, OPT_DURATION, NULL,
      "How long keys of the overlay networks are used, at least 10s (ns|us|ms|s|m|h)", "12h0m0s",
      NULL, false },
    { "drain-volume", 0, OPT_STRING, NULL,
      "Default for what a drain does with local volumes (\"leave\", \"move\")", "move", NULL,
      false },
    { "lost-volume", 0, OPT_STRING, NULL,
      "Default for how long a task waits for its data (\"new\", \"wait\" or a duration)", "wait",
      NULL, false },
    OPTION_BOOL("rotate-data-keys", 0, "Replace the keys of the overlay networks now"),
    OPTION_END,
};
static const struct option join_options[] = {
    OPTION_STRING("advertise-addr", 0, "Advertised address (format: \"<ip|interface>[:port]\")"),
    { "availability", 0, OPT_STRING, NULL,
      "Availability of the node (\"active\", \"pause\", \"drain\")", "active", NULL, false },
    OPTION_STRING("data-path-addr", 0,
                  "Address or interface to use for data path traffic (format: \"<ip|interface>\")"),
    { "listen-addr", 0, OPT_STRING, "node-addr",
      "Listen address (format: \"<ip|interface>[:port]\")", LISTEN, NULL, false },
    OPTION_STRING("token", 0, "Token for entry into the swarm"),
    { "token-file", 0, OPT_STRING, "file", "Read the token from a file (\"-\" for STDIN)", NULL,
      NULL, false },
    OPTION_END,
};
static const struct option backup_options[] = {
    { "key-file", 0, OPT_STRING, "file", "Encrypt with the key (SWMKEY-1-...) in this file", NULL,
      NULL, false },
    { "save-key", 0, OPT_STRING, "file", "Write the key to this file instead of printing it", NULL,
      NULL, false },
    OPTION_END,
};
static const struct option restore_options[] = {
    OPTION_STRING("advertise-addr", 0, "Advertised address (format: \"<ip|interface>[:port]\")"),
    OPTION_STRING("data-path-addr", 0,
                  "Address or interface to use for data path traffic (format: \"<ip|interface>\")"),
    { "key-file", 0, OPT_STRING, "file", "Read the backup's key from this file instead of STDIN",
      NULL, NULL, false },
    { "listen-addr", 0, OPT_STRING, "node-addr",
      "Listen address (format: \"<ip|interface>[:port]\")", LISTEN, NULL, false },
    OPTION_END,
};
static const struct option token_options[] = {
    OPTION_BOOL("quiet", 'q', "Only display token"),
    OPTION_BOOL("rotate", 0, "Rotate join token"),
    OPTION_END,
};
static const struct option key_options[] = {
    OPTION_BOOL("quiet", 'q', "Only display token"),
    OPTION_BOOL("rotate", 0, "Rotate unlock key"),
    OPTION_END,
};
static const struct option leave_options[] = {
    OPTION_BOOL("force", 'f', "Force this node to leave the swarm, ignoring warnings"),
    OPTION_END,
};
static const struct option ca_options[] = {
    SWARM_EXTERNAL_CA,
    { "ca-cert", 0, OPT_STRING, "pem-file",
      "Path to the PEM-formatted root CA certificate to use for the new cluster", NULL, NULL,
      false },
    { "ca-key", 0, OPT_STRING, "pem-file",
      "Path to the PEM-formatted root CA key to use for the new cluster", NULL, NULL, false },
    { "cert-expiry", 0, OPT_DURATION, NULL,
      "Validity period for node certificates (ns|us|ms|s|m|h)", "2160h0m0s", NULL, false },
    OPTION_BOOL("detach", 'd',
                "Exit immediately instead of waiting for the root rotation to converge"),
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),
    OPTION_BOOL(
        "rotate", 0,
        "Rotate the swarm CA - if no certificate or key are provided, new ones will be generated"),
    OPTION_END,
};

const struct command cmd_swarm[] = {
    { .name = "backup",
      .usage = "[OPTIONS] FILE|-",
      .summary = "Back up the state of the swarm to an encrypted file",
      .more = "Without --key-file, the backup is encrypted with the unlock key or, if autolock\n"
              "is off, with a new key that is printed or saved with --save-key.\n"
              "Images and volumes are not included.\n"
              "For scheduled backups that include them, see \"swarm snapshot --help\".",
      .options = backup_options,
      .run = swarm_run_backup },
    { .name = "ca",
      .usage = "[OPTIONS]",
      .summary = "Display and rotate the root CA",
      .options = ca_options,
      .run = swarm_run_ca },
    { .name = "init",
      .usage = "[OPTIONS] [USER@HOST...]",
      .summary = "Initialize a swarm",
      .more = init_hosts_more,
      .options = init_options,
      .run = run_init },
    { .name = "join",
      .usage = "[OPTIONS] HOST:PORT",
      .summary = "Join a swarm as a node and/or manager",
      .options = join_options,
      .run = run_join },
    { .name = "join-token",
      .usage = "[OPTIONS] (worker|manager)",
      .summary = "Manage join tokens",
      .options = token_options,
      .run = run_join_token },
    { .name = "leave",
      .usage = "[OPTIONS]",
      .summary = "Leave the swarm",
      .options = leave_options,
      .run = run_leave },
    { .name = "new-identity",
      .usage = "",
      .summary = "Let a copy of a machine join as a node of its own",
      .more = "A machine that joins again replaces its former node. A copy of its disk has the\n"
              "same identity, and is refused while the original runs. Run this on the copy.",
      .run = run_new_identity },
    { .name = "restore",
      .usage = "[OPTIONS] FILE|-",
      .summary = "Restore a swarm from a backup, with this node as its only manager",
      .more = "FILE was written by \"swarm backup\". For a scheduled backup, use\n"
              "\"swarm snapshot restore\" or \"swarm volume restore\".",
      .options = restore_options,
      .run = swarm_run_restore },
    { .name = "unlock", .usage = "", .summary = "Unlock swarm", .run = swarm_run_unlock },
    { .name = "unlock-key",
      .usage = "[OPTIONS]",
      .summary = "Manage the unlock key",
      .options = key_options,
      .run = swarm_run_unlock_key },
    { .name = "update",
      .usage = "[OPTIONS]",
      .summary = "Update the swarm",
      .options = update_options,
      .run = run_update },
    { .name = NULL },
};
