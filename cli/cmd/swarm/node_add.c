/* SPDX-License-Identifier: Apache-2.0
 * node_add.c - "node add": install swarmd over SSH and join the machine to the current swarm. */
#include <string.h>

#include "cli/cmd/swarm/node_programs.h"
#include "cli/cmd/swarm/precheck.h"
#include "cli/cmd/swarm/setup.h"
#include "cli/cmd/swarm/swarm.h"
#include "cli/provision/destination.h"
#include "cli/provision/rollout.h"
#include "cli/provision/skew.h"
#include "cli/render/escape.h"
#include "common/base/time.h"

static int check_label(const char *label, struct sw_err *err)
{
    if (*label == '\0' || *label == '=')
        return sw_err_set(err, SW_E_INVALID, "a label needs a key");
    return 0;
}

/* These are passed on to "swarm join" on the machine. */
/* clang-format off */
#define JOIN_OPTIONS \
    OPTION_STRING("advertise-addr", 0, "Advertised address (format: \"<ip|interface>[:port]\")"), \
    { "availability", 0, OPT_STRING, NULL, "Availability of the node (\"active\", \"pause\", \"drain\")", "active", NULL, false }, \
    OPTION_STRING("data-path-addr", 0, "Address or interface to use for data path traffic (format: \"<ip|interface>\")"), \
    { "listen-addr", 0, OPT_STRING, "node-addr", "Listen address (format: \"<ip|interface>[:port]\")", "0.0.0.0:2377", NULL, false }
/* clang-format on */

static const struct option join_options[] = { JOIN_OPTIONS, OPTION_END };

const struct option node_add_options[] = {
    JOIN_OPTIONS,
    SETUP_OPTIONS,
    SETUP_OPTION_PACKAGE,
    { "label", 0, OPT_LIST, NULL, "Set a node label (\"key=value\")", NULL, check_label, false },
    OPTION_BOOL("manager", 0, "Join as a manager"),
    OPTION_END,
};

const char node_add_more[] =
    "Logs in to each machine by SSH, checks it, installs swarmd, joins it to the swarm,\n"
    "and waits until the node is Ready and its data path works. The user must be root\n"
    "or be allowed to use sudo, and with --manager is added to the group swarm-users.\n"
    "~/.ssh/config applies. After a failure, the command can be repeated.\n"
    "\n"
    "Without --package or --release, it installs the manager's version: from the release\n"
    "directory that this client came from, the current directory, the build directory,\n"
    "or the installation on this computer or on the manager of an ssh:// context.";

struct add {
    struct cli *cli;
    const struct args *args; /* NULL if swarmd is installed already */
    struct setup *setup;
    bool manager;
    const struct strv *join_options;
    const struct strv *labels;
    const char *destination; /* of the machine that is being added */
    unsigned programs;       /* that it is to get, apart from DRBD */
    json_t *info;            /* of the manager that the client uses */
    int64_t info_mono_ns;
};

static void add_fini(struct add *a)
{
    json_decref(a->info);
}

static const json_t *find_leader(const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (js_bool(json_array_get(nodes, i), "ManagerStatus.Leader"))
            return json_array_get(nodes, i);
    return NULL;
}

static int check_connection(struct add *a, struct machine *m, const json_t *leader,
                            struct sw_err *err)
{
    const char *address = js_str(leader, "ManagerStatus.Addr");
    int r = machine_step(m, MACHINE_WORDS("connect", address), NULL, NULL, err);

    if (r == SW_E_PRECONDITION)
        setup_show_manager_ports(a->cli, js_str(leader, "ID"));
    return r;
}

