/* SPDX-License-Identifier: Apache-2.0
 * node_install.c - "node install": install HAProxy, restic and DRBD on nodes, over SSH.
 *
 * The nodes' records decide where it logs in, and afterwards whether it has succeeded. Nothing is restarted, so all
 * nodes are changed at once, and one that fails does not stop the others. */
#include <string.h>

#include "cli/cmd/swarm/node_login.h"
#include "cli/cmd/swarm/node_programs.h"
#include "cli/cmd/swarm/setup.h"
#include "cli/provision/destination.h"
#include "cli/provision/parallel.h"
#include "cli/provision/rollout.h"
#include "cli/render/escape.h"
#include "common/base/time.h"

const struct option node_install_options[] = {
    SETUP_LOGIN_OPTIONS,
    NODE_PROGRAMS_OPTION,
    OPTION_BOOL("all", 0, "Install on all nodes that lack a program"),
    OPTION_STRING("ssh-user", 0, "Log in to every node as this user"),
    OPTION_END,
};

const char node_install_more[] =
    "Installs the distribution's packages of the programs that HTTPS, backups and\n"
    "replicated volumes need. Tasks keep running. A version that is too old is named,\n"
    "but not replaced. 'node inspect' shows what a node has.\n"
    "\n"
    "It logs in by SSH to the destination in the node's label " DESTINATION_LABEL ", which\n"
    "'node add' sets, or else to the node's address.";

struct target {
    struct machine *machine; /* NULL if there is nothing to do, or the login has failed */
    unsigned programs;
};

struct install {
    struct setup setup;
    unsigned wanted;
    struct strv ids;
    struct strv hostnames; /* this and the following have an element for each ID */
    struct target *targets;
    struct sw_err *results;
};

static void install_fini(struct install *in)
{
    for (size_t i = 0; in->targets != NULL && i < in->ids.n; i++)
        machine_free(in->targets[i].machine);
    sw_free(in->targets);
    sw_free(in->results);
    strv_fini(&in->hostnames);
    strv_fini(&in->ids);
    setup_fini(&in->setup);
}

static int log_in(struct cli *cli, const struct args *args, struct install *in, struct sw_err *err)
{
    json_auto_t *nodes = NULL;

    if (cli_get(cli, "/nodes?software=1", &nodes, err) < 0)
        return err->code;
    in->targets = cli_alloc(in->ids.n * sizeof(*in->targets));
    in->results = cli_alloc(in->ids.n * sizeof(*in->results));
    for (size_t i = 0; i < in->ids.n; i++) {
        const json_t *node = rollout_find(nodes, in->ids.v[i]);
        struct target *t = &in->targets[i];
        struct sw_err failure;
        struct facts facts;

        if (node == NULL)
            return sw_err_set(err, SW_E_NOT_FOUND, "node %s has been removed", in->ids.v[i]);
        strv_add(&in->hostnames, js_str(node, "Description.Hostname"));
        /* The record does not show whether later kernels will have DRBD, so a named node gets every step. */
        t->programs = args_bool(args, "all") ? software_lacking(node, in->wanted) : in->wanted;
        if (t->programs != 0 &&
            node_login_open(cli, args, &in->setup, node, &t->machine, &facts, &failure) < 0)
            in->results[i] = failure;
    }
    return 0;
}

static int install_on_node(void *arg, size_t index, struct sw_err *err)
{
    const struct target *t = &((const struct install *)arg)->targets[index];

    return node_programs_install_set(t->machine, t->programs, err);
}

/* Prints what @node has. A node that does not report its programs is no failure, because the steps have succeeded. */
static int check_node(const json_t *node, unsigned wanted, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf faults = SW_BUF_INIT;
    const char *hostname = js_str(node, "Description.Hostname");

    for (enum software program = 0; program < SOFTWARE_COUNT; program++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
        enum software_state state;

        if ((wanted & 1u << program) == 0)
            continue;
        state = software_check(node, program, &why);
        if (state == SOFTWARE_USABLE)
            escape_print_line(stdout, "%s: %s %s", hostname, software_name(program),
                              software_version(node, program));
        else if (state == SOFTWARE_UNKNOWN)
            escape_print_line(stdout, "%s: %s", hostname, sw_buf_str(&why));
        else
            sw_buf_printf(&faults, "%s%s", faults.len > 0 ? "; " : "", sw_buf_str(&why));
    }
    return faults.len == 0 ? 0 : sw_err_set(err, SW_E_PRECONDITION, "%s", sw_buf_str(&faults));
}

static int check_records(struct cli *cli, struct install *in, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv changed = { 0 };
    json_auto_t *nodes = NULL;

    for (size_t i = 0; i < in->ids.n; i++) {
        if (in->targets[i].machine != NULL && in->results[i].code == 0)
            strv_add(&changed, in->ids.v[i]);
    }
    if (node_programs_list(cli, &changed, in->wanted, sw_mono_ns(), &nodes, err) < 0)
        return err->code;
    for (size_t i = 0; i < in->ids.n; i++) {
        const json_t *node = rollout_find(nodes, in->ids.v[i]);

        if (node != NULL && in->results[i].code == 0)
            (void)check_node(node, in->wanted, &in->results[i]);
    }
    return 0;
}

int node_install_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(install_fini) struct install in = { .wanted = node_programs_wanted(args) };
    size_t failed;
    int r;

    if (args->pos.n == 0 && !args_bool(args, "all"))
        return sw_err_set(err, SW_E_INVALID, "name a node, or use --all");
    if (setup_init(&in.setup, args, err) < 0 ||
        node_login_select(cli, args, &args->pos, &in.ids, err) < 0 ||
        log_in(cli, args, &in, err) < 0)
        return err->code;
    parallel_run(in.ids.n, install_on_node, &in, in.results);
    r = check_records(cli, &in, err);
    failed = setup_print_failures(&in.hostnames, in.results);
    if (r < 0 || failed == 0)
        return r;
    return sw_err_set(err, SW_E_PRECONDITION, "%zu of %zu nodes still lack a program", failed,
                      in.ids.n);
}
