/* SPDX-License-Identifier: Apache-2.0 */
#include <string.h>

#include "cli/cmd/common.h"
#include "cli/cmd/option_map.h"
#include "cli/cmd/resource/network.h"
#include "cli/cmd/system/context_managers.h"
#include "cli/cmd/system/prune.h"
#include "cli/render/escape.h"
#include "cli/render/human.h"
#include "cli/spec/hostconfig.h"
#include "cli/spec/parts.h"
#include "common/base/macro.h"

static const struct table_column columns[] = {
    { "ID", "NETWORK ID" },     { "Name", "NAME" },     { "Driver", "DRIVER" },
    { "Scope", "SCOPE" },       { "IPv4", "IPV4" },     { "IPv6", "IPV6" },
    { "Internal", "INTERNAL" }, { "Labels", "LABELS" }, { "CreatedAt", "CREATED AT" },
};
static const struct table network_table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.ID}}\t{{.Name}}\t{{.Driver}}\t{{.Scope}}",
    "ID",
};

static const char *yes_no(bool b)
{
    return b ? "true" : "false";
}

static json_t *row_of(const json_t *n, bool full)
{
    const char *raw_id = *js_str(n, "Id") != '\0' ? js_str(n, "Id") : js_str(n, "ID");
    SW_CLEANUP(sw_buf_fini) struct sw_buf created = SW_BUF_INIT;
    json_t *row = json_object();

    human_utc_go(&created, cmd_time(n, "Created"));
    row_take(row, "ID", cmd_id(raw_id, full));
    js_set_str(row, "Name", js_str(n, "Name"));
    js_set_str(row, "Driver", js_str(n, "Driver"));
    js_set_str(row, "Scope", js_str(n, "Scope"));
    js_set_str(row, "IPv4", yes_no(js_bool(n, "EnableIPv4")));
    js_set_str(row, "IPv6", yes_no(js_bool(n, "EnableIPv6")));
    js_set_str(row, "Internal", yes_no(js_bool(n, "Internal")));
    row_take(row, "Labels", cmd_labels(js_get(n, "Labels")));
    js_set_str(row, "CreatedAt", sw_buf_str(&created));
    return row;
}

static int run_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct cmd_listing listing = { "/networks", &network_table, row_of, "Name",
                                                "networksFormat" };

    return cmd_ls(cli, args, &listing, err);
}

static int run_create(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *b = json_object();
    json_auto_t *answer = NULL;

    js_set_str(b, "Driver", args_set(args, "driver") ? args_str(args, "driver") : "bridge");
    js_set_str(b, "Scope", args_str(args, "scope"));
    if (args_set(args, "ipv4"))
        js_set_bool(b, "EnableIPv4", args_bool(args, "ipv4"));
    if (args_set(args, "ipv6"))
        js_set_bool(b, "EnableIPv6", args_bool(args, "ipv6"));
    js_set_str(b, "IPAM.Driver",
               args_set(args, "ipam-driver") ? args_str(args, "ipam-driver") : "default");
    option_map_pairs(js_obj(b, "IPAM.Options"), args_list(args, "ipam-opt"));
    if (network_ipam(args, js_arr(b, "IPAM.Config"), err) < 0)
        return err->code;
    js_set_bool(b, "Internal", args_bool(args, "internal"));
    js_set_bool(b, "Attachable", args_bool(args, "attachable"));
    js_set_bool(b, "Ingress", args_bool(args, "ingress"));
    js_set_bool(b, "ConfigOnly", args_bool(args, "config-only"));
    if (args_set(args, "config-from"))
        js_set_str(b, "ConfigFrom.Network", args_str(args, "config-from"));
    else
        js_set(b, "ConfigFrom", json_null());
    option_map_pairs(js_obj(b, "Options"), args_list(args, "opt"));
    option_map_pairs(js_obj(b, "Labels"), args_list(args, "label"));
    js_set_str(b, "Name", args->pos.v[0]);
    js_set_bool(b, "CheckDuplicate", true); /* asked for up to API 1.43 */
    /* Any other network exists only on the node that creates it. */
    cli->without_failover = !js_is(b, "Driver", "overlay") && !js_is(b, "Scope", "swarm");
    if (cli_call(cli, "POST", "/networks/create", b, &answer, err) < 0)
        return err->code;
    if (*js_str(answer, "Warning") != '\0')
        escape_printf(stderr, "WARNING: %s\n", js_str(answer, "Warning"));
    printf("%s\n", js_str(answer, "Id"));
    return 0;
}

