/* SPDX-License-Identifier: Apache-2.0
 * init_hosts.c - "init HOST...": form a swarm from one or more machines.
 *
 * How it works
 *
 * 1. It logs in to one machine after the other, because ssh and sudo may prompt.
 * 2. It checks them, their archives and the paths between them. Nothing is installed yet, and every error is reported.
 * 3. It installs on all of them at once. A missing optional program is only a warning.
 * 4. It creates the swarm on the first, and joins the others in their order.
 *
 * If the first machine is a manager already, its swarm is completed, so the command can be repeated. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/swarm/node_programs.h"
#include "cli/cmd/swarm/precheck.h"
#include "cli/cmd/swarm/setup.h"
#include "cli/cmd/swarm/swarm.h"
#include "cli/provision/parallel.h"
#include "cli/provision/rollout.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/base/version.h"
#include "common/io/hostport.h"

#define MANAGERS 3

const char init_hosts_more[] =
    "With hosts, it logs in by SSH and checks all of them before it changes any. It\n"
    "installs swarmd, HAProxy, restic and DRBD on all at once, and creates the swarm.\n"
    "The first three become managers (one, if there are fewer)\n"
    "and the others workers. It then creates a context for the swarm and selects it.\n"
    "The user must be root or be allowed to use sudo, and is added to the group\n"
    "swarm-users. After a failure, the command can be repeated.\n"
    "\n"
    "A machine downloads and verifies its package from the release directory that\n"
    "this client came from. Without one, the package of this client's version is taken\n"
    "from the current directory, the build directory, or this computer's installation.\n"
    "A machine with several addresses advertises the one that SSH connected to.\n"
    "--advertise-addr may also list one address for each host, separated by commas.";

struct host {
    struct machine *machine; /* NULL if the login has failed */
    struct facts facts;      /* before any change */
    int64_t facts_mono_ns;
    bool member;       /* of the first host's swarm, before any change */
    bool manager;      /* it is to become one */
    unsigned programs; /* the optional ones that can be installed */
};

struct init {
    struct cli *cli;
    const struct args *args;
    struct setup setup;
    struct strv join_options;
    struct strv destinations;
    json_t *nodes;          /* of the first host's swarm, before any change; NULL if it has none */
    unsigned data_port;     /* 0 for the default */
    struct strv advertise;  /* the --advertise-addr of each destination, or "" */
    struct host *hosts;     /* one for each destination */
    struct sw_err *results; /* likewise */
};

static void init_fini(struct init *in)
{
    for (size_t i = 0; in->hosts != NULL && i < in->destinations.n; i++)
        machine_free(in->hosts[i].machine);
    json_decref(in->nodes);
    strv_fini(&in->advertise);
    sw_free(in->hosts);
    sw_free(in->results);
    strv_fini(&in->destinations);
    strv_fini(&in->join_options);
    setup_fini(&in->setup);
}

/* ---- arguments ---- */

/* Otherwise it is the name of an interface, or a wildcard. */
static bool is_address_of_one_machine(const char *value)
{
    struct sw_hostport parsed;
    struct sw_err ignored;
    const char *host = value;

    if (!text_is_ip(value) && sw_hostport_parse(value, 1, &parsed, &ignored) == 0)
        host = parsed.host;
    return text_is_ip(host) && strcmp(host, "0.0.0.0") != 0 && strcmp(host, "::") != 0;
}

static int read_join_options(struct init *in, struct sw_err *err)
{
    static const char *const names[] = { "availability", "data-path-addr", "listen-addr" };

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        const char *value = args_str(in->args, names[i]);

        if (*value == '\0')
            continue;
        if (is_address_of_one_machine(value))
            return sw_err_set(err, SW_E_INVALID,
                              "with several hosts, --%s needs the name of an interface, not the "
                              "address of one machine",
                              names[i]);
        strv_take(&in->join_options, cli_printf("--%s=%s", names[i], value));
    }
    return 0;
}

static int read_advertise(struct init *in, struct sw_err *err)
{
    const char *value = args_str(in->args, "advertise-addr");

    text_split(value, ',', &in->advertise);
    if (in->advertise.n > 1 && in->advertise.n != in->destinations.n)
        return sw_err_set(err, SW_E_INVALID,
                          "--advertise-addr needs one address, or one for each host");
    /* The others advertise the address from which they reach the first, which is in the same network. */
    while (in->advertise.n < in->destinations.n)
        strv_add(&in->advertise, is_address_of_one_machine(value) ? "" : value);
    return 0;
}

