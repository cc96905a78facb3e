/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/swarm/node.h"

#include <string.h>

#include "cli/cmd/swarm/setup.h"
#include "cli/provision/parallel.h"
#include "cli/render/escape.h"

const struct option node_reset_options[] = {
    SETUP_LOGIN_OPTIONS,
    OPTION_BOOL("force", 'f', "Do not prompt for confirmation"),
    OPTION_END,
};

const char node_reset_more[] =
    "Lists the data in /var/lib/swarm of each machine, and asks for confirmation. It\n"
    "then stops all containers there, and deletes the node's identity, its copy of the\n"
    "cluster's state, and its containers, images and volumes. The packages, /etc/swarm\n"
    "and the sources of bind mounts are kept. Afterwards, the machines are ready for\n"
    "'init' or 'node add'. No other machine is changed, so a swarm that continues lists\n"
    "them until 'node rm'. The operands are SSH destinations; the context is not used.";

struct target {
    struct machine *machine;
    struct facts facts;
    struct sw_buf listing; /* the output of the step "reset-list" */
};

struct reset {
    struct setup setup;
    struct strv destinations;
    struct target *targets; /* one for each destination */
    struct strv ids;        /* of those that are nodes */
    bool unknown_id;        /* one is a node, but stopped or locked */
};

static void reset_fini(struct reset *r)
{
    for (size_t i = 0; r->targets != NULL && i < r->destinations.n; i++) {
        machine_free(r->targets[i].machine);
        sw_buf_fini(&r->targets[i].listing);
    }
    sw_free(r->targets);
    strv_fini(&r->destinations);
    strv_fini(&r->ids);
    setup_fini(&r->setup);
}

static int examine_all(struct reset *r, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv instances = { 0 };

    r->targets = cli_alloc(r->destinations.n * sizeof(*r->targets));
    for (size_t i = 0; i < r->destinations.n; i++) {
        const char *destination = r->destinations.v[i];
        struct target *t = &r->targets[i];

        if (setup_connect(&r->setup, destination, &t->machine, &t->facts, err) < 0 ||
            machine_step(t->machine, MACHINE_WORDS("reset-list"), NULL, &t->listing, err) < 0)
            return sw_err_wrap(err, "%s", destination);
        if (*t->facts.instance != '\0' && strv_has(&instances, t->facts.instance))
            return sw_err_set(err, SW_E_INVALID, "the machine %s is named twice", destination);
        strv_add(&instances, t->facts.instance);
        strv_add(&r->ids, t->facts.node);
        r->unknown_id |= *t->facts.node == '\0' && strcmp(t->facts.state, "inactive") != 0;
    }
    return 0;
}

/* Counts the managers whose line begins with @status, and that are not to be reset. @all: also counts the others */
static size_t count_remaining(const struct reset *r, const char *listing, const char *status,
                              size_t *all)
{
    SW_CLEANUP(strv_fini) struct strv ids = { 0 };
    size_t n = 0;

    facts_values(listing, status, &ids);
    for (size_t i = 0; i < ids.n; i++)
        n += !strv_has(&r->ids, ids.v[i]);
    *all += ids.n;
    return n;
}

static void print_quorum(const struct reset *r, const char *listing)
{
    size_t all = 0;
    const size_t up = count_remaining(r, listing, "Leader=", &all) +
                      count_remaining(r, listing, "Reachable=", &all);
    const size_t remaining = up + count_remaining(r, listing, "Unreachable=", &all);

    if (strstr(listing, "\nmanagers=unknown") != NULL || (r->unknown_id && remaining > 0))
        printf("If its swarm has managers that you have not named, they may lose the quorum.\n");
    else if (up > all / 2)
        printf("Its swarm continues, and lists the node until you demote and remove it there.\n");
    else if (remaining > 0)
        printf("WARNING: its swarm loses the quorum, because only %zu of %zu managers would be "
               "reachable. To keep that swarm, first demote those that are down, and then this "
               "node.\n",
               up, all);
    else if (all > 0)
        printf("No manager of its swarm remains.\n");
}

static void print_target(const struct reset *r, size_t index)
{
    const struct target *t = &r->targets[index];
    SW_CLEANUP(strv_fini) struct strv items = { 0 };
    SW_CLEANUP(strv_fini) struct strv kept = { 0 };

    facts_values(sw_buf_str(&t->listing), "item=", &items);
    facts_values(sw_buf_str(&t->listing), "kept=", &kept);
    escape_printf(stdout, "\nTo be deleted on %s (%s):%s\n", r->destinations.v[index],
                  t->facts.hostname, items.n == 0 ? " nothing" : "");
    for (size_t i = 0; i < items.n; i++)
        escape_print_line(stdout, "  %s", items.v[i]);
    for (size_t i = 0; i < kept.n; i++)
        escape_print_line(stdout, "Not deleted: %s", kept.v[i]);
    print_quorum(r, sw_buf_str(&t->listing));
}

static int reset_machine(void *arg, size_t index, struct sw_err *err)
{
    struct machine *m = ((const struct reset *)arg)->targets[index].machine;

    return machine_step(m, MACHINE_WORDS("reset"), NULL, NULL, err);
}

int node_reset_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct sw_err *results = cli_alloc(args->pos.n * sizeof(*results));
    SW_CLEANUP(reset_fini) struct reset r = { 0 };
    size_t failed;

    (void)cli;
    if (setup_read_destinations(args, &r.destinations, err) < 0 ||
        setup_init(&r.setup, args, err) < 0 || examine_all(&r, err) < 0)
        return sw_err_wrap(err, "nothing was deleted");
    for (size_t i = 0; i < r.destinations.n; i++)
        print_target(&r, i);
    putchar('\n');
    if (!args_bool(args, "force") && !cmd_confirm("Delete all of this? It cannot be undone."))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "nothing was deleted: answer \"y\", or use --force");
    parallel_run(r.destinations.n, reset_machine, &r, results);
    failed = setup_print_failures(&r.destinations, results);
    if (failed > 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the reset is incomplete on %zu of %zu machines: repeat the command",
                          failed, r.destinations.n);
    printf("Reset %zu machine%s.\n", r.destinations.n, r.destinations.n == 1 ? "" : "s");
    return 0;
}
