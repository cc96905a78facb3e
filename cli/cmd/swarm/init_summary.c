/* SPDX-License-Identifier: Apache-2.0
 * init_summary.c - what a new swarm is not protected against yet. It asks the cluster, so that a repeated "init"
 * leaves out what has been set up since. */

#include "cli/cmd/swarm/node_programs.h"
#include "cli/cmd/swarm/setup.h"
#include "cli/cmd/swarm/swarm.h"
#include "cli/provision/destination.h"
#include "cli/provision/paths.h"
#include "cli/provision/resolve.h"
#include "cli/render/escape.h"
#include "common/rules/node/software.h"

#define NODE_LINES_MAX 10

static void print_managers(const json_t *nodes)
{
    size_t managers = 0;

    for (size_t i = 0; i < json_array_size(nodes); i++)
        managers += js_is(json_array_get(nodes, i), "Spec.Role", "manager");
    if (managers < 3)
        printf("- If a manager fails, nothing is rescheduled until it returns. That needs three "
               "managers:\n    repeat this command with three machines\n");
}

static void print_programs(const json_t *nodes)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    bool missing = false;

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        for (enum software program = 0; program < SOFTWARE_COUNT; program++)
            missing |= node_programs_describe(json_array_get(nodes, i), program, &lines) ==
                       SOFTWARE_MISSING;
    }
    strv_sort(&lines);
    for (size_t i = 0; i < lines.n && i < NODE_LINES_MAX; i++)
        escape_print_line(stdout, "- %s.", lines.v[i]);
    if (lines.n > NODE_LINES_MAX)
        printf("- %zu more programs are not usable; see \"swarm node inspect\".\n",
               lines.n - NODE_LINES_MAX);
    if (missing)
        printf("    " SW_INSTALL_COMMAND "\n");
}

static void print_unknown(const char *what, const struct sw_err *err)
{
    escape_print_line(stdout, "- Could not find out whether %s: %s", what, err->msg);
}

static void print_https(struct cli *cli)
{
    json_auto_t *settings = NULL;
    struct sw_err err;

    if (cli_get(cli, "/https", &settings, &err) < 0)
        print_unknown("HTTPS is enabled", &err);
    else if (!js_bool(settings, "Enabled"))
        printf("- HTTPS is not enabled.\n    swarm https enable --email ADDRESS\n");
}

static void print_backups(struct cli *cli)
{
    json_auto_t *schedule = NULL;
    struct sw_err err;
    int r = cli_get(cli, "/snapshots/schedule", &schedule, &err);

    if (r == SW_E_NOT_FOUND)
        printf("- Nothing is backed up.\n    swarm snapshot schedule --now --env-file FILE -o "
               "~/recovery.key REPOSITORY\n");
    else if (r < 0)
        print_unknown("backups are scheduled", &err);
    else if (js_is(schedule, "State", "suspended"))
        printf("- Backups are suspended.\n    swarm snapshot schedule --on\n");
}

static void print_alerts(struct cli *cli)
{
    json_auto_t *webhooks = NULL;
    struct sw_err err;

    if (cli_get(cli, "/alerts", &webhooks, &err) < 0)
        print_unknown("alerts are sent", &err);
    else if (json_array_size(webhooks) == 0)
        printf("- Nobody is notified of problems.\n    swarm alert add --test NAME URL\n");
}

/* Behind NAT, only the SSH destination shows the public address. If SSH uses a VPN, the node may advertise it. */
static struct sw_ip address_for_clients(const json_t *node)
{
    SW_CLEANUP(sw_free_ptr) char *destination = NULL;
    struct sw_ip ip = { 0 };
    struct sw_err ignored;

    if (destination_parse(destination_label(node), &destination, &ignored) == 0)
        ip = resolve_destination(destination);
    if (!paths_is_public(ip))
        (void)sw_ip_parse(js_str(node, "Status.Addr"), &ip);
    return ip;
}

static void print_dns_records(const json_t *nodes)
{
    SW_CLEANUP(strv_fini) struct strv records = { 0 };

    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);
        SW_CLEANUP(sw_free_ptr) char *record = NULL;
        struct sw_ip ip;

        if (!js_is(node, "Spec.Role", "manager"))
            continue;
        ip = address_for_clients(node);
        record =
            cli_printf("%-4s %s%s", ip.len == 4 ? "A" : "AAAA", sw_ip_text(ip).s,
                       paths_is_public(ip) ? "" : " (private: not reachable from the internet)");
        if (ip.len > 0 && !strv_has(&records, record))
            strv_add(&records, record);
    }
    if (records.n == 0)
        return;
    strv_sort(&records);
    printf("\nDNS records to create for each of your sites:\n");
    for (size_t i = 0; i < records.n; i++)
        printf("    %s\n", records.v[i]);
    puts(records.n == 1 ? "A site is unreachable while this address is down."
                        : "If a machine fails, browsers try the next address after a delay. Other "
                          "clients may fail until you remove its record.");
}

void init_summary_print(struct cli *cli, const json_t *nodes)
{
    printf("\nNot protected yet:\n");
    print_managers(nodes);
    print_programs(nodes);
    print_https(cli);
    print_backups(cli);
    print_alerts(cli);
    printf("- A volume is stored on one node only, unless it is replicated.\n"
           "    swarm deploy --replicate\n");
    print_dns_records(nodes);
}