static int check_archive_and_paths(struct add *a, struct machine *m, const json_t *nodes,
                                   struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *login = destination_of_url(a->cli->host);
    SW_CLEANUP(machine_free_ptr) struct machine *manager = NULL;
    struct precheck_host hosts[2] = { { .destination = a->destination,
                                        .machine = m,
                                        .advertise = args_str(a->args, "advertise-addr"),
                                        .manager = a->manager,
                                        .programs = a->programs } };
    struct precheck p = { a->args, hosts, 1, nodes,
                          (unsigned)js_int(a->info, "Swarm.Cluster.DataPathPort") };
    struct sw_err ignored;
    struct facts facts;
    int r;

    if (args_bool(a->args, "replication"))
        hosts[0].programs |= 1u << SOFTWARE_DRBD;
    /* Only a manager must accept connections. The context's login is enough to test that, without sudo. */
    if (a->manager && login != NULL &&
        machine_open(&manager, login, login, &a->setup->login, &ignored) == 0 &&
        machine_facts(manager, &facts, &ignored) == 0 && rollout_find(nodes, facts.node) != NULL)
        hosts[p.n++] = (struct precheck_host){ .destination = login,
                                               .machine = manager,
                                               .node = rollout_find(nodes, facts.node),
                                               .advertise = "",
                                               .only_probes = true };
    r = precheck_run(&p, err);
    if (r == SW_E_PRECONDITION)
        setup_show_manager_ports(a->cli, js_str(find_leader(nodes), "ID"));
    a->programs &= hosts[0].programs;
    return r;
}

static int install_optional_programs(struct add *a, struct machine *m, struct sw_err *err)
{
    if (setup_install_replication(m, a->args, err) < 0)
        return err->code;
    node_programs_install(m, a->programs);
    return 0;
}

static int install(struct add *a, struct machine *m, const struct facts *facts, const json_t *nodes,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *manager_login = destination_of_url(a->cli->host);
    int64_t manager_ns = cmd_time(a->info, "SystemTime") + (sw_mono_ns() - a->info_mono_ns);
    int64_t data_port = js_int(a->info, "Swarm.Cluster.DataPathPort");
    const struct setup_plan plan = { .version = js_str(a->info, "ServerVersion"),
                                     .manager_login = manager_login,
                                     .nodes = nodes };
    SW_CLEANUP(strv_fini) struct strv ports = { 0 };

    if (facts_check_clock(facts, manager_ns / SW_NS_PER_S, "the manager", err) < 0)
        return err->code;
    if (!args_set(a->args,
                  "listen-addr")) { /* otherwise swarmd chooses the ports, and checks them */
        if (a->manager)
            strv_add(&ports, "2377/tcp");
        strv_add(&ports, "7946/tcp");
    }
    if (data_port > 0)
        strv_take(&ports, cli_printf("%lld/udp", (long long)data_port));
    if (setup_check(m, facts, &ports, err) < 0 || check_archive_and_paths(a, m, nodes, err) < 0 ||
        check_connection(a, m, find_leader(nodes), err) < 0 ||
        install_optional_programs(a, m, err) < 0)
        return err->code;
    return setup_install(a->setup, m, facts, &plan, err);
}

static int join(struct add *a, struct machine *m, const char *address, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv words = { 0 };
    json_auto_t *cluster = NULL;

    /* The token is read last, because it may have been rotated during the installation. */
    if (cli_get(a->cli, "/swarm", &cluster, err) < 0)
        return err->code;
    machine_say(m, "joining %s as a %s", address, a->manager ? "manager" : "worker");
    strv_add(&words, "client");
    strv_add(&words, "join");
    strv_add(&words, "--token-file=-");
    cmd_append(&words, a->join_options);
    strv_add(&words, "--");
    strv_add(&words, address);
    return machine_step(m, (const char *const *)words.v,
                        js_str(cluster, a->manager ? "JoinTokens.Manager" : "JoinTokens.Worker"),
                        NULL, err);
}

/* On return, @facts has the machine's node ID. */
static int make_member(struct add *a, struct machine *m, struct facts *facts, struct sw_err *err)
{
    json_auto_t *nodes = NULL;
    const json_t *leader;
    const char *address;
    int r;

    if (node_wait_list(a->cli, a->setup->timeout_ns, &nodes, err) < 0)
        return err->code;
    r = facts_may_join(facts, rollout_find(nodes, facts->node) != NULL, err);
    if (r == FACTS_MEMBER)
        machine_say(m,
                    "the machine is already a member; its version and addresses are not changed");
    if (r != 0)
        return r < 0 ? r : a->args != NULL ? install_optional_programs(a, m, err) : 0;
    leader = find_leader(nodes);
    address = js_str(leader, "ManagerStatus.Addr");
    if (*address == '\0')
        return sw_err_set(err, SW_E_UNAVAILABLE, "the swarm has no leader");
    if (a->args == NULL && skew_check_machine(nodes, facts->version, err) < 0)
        return err->code;
    r = a->args != NULL ? install(a, m, facts, nodes, err) : check_connection(a, m, leader, err);
    if (r < 0 || join(a, m, address, err) < 0)
        return err->code;
    return machine_facts(m, facts, err);
}