/* Appends @options to @words, with the --advertise-addr of the host @index. */
static void add_options(const struct init *in, size_t index, const struct strv *options,
                        struct strv *words)
{
    for (size_t i = 0; i < options->n; i++) {
        if (!text_prefix(options->v[i], "--advertise-addr="))
            strv_add(words, options->v[i]);
    }
    if (*in->advertise.v[index] != '\0')
        strv_take(words, cli_printf("--advertise-addr=%s", in->advertise.v[index]));
}

static int read_arguments(struct init *in, struct sw_err *err)
{
    if (setup_read_destinations(in->args, &in->destinations, err) < 0 ||
        read_advertise(in, err) < 0)
        return err->code;
    in->data_port = (unsigned)args_int(in->args, "data-path-port");
    in->hosts = cli_alloc(in->destinations.n * sizeof(*in->hosts));
    in->results = cli_alloc(in->destinations.n * sizeof(*in->results));
    if (in->destinations.n > 1 && read_join_options(in, err) < 0)
        return err->code;
    return setup_init(&in->setup, in->args, err);
}

/* ---- checks ---- */

static int read_swarm(struct init *in, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv values = { 0 };
    json_auto_t *swarm = NULL;

    if (machine_step(in->hosts[0].machine, MACHINE_WORDS("nodes"), NULL, &output, err) < 0)
        return err->code;
    facts_values(sw_buf_str(&output), "swarm=", &values);
    swarm = values.n > 0 ? json_loads(values.v[values.n - 1], 0, NULL) : NULL;
    if (js_len(swarm, "Nodes") == 0)
        return sw_err_set(err, SW_E_PROTOCOL, "the manager did not list its nodes");
    in->nodes = json_incref(js_get(swarm, "Nodes"));
    in->data_port = (unsigned)js_int(swarm, "Cluster.DataPathPort");
    return 0;
}

static int check_first(struct init *in, struct sw_err *err)
{
    struct host *first = &in->hosts[0];
    int r = facts_may_init(&first->facts, err);
    struct sw_err skew;

    /* Only a warning, because this computer's clock may be the wrong one. */
    if (facts_check_clock(&first->facts, sw_now_ns() / SW_NS_PER_S, "this computer", &skew) < 0)
        machine_say(first->machine, "warning: %s", skew.msg);
    if (r != FACTS_MEMBER)
        return r;
    if (read_swarm(in, err) < 0)
        return err->code;
    first->member = true;
    machine_say(first->machine,
                "the machine is already a manager; its version and addresses are not changed");
    return 0;
}

static int check_distinct(const struct init *in, size_t index, struct sw_err *err)
{
    const struct host *h = &in->hosts[index];

    for (size_t i = 0; i < index; i++) {
        const struct facts *other = &in->hosts[i].facts;

        if (*other->instance != '\0' && strcmp(other->instance, h->facts.instance) == 0)
            return sw_err_set(err, SW_E_INVALID, "this is the same machine as %s",
                              in->destinations.v[i]);
        if (*other->hostname != '\0' && strcmp(other->hostname, h->facts.hostname) == 0)
            machine_say(
                h->machine,
                "warning: %s also has the hostname %s, so commands will need their node IDs",
                in->destinations.v[i], other->hostname);
    }
    return 0;
}

static int check_other(struct init *in, size_t index, struct sw_err *err)
{
    const struct host *first = &in->hosts[0];
    struct host *h = &in->hosts[index];
    const int64_t later_s = (h->facts_mono_ns - first->facts_mono_ns) / SW_NS_PER_S;
    int r;

    if (check_distinct(in, index, err) < 0)
        return err->code;
    /* Without the first machine's list of nodes, the advice to leave a swarm could be wrong. */
    if (in->results[0].code != 0) {
        h->member = strcmp(h->facts.state, "inactive") != 0;
        return 0;
    }
    if (first->member)
        r = facts_may_join(&h->facts, rollout_find(in->nodes, h->facts.node) != NULL, err);
    else
        r = facts_may_join_new(&h->facts, err);
    h->member = r == FACTS_MEMBER;
    if (r != 0)
        return r < 0 ? r : 0;
    return facts_check_clock(&h->facts, first->facts.time_s + later_s, in->destinations.v[0], err);
}

static void connect_all(struct init *in)
{
    for (size_t i = 0; i < in->destinations.n; i++) {
        struct host *h = &in->hosts[i];
        struct sw_err err;
        int r = setup_connect(&in->setup, in->destinations.v[i], &h->machine, &h->facts, &err);

        h->facts_mono_ns = sw_mono_ns();
        if (r == 0)
            r = i == 0 ? check_first(in, &err) : check_other(in, i, &err);
        if (r < 0)
            in->results[i] = err;
    }
}