/* Prints the subnet that was added. */
static int run_enlarge(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_object();
    json_auto_t *network = NULL;
    const json_t *subnets;

    js_set_str(body, "Subnet", args_str(args, "subnet"));
    if (cmd_call(cli, "POST /networks/{}/enlarge", args->pos.v[0], body, NULL, err) < 0 ||
        cmd_get(cli, "/networks/", args->pos.v[0], &network, err) < 0)
        return err->code;
    subnets = js_get(network, "IPAM.Config");
    printf("%s\n", js_str(json_array_get(subnets, json_array_size(subnets) - 1), "Subnet"));
    return 0;
}

static int remove_one(struct cli *cli, const struct args *args, const char *name,
                      struct sw_err *err)
{
    json_auto_t *network = NULL;
    struct client *c = NULL;
    int r;

    if (cli_client(cli, &c, err) < 0)
        return err->code;
    if (cmd_get(cli, "/networks/", name, &network, err) == 0 && js_bool(network, "Ingress") &&
        !cmd_confirm(
            "WARNING! Before removing the routing-mesh network, make sure all the nodes in your "
            "swarm "
            "run the same docker engine version. Otherwise, removal may not be effective and "
            "functionality of newly create ingress networks will be impaired.\nAre you sure you "
            "want "
            "to continue?"))
        return 0;
    if (context_managers_passed_over(cli) != NULL && !js_is(network, "Scope", "swarm"))
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "%s is not a network of the swarm, so only %s can remove it", name,
                          js_str(context_managers_passed_over(cli), "Host"));
    r = cmd_call(cli, "DELETE /networks/{}", name, NULL, NULL, err);
    if (r == SW_E_NOT_FOUND && args_bool(args, "force"))
        return 0;
    if (r < 0)
        return r;
    printf("%s\n", name);
    return 0;
}

/* ---- connect and disconnect ------------------------------------------------------------------ */

static const struct option_map endpoint_places[] = {
    { "ip", "IPAMConfig.IPv4Address", AS_STRING },
    { "ip6", "IPAMConfig.IPv6Address", AS_STRING },
    { "gw-priority", "GwPriority", AS_INT },
    { "link", "Links", AS_LIST },
};

static void set_strings(json_t *endpoint, const struct args *args, const char *option,
                        const char *path)
{
    SW_CLEANUP(strv_fini) struct strv all = { 0 };

    network_strings(args, option, &all);
    if (all.n > 0)
        js_set(endpoint, path, js_strings(&all));
}

static int run_connect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv opts = { 0 };
    json_auto_t *body = json_object();
    json_t *endpoint = js_obj(body, "EndpointConfig");

    js_set_str(body, "Container", args->pos.v[1]);
    option_map_apply(endpoint, args, endpoint_places, SW_ARRAY_LEN(endpoint_places));
    set_strings(endpoint, args, "alias", "Aliases");
    set_strings(endpoint, args, "link-local-ip", "IPAMConfig.LinkLocalIPs");
    network_strings(args, "driver-opt", &opts);
    for (size_t i = 0; i < opts.n; i++) {
        if (strchr(opts.v[i], '=') == NULL || *opts.v[i] == '=')
            return sw_err_set(err, SW_E_INVALID, "invalid key/value pair format in driver options");
        js_map_set(js_obj(endpoint, "DriverOpts"), opts.v[i]);
    }
    return cmd_call(cli, "POST /networks/{}/connect", args->pos.v[0], body, NULL, err);
}

static int run_disconnect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_object();

    js_set_str(body, "Container", args->pos.v[1]);
    js_set_bool(body, "Force", args_bool(args, "force"));
    return cmd_call(cli, "POST /networks/{}/disconnect", args->pos.v[0], body, NULL, err);
}

static int run_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *path = args_bool(args, "verbose") ? "/networks/{}?verbose=true" : "/networks/{}";

    return cmd_inspect(cli, args, (struct inspection){ .path = path }, err);
}

