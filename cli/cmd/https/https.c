/* SPDX-License-Identifier: Apache-2.0
 * https.c - "swarm https": enable, configure and disable the built-in proxy. */
#include <string.h>

#include "cli/client/poll.h"
#include "cli/cmd/cert/acme_options.h"
#include "cli/cmd/common.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/swarm/node_programs.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"

#define START_TIMEOUT_S 60
#define POLL_MS         100
#define SETTLE_POLLS    20 /* after the proxies have started, a failure may still be from before */

static const struct table_column columns[] = {
    { "Hostname", "NODE" },
    { "State", "PROXY" },
    { "Ports", "PORTS" },
    { "Error", "ERROR" },
};
static const struct table table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.Hostname}}\t{{.State}}\t{{.Ports}}\t{{.Error}}",
    "Hostname",
};

static void print_field(const char *name, const char *value)
{
    if (value[0] != '\0')
        printf("%-17s%s\n", name, value);
}

static void print_list(const char *name, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        print_field(i == 0 ? name : "", js_text(json_array_get(list, i)));
}

static size_t count(const json_t *s, const char *list, const char *member, const char *value)
{
    size_t n = 0;

    for (size_t i = 0; i < js_len(s, list); i++)
        n += js_is(json_array_get(js_get(s, list), i), member, value);
    return n;
}

static size_t count_proxies(const json_t *s, const char *state)
{
    return count(s, "Proxies", "State", state);
}

static size_t count_running(const json_t *s)
{
    return count_proxies(s, "serving") + count_proxies(s, "updating") +
           count_proxies(s, "unreachable");
}

static json_t *row_of(json_t *by_node, const json_t *object)
{
    json_t *row = json_object_get(by_node, js_str(object, "NodeID"));

    if (row == NULL) {
        row = json_pack("{s:s,s:s,s:s,s:s}", "Hostname", js_str(object, "Hostname"), "State",
                        "none", "Ports", "unknown", "Error", "");
        json_object_set_new(by_node, js_str(object, "NodeID"), row);
    }
    if (js_str(object, "Error")[0] != '\0')
        js_set_str(row, "Error", js_str(object, "Error"));
    return row;
}

/* The error of a proxy is the more specific one. */
static json_t *rows_of(const json_t *s)
{
    json_auto_t *by_node = json_object();
    json_t *rows = json_array();
    const char *id;
    json_t *j;
    size_t i;

    json_array_foreach(js_get(s, "Nodes"), i, j)
        js_set_str(row_of(by_node, j), "Ports", js_str(j, "Ports"));
    json_array_foreach(js_get(s, "Proxies"), i, j)
        js_set_str(row_of(by_node, j), "State", js_str(j, "State"));
    json_object_foreach(by_node, id, j) json_array_append(rows, j);
    natural_sort(rows, "Hostname");
    return rows;
}

static int print_status(const json_t *s, const struct args *args, struct sw_err *err)
{
    json_auto_t *rows = rows_of(s);
    char delay[SW_DURATION_MAX] = "";

    print_field("HTTPS:", js_bool(s, "Enabled") ? "enabled" : "disabled");
    if (!js_bool(s, "Enabled"))
        return 0;
    print_field("Certificates:",
                js_str(s, "Directory")[0] != '\0'
                    ? js_str(s, "Directory")
                    : "the cluster's CA (\"https enable --email\" adds Let's Encrypt)");
    print_field("Email:", js_str(s, "ACME.Email"));
    print_field("EAB key ID:", js_str(s, "ACME.EABKeyID"));
    print_field("Profile:", js_str(s, "ACME.Profile"));
    print_field("DNS provider:", js_str(s, "ACME.DNS"));
    print_list("Addresses:", js_get(s, "HostIPs"));
    print_list("Trusted proxies:", js_get(s, "TrustedProxies"));
    print_list("PROXY protocol:", js_get(s, "ProxyProtocol"));
    if (js_get(s, "ShutdownDelay") != NULL)
        sw_duration_format(js_int(s, "ShutdownDelay"), delay);
    print_field("Shutdown delay:", delay);
    print_field("Access log:",
                js_bool(s, "AccessLog") ? "on (swarm service logs swarm-proxy)" : "off");
    printf("\n");
    if (cmd_table(&table, rows, args, err) < 0)
        return err->code;
    (void)fflush(stdout);
    cmd_warnings(s);
    if (count_running(s) > 0 && count(s, "Nodes", "Ports", "failing") > 0)
        fprintf(stderr, "WARNING: Clients are not served on the nodes whose ports are failing.\n");
    return 0;
}

static int https_status(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *s = NULL;

    if (args_set(args, "format"))
        return cmd_inspect(cli, args, (struct inspection){ .path = "/https" }, err);
    return cli_get(cli, "/https", &s, err) < 0 ? err->code : print_status(s, args, err);
}

struct starting {
    struct cli *cli;
    json_t **status; /* the last answer */
    unsigned checks;
    unsigned skipped_checks; /* the first ones, which may get the state from before the change */
    unsigned settling;
};

static bool has_pending_check(const json_t *s)
{
    for (size_t i = 0; i < js_len(s, "Nodes"); i++) {
        if (js_bool(json_array_get(js_get(s, "Nodes"), i), "Pending"))
            return true;
    }
    return false;
}