static int check_system(void *arg, size_t index, struct sw_err *err)
{
    const struct init *in = arg;
    const struct host *h = &in->hosts[index];
    SW_CLEANUP(strv_fini) struct strv ports = { 0 };

    if (h->member)
        return 0;
    if (setup_check_package(&in->setup, &h->facts, err) < 0)
        return err->code;
    init_remote_ports(in->args, index < (in->destinations.n >= MANAGERS ? MANAGERS : 1), &ports);
    return setup_check(h->machine, &h->facts, &ports, err);
}

static bool is_manager(const json_t *node)
{
    return js_is(node, "Spec.Role", "manager");
}

/* Two managers are less available than one, so none is added unless there will be three. */
static void choose_managers(struct init *in)
{
    size_t managers = in->nodes == NULL, candidates = 0;

    in->hosts[0].manager = true;
    for (size_t i = 0; i < json_array_size(in->nodes); i++)
        managers += is_manager(json_array_get(in->nodes, i));
    for (size_t i = 1; i < in->destinations.n; i++) {
        in->hosts[i].manager = is_manager(rollout_find(in->nodes, in->hosts[i].facts.node));
        candidates += !in->hosts[i].manager;
    }
    if (managers + candidates < MANAGERS)
        return;
    for (size_t i = 1; i < in->destinations.n && managers < MANAGERS; i++) {
        managers += !in->hosts[i].manager;
        in->hosts[i].manager = true;
    }
}

/* It also runs if some machines have failed, so that the user learns everything at once. */
static int check_archives_and_paths(struct init *in, struct sw_err *err)
{
    const size_t n = in->destinations.n;
    SW_CLEANUP(sw_free_ptr) struct precheck_host *hosts = cli_alloc(n * sizeof(*hosts));

    for (size_t i = 0; i < n; i++)
        hosts[i] = (struct precheck_host){
            .destination = in->destinations.v[i],
            .machine = in->results[i].code == 0 ? in->hosts[i].machine : NULL,
            .node = rollout_find(in->nodes, in->hosts[i].facts.node),
            .advertise = in->advertise.v[i],
            .manager = in->hosts[i].manager,
            .programs = node_programs_wanted(in->args),
        };
    if (precheck_run(&(struct precheck){ in->args, hosts, n, in->nodes, in->data_port }, err) < 0)
        return err->code;
    for (size_t i = 0; i < n; i++)
        in->hosts[i].programs = hosts[i].programs;
    return 0;
}

/* ---- installation ---- */

static int install(void *arg, size_t index, struct sw_err *err)
{
    struct init *in = arg;
    const struct host *first = &in->hosts[0], *h = &in->hosts[index];
    struct setup_plan plan = { .version = sw_version, .or_later = true };
    unsigned programs = h->programs;

    if (*first->facts.version != '\0' && first->member)
        plan = (struct setup_plan){ .version = first->facts.version,
                                    .manager_login = in->destinations.v[0],
                                    .nodes = in->nodes };
    /* With --replication, DRBD is not optional. */
    if (setup_install_replication(h->machine, in->args, err) < 0)
        return err->code;
    if (args_bool(in->args, "replication"))
        programs &= ~(1u << SOFTWARE_DRBD);
    if (node_programs_install_set(h->machine, programs, err) < 0 && err->code != SW_E_PRECONDITION)
        return err->code;
    return h->member ? 0 : setup_install(&in->setup, h->machine, &h->facts, &plan, err);
}

/* ---- the swarm ---- */

static int create_swarm(const struct init *in, const struct strv *forwarded, struct sw_err *err)
{
    struct machine *m = in->hosts[0].machine;
    SW_CLEANUP(strv_fini) struct strv words = { 0 };

    machine_say(m, "creating the swarm");
    strv_add(&words, "init");
    strv_add(&words, machine_address(m));
    add_options(in, 0, forwarded, &words);
    return machine_step(m, (const char *const *)words.v, NULL, NULL, err);
}

/* @context: returned */
static int form_swarm(struct init *in, const struct strv *forwarded, char **context,
                      struct sw_err *err)
{
    const struct host *first = &in->hosts[0];