static int add_connected(struct add *a, const char *destination, struct machine *m,
                         struct facts *facts, struct sw_err *err)
{
    const struct node_wait wait = {
        .machine = m, .id = facts->node, .all_paths = true, .timeout_ns = a->setup->timeout_ns
    };
    json_auto_t *node = NULL;
    int r;

    if (make_member(a, m, facts, err) < 0 ||
        setup_label_node(a->cli, facts->node, destination, a->labels, a->manager, err) < 0)
        return err->code;
    if (a->manager)
        setup_allow_user_or_warn(m);
    r = node_wait(a->cli, &wait, err);
    /* Also after success, because a node becomes Ready without the port for image transfers. */
    setup_show_blocked_ports(a->cli, facts->node);
    if (r < 0 || cmd_get(a->cli, "/nodes/", facts->node, &node, err) < 0)
        return err->code;
    escape_printf(stdout, "Node %s (%s) is a %s of the swarm.\n",
                  js_str(node, "Description.Hostname"), facts->node, js_str(node, "Spec.Role"));
    return 0;
}

static int add_machine(struct add *a, const char *destination, struct machine **login,
                       struct sw_err *err)
{
    SW_CLEANUP(machine_free_ptr) struct machine *m = NULL;
    struct facts facts;

    a->destination = destination;
    a->programs = node_programs_needed(a->cli, a->manager, a->labels);
    if (setup_connect(a->setup, destination, &m, &facts, err) < 0 ||
        add_connected(a, destination, m, &facts, err) < 0)
        return err->code;
    if (login != NULL)
        *login = sw_steal(m);
    return 0;
}

int node_add_installed(struct cli *cli, struct setup *s, const struct node_join *how,
                       struct sw_err *err)
{
    const struct strv no_labels = { 0 };
    struct add a = { .cli = cli,
                     .setup = s,
                     .manager = how->manager,
                     .join_options = how->options,
                     .labels = &no_labels };
    struct facts facts;

    if (machine_facts(how->machine, &facts, err) < 0)
        return err->code;
    return add_connected(&a, how->destination, how->machine, &facts, err);
}

int node_add_machines(struct cli *cli, const struct args *args, struct setup *s,
                      const struct strv *destinations, struct machine **logins, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv options = { 0 };
    SW_CLEANUP(add_fini)
    struct add a = { .cli = cli,
                     .args = args,
                     .setup = s,
                     .manager = args_bool(args, "manager"),
                     .join_options = &options,
                     .labels = args_list(args, "label") };
    json_auto_t *cluster = NULL;

    args_pass_on(args, join_options, &options);
    /* GET /swarm fails, with the reason, unless the daemon is a manager that has a leader. */
    if (setup_limit_requests(cli, err) < 0 || cli_get(cli, "/swarm", &cluster, err) < 0 ||
        cli_get(cli, "/info", &a.info, err) < 0)
        return err->code;
    a.info_mono_ns = sw_mono_ns();
    if (!cmd_is_swarmd(a.info))
        return sw_err_set(err, SW_E_UNSUPPORTED, "the daemon at %s is not swarmd", cli->host);
    for (size_t i = 0; i < destinations->n; i++)
        if (add_machine(&a, destinations->v[i], logins != NULL ? &logins[i] : NULL, err) < 0)
            return sw_err_wrap(err, "%s", destinations->v[i]);
    return 0;
}

int node_add_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(setup_fini) struct setup s = { 0 };
    SW_CLEANUP(strv_fini) struct strv destinations = { 0 };

    for (size_t i = 0; i < args->pos.n; i++) {
        char *destination = NULL;

        if (destination_parse(args->pos.v[i], &destination, err) < 0)
            return err->code;
        strv_take(&destinations, destination);
    }
    if (swarm_check_availability(args, err) < 0 || setup_init(&s, args, err) < 0)
        return err->code;
    return node_add_machines(cli, args, &s, &destinations, NULL, err);
}