static int check_proxies(void *arg, struct sw_err *err)
{
    struct starting *w = arg;

    if (w->checks++ < w->skipped_checks)
        return POLL_PENDING;
    json_decref(sw_steal(*w->status));
    if (cli_get(w->cli, "/https", w->status, err) < 0)
        return poll_request_failed(err);
    if (count_proxies(*w->status, "starting") + count_proxies(*w->status, "updating") > 0)
        return POLL_PENDING;
    if (count_running(*w->status) == 0)
        return 0;
    if (has_pending_check(*w->status))
        return POLL_PENDING;
    return count(*w->status, "Nodes", "Ports", "failing") > 0 && w->settling++ < SETTLE_POLLS
               ? POLL_PENDING
               : 0;
}

static int wait_for_proxies(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *s = NULL;
    /* The leader needs a moment to apply the new settings. With new addresses, each node must also
     * withdraw the result of its last check. */
    struct starting starting = { .cli = cli,
                                 .status = &s,
                                 .skipped_checks = args_set(args, "host-ip") ? SETTLE_POLLS : 1 };
    const struct poll_options poll = { .client = cli->client,
                                       .check = check_proxies,
                                       .arg = &starting,
                                       .interval_ms = POLL_MS,
                                       .deadline_ns =
                                           poll_deadline(START_TIMEOUT_S * SW_NS_PER_S) };

    if (poll_until(&poll, err) < 0 && err->code != SW_E_DEADLINE)
        return err->code;
    if (print_status(s, args, err) < 0)
        return err->code;
    if (count_running(s) == 0)
        return sw_err_set(
            err, SW_E_UNAVAILABLE,
            "HTTPS is enabled, but no proxy is running yet. Failed proxies are retried "
            "within 30 seconds; see \"swarm https status\"");
    return 0;
}

/* Providers publish their ranges as lines or with commas, so one value may have several. */
static void set_addresses(json_t *body, const char *member, const struct strv *values)
{
    for (size_t i = 0; i < values->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(values->v[i]);
        json_t *list = js_arr(body, member);

        for (char *rest = copy; rest != NULL;) {
            const char *address = sw_text_trim(strsep(&rest, ", \r\n"));

            if (address[0] != '\0')
                js_append_str(list, address);
        }
    }
}

static int https_enable(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_object();

    set_addresses(body, "TrustedProxies", args_list(args, "trusted-proxy"));
    set_addresses(body, "HostIPs", args_list(args, "host-ip"));
    set_addresses(body, "ProxyProtocol", args_list(args, "proxy-protocol"));
    if (args_set(args, "shutdown-delay"))
        js_set_int(body, "ShutdownDelay", args_ns(args, "shutdown-delay"));
    if (args_set(args, "access-log"))
        js_set_bool(body, "AccessLog", args_bool(args, "access-log"));
    if (acme_options_read(args, js_obj(body, "ACME"), err) < 0 ||
        cmd_post(cli, "/https/enable", body, err) < 0)
        return err->code;
    node_programs_warn(cli, SOFTWARE_HAPROXY);
    return args_bool(args, "detach") ? 0 : wait_for_proxies(cli, args, err);
}

static int https_disable(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *routes = NULL;

    if (cli_get(cli, "/routes", &routes, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(routes) && !args_bool(args, "force"); i++) {
        const json_t *route = json_array_get(routes, i);

        if (!js_is(route, "Cause", "disabled") && !js_is(route, "Cause", "label"))
            return sw_err_set(
                err, SW_E_PRECONDITION,
                "routes such as %s would stop working; use --force to disable HTTPS anyway",
                js_str(route, "Name"));
    }
    if (cmd_post(cli, "/https/disable", NULL, err) < 0)
        return err->code;
    printf("HTTPS is disabled. The settings and certificates are kept.\n");
    return 0;
}

static const struct option enable_options[] = {
    ACME_OPTIONS,
    OPTION_BOOL("access-log", 0, "Write each request to the log of swarm-proxy"),
    OPTION_BOOL("detach", 'd', "Do not wait for the proxies"),
    { "host-ip", 0, OPT_LIST, "address", "Use ports 80 and 443 of this address only", NULL, NULL,
      false },
    { "proxy-protocol", 0, OPT_LIST, "cidr",
      "Require the PROXY protocol from this address or subnet", NULL, NULL, false },
    { "shutdown-delay", 0, OPT_DURATION, "duration",
      "Keep serving this long after a shutdown has made the health check fail", NULL, NULL, false },
    { "trusted-proxy", 0, OPT_LIST, "cidr", "Accept X-Forwarded-For from this address or subnet",
      NULL, NULL, false },
    OPTION_END,
};
static const struct option disable_options[] = {
    OPTION_BOOL("force", 'f', "Disable HTTPS even if services have routes"),
    OPTION_END,
};

const struct command cmd_https[] = {
    { .name = "disable",
      .usage = "[OPTIONS]",
      .summary = "Stop the proxy and release ports 80 and 443",
      .options = disable_options,
      .run = https_disable },
    { .name = "enable",
      .usage = "[OPTIONS]",
      .summary = "Serve routes on ports 80 and 443 of every node, or change the settings",
      .options = enable_options,
      .run = https_enable },
    { .name = "status",
      .usage = "[OPTIONS]",
      .summary = "Show the settings and the state of each node's proxy and ports",
      .options = cmd_inspect_options,
      .run = https_status },
    { .name = NULL },
};