    if ((!first->member && create_swarm(in, forwarded, err) < 0) ||
        init_remote_adopt(in->cli, &in->setup, in->destinations.v[0], first->machine, err) < 0)
        return sw_err_wrap(err, "%s", in->destinations.v[0]);
    /* The key is shown at once, because a failure below must not leave a locked swarm without it. */
    if (args_bool(in->args, "autolock") && swarm_say_unlock_key(in->cli, err) < 0)
        return err->code;
    for (size_t i = 1; i < in->destinations.n; i++) {
        SW_CLEANUP(strv_fini) struct strv options = { 0 };
        const struct node_join how = { in->destinations.v[i], in->hosts[i].machine,
                                       in->hosts[i].manager, &options };

        add_options(in, i, &in->join_options, &options);
        if (node_add_installed(in->cli, &in->setup, &how, err) < 0)
            return sw_err_wrap(err, "%s", in->destinations.v[i]);
    }
    return init_remote_select(in->cli, in->destinations.v[0], context, err);
}

static void print_result(const struct init *in, const json_t *nodes, const char *context)
{
    const struct host *first = &in->hosts[0];
    size_t managers = 0, workers;

    if (in->destinations.n == 1) {
        init_remote_print_manager(in->cli, in->destinations.v[0], first->facts.node, context,
                                  !first->member);
        return;
    }
    for (size_t i = 0; i < json_array_size(nodes); i++)
        managers += is_manager(json_array_get(nodes, i));
    workers = json_array_size(nodes) - managers;
    printf("%s %zu manager%s and %zu worker%s.\nThe current context is now \"%s\".\n",
           first->member ? "The swarm existed already, and has" : "Swarm initialized with",
           managers, managers == 1 ? "" : "s", workers, workers == 1 ? "" : "s", context);
    init_remote_print_docker(context);
}

static int report(struct init *in, const char *context, int64_t installed_ns, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv earlier = { 0 };
    json_auto_t *nodes = NULL;

    for (size_t i = 0; i < in->destinations.n; i++) {
        struct host *h = &in->hosts[i];
        /* Only a swarmd that ran before the installation can have an outdated record. */
        const bool ran_before = *h->facts.version != '\0';

        if (!h->member && (ran_before || i == 0) && machine_facts(h->machine, &h->facts, err) < 0)
            return sw_err_wrap(err, "%s", in->destinations.v[i]);
        if (ran_before)
            strv_add(&earlier, h->facts.node);
    }
    if (node_programs_list(in->cli, &earlier, node_programs_wanted(in->args), installed_ns, &nodes,
                           err) < 0)
        return err->code;
    print_result(in, nodes, context);
    init_summary_print(in->cli, nodes);
    (void)fflush(stdout);
    init_remote_warn_of_override();
    return 0;
}

/* Runs @step for all machines that have not failed. The error of a single machine is that of the command.
 * Return: the number of failures, which have been printed; or that error. */
static int run_on_all(struct init *in, int (*step)(void *arg, size_t index, struct sw_err *err),
                      struct sw_err *err)
{
    parallel_run(in->destinations.n, step, in, in->results);
    if (in->destinations.n > 1 || in->results[0].code == 0)
        return (int)setup_print_failures(&in->destinations, in->results);
    *err = in->results[0];
    return sw_err_wrap(err, "%s", in->destinations.v[0]);
}

int init_hosts_run(struct cli *cli, const struct args *args, const struct strv *forwarded,
                   struct sw_err *err)
{
    SW_CLEANUP(init_fini) struct init in = { .cli = cli, .args = args };
    SW_CLEANUP(sw_free_ptr) char *context = NULL;
    int64_t installed_ns;
    int failed;

    if (read_arguments(&in, err) < 0)
        return err->code;
    connect_all(&in);
    choose_managers(&in);
    failed = run_on_all(&in, check_system, err);
    if (failed < 0)
        return failed;
    if (in.results[0].code == 0 && check_archives_and_paths(&in, err) < 0 && failed == 0)
        return err->code;
    if (failed > 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "%d of %zu machines cannot be used, so none was changed", failed,
                          in.destinations.n);
    failed = run_on_all(&in, install, err);
    installed_ns = sw_mono_ns();
    if (failed < 0)
        return failed;
    if (failed > 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the installation failed on %d of %zu machines: repeat the command to "
                          "continue",
                          failed, in.destinations.n);
    if (form_swarm(&in, forwarded, &context, err) < 0) {
        (void)fflush(stdout);
        fprintf(stderr, "The swarm is not complete. Repeat the command to continue.\n");
        return err->code;
    }
    return report(&in, context, installed_ns, err);
}