static const struct option ls_options[] = {
    OPTION_FILTER,   OPTION_FORMAT,
    OPTION_NO_TRUNC, OPTION_BOOL("quiet", 'q', "Only display network IDs"),
    OPTION_END,
};
static const struct option create_options[] = {
    OPTION_BOOL("attachable", 0, "Enable manual container attachment"),
    { "aux-address", 0, OPT_LIST, "map", "Auxiliary IPv4 or IPv6 addresses used by Network driver",
      "map[]", NULL, false },
    OPTION_STRING("config-from", 0, "The network from which to copy the configuration"),
    OPTION_BOOL("config-only", 0, "Create a configuration only network"),
    { "driver", 'd', OPT_STRING, NULL, "Driver to manage the Network", "bridge", NULL, false },
    { "gateway", 0, OPT_LIST, "strings", "IPv4 or IPv6 Gateway for the master subnet", NULL, NULL,
      false },
    OPTION_BOOL("ingress", 0, "Create swarm routing-mesh network"),
    OPTION_BOOL("internal", 0, "Restrict external access to the network"),
    { "ip-range", 0, OPT_LIST, "strings", "Allocate container ip from a sub-range", NULL, NULL,
      false },
    { "ipam-driver", 0, OPT_STRING, NULL, "IP Address Management Driver", "default", NULL, false },
    { "ipam-opt", 0, OPT_LIST, "map", "Set IPAM driver specific options", "map[]", NULL, false },
    { "ipv4", 0, OPT_BOOL, NULL, "Enable or disable IPv4 address assignment", "true", NULL, false },
    OPTION_BOOL("ipv6", 0, "Enable or disable IPv6 address assignment"),
    { "label", 0, OPT_LIST, NULL, "Set metadata on a network", NULL, label_check, false },
    { "opt", 'o', OPT_LIST, "map", "Set driver specific options", "map[]", NULL, false },
    OPTION_STRING("scope", 0, "Control the network's scope"),
    { "subnet", 0, OPT_LIST, "strings", "Subnet in CIDR format that represents a network segment",
      NULL, NULL, false },
    OPTION_END,
};
static const struct option connect_options[] = {
    { "alias", 0, OPT_LIST, "strings", "Add network-scoped alias for the container", NULL, NULL,
      false },
    { "driver-opt", 0, OPT_LIST, "strings", "driver options for the network", NULL, NULL, false },
    OPTION_INT(
        "gw-priority", 0,
        "Highest gw-priority provides the default gateway. Accepts positive and negative values."),
    OPTION_STRING("ip", 0, "IPv4 address (e.g., \"172.30.100.104\")"),
    OPTION_STRING("ip6", 0, "IPv6 address (e.g., \"2001:db8::33\")"),
    { "link", 0, OPT_LIST, NULL, "Add link to another container", NULL, link_check, false },
    { "link-local-ip", 0, OPT_LIST, "strings", "Add a link-local address for the container", NULL,
      NULL, false },
    OPTION_END,
};
static const struct option disconnect_options[] = {
    OPTION_BOOL("force", 'f', "Force the container to disconnect from a network"),
    OPTION_END,
};
static const struct option enlarge_options[] = {
    OPTION_STRING("subnet", 0,
                  "Subnet to add, in CIDR format (default: one from the swarm's address pool)"),
    OPTION_END,
};
static const struct option inspect_options[] = {
    OPTION_INSPECT_FORMAT,
    OPTION_BOOL("verbose", 'v', "Verbose output for diagnostics"),
    OPTION_END,
};
static const struct option rm_options[] = {
    OPTION_BOOL("force", 'f', "Do not error if the network does not exist"),
    OPTION_END,
};
const struct command cmd_network[] = {
    { .name = "connect",
      .usage = "[OPTIONS] NETWORK CONTAINER",
      .summary = "Connect a container to a network",
      .options = connect_options,
      .run = run_connect },
    { .name = "create",
      .usage = "[OPTIONS] NETWORK",
      .summary = "Create a network",
      .options = create_options,
      .run = run_create },
    { .name = "disconnect",
      .usage = "[OPTIONS] NETWORK CONTAINER",
      .summary = "Disconnect a container from a network",
      .options = disconnect_options,
      .run = run_disconnect },
    { .name = "enlarge",
      .usage = "[OPTIONS] NETWORK",
      .summary = "Add a subnet to the ingress network",
      .options = enlarge_options,
      .run = run_enlarge },
    { .name = "inspect",
      .usage = "[OPTIONS] NETWORK [NETWORK...]",
      .summary = "Display detailed information on one or more networks",
      .options = inspect_options,
      .run = run_inspect },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List networks",
      .options = ls_options,
      .run = run_ls },
    { .name = "prune",
      .usage = "[OPTIONS]",
      .summary = "Remove all unused networks",
      .options = prune_options,
      .run = prune_run_networks },
    { .name = "rm",
      .aliases = "remove",
      .usage = "NETWORK [NETWORK...]",
      .summary = "Remove one or more networks",
      .options = rm_options,
      .run_each = remove_one },
    { .name = NULL },
};
