/* SPDX-License-Identifier: Apache-2.0
 * node_upgrade.c - "node upgrade": install a package on one node after the other.
 *
 * The first pass logs in to every node and changes nothing, so that a missing login or package
 * stops the command before the swarm has mixed versions. The second pass upgrades. It chooses each
 * node from a new list, because the leader may change and managers may fail in the meantime. */
#include <string.h>

#include "cli/base/order.h"
#include "cli/base/text.h"
#include "cli/client/poll.h"
#include "cli/cmd/resource/volume_replicated.h"
#include "cli/cmd/swarm/node_login.h"
#include "cli/provision/destination.h"
#include "cli/provision/notice.h"
#include "cli/provision/package.h"
#include "cli/provision/rollout.h"
#include "cli/provision/skew.h"
#include "cli/render/escape.h"
#include "common/base/array.h"

const struct option node_upgrade_options[] = {
    SETUP_OPTIONS,
    OPTION_BOOL("all", 0, "Upgrade all nodes"),
    OPTION_BOOL("allow-downgrade", 0, "Allow a package that is older than the installed one"),
    OPTION_STRING("ssh-user", 0, "Log in to every node as this user"),
    OPTION_END,
};

const char node_upgrade_more[] =
    "Upgrades one node after the other: workers, managers, the leader. It stops at the\n"
    "first node that does not come back. Tasks keep running. Without --all or NODE, it\n"
    "upgrades the current node. Before each node, it waits until every replicated\n"
    "volume has two current copies.\n"
    "\n"
    "The package must be at most one release away from every node. A downgrade to the\n"
    "previous release is possible only while some node still runs it.\n"
    "\n"
    "Each node downloads and verifies its package from the release directory that this\n"
    "client came from, unless PACKAGE names a .deb or a directory of them. Packages for\n"
    "other architectures are taken from the same directory.\n"
    "\n"
    "It logs in by SSH to the destination in the node's label " DESTINATION_LABEL ", which\n"
    "'node add' sets, or else to the node's address.";

struct target {
    struct machine *machine;
    const char *package; /* borrowed from the setup; NULL for the release */
};

struct upgrade {
    struct cli *cli;
    const struct args *args;
    struct setup setup;
    json_t *cluster, *nodes;        /* as they were before the first pass */
    char release_version[FACT_MAX]; /* "" until a node has verified the release */
    struct strv pending;            /* node IDs */
    bool has_notice;                /* one of them gets this release */
    struct target *targets;         /* one for each pending node, in the same order */
};

static void upgrade_fini(struct upgrade *u)
{
    for (size_t i = 0; i < u->pending.n; i++)
        machine_free(u->targets[i].machine);
    sw_free(u->targets);
    strv_fini(&u->pending);
    json_decref(u->cluster);
    json_decref(u->nodes);
    setup_fini(&u->setup);
}

/* ---- first pass ------------------------------------------------------------------------------ */

static bool is_up_to_date(const struct upgrade *u, const json_t *node)
{
    const char *platform = js_str(node, "Description.Platform.Architecture");
    const char *arch = strcmp(platform, "x86_64") == 0    ? "amd64"
                       : strcmp(platform, "aarch64") == 0 ? "arm64"
                                                          : platform;
    const char *path = package_choose(&u->setup.packages, arch, NULL);
    struct package_name name;
    struct sw_err ignored;

    if (*u->release_version != '\0')
        return rollout_check_node(node, u->release_version, &ignored) == 0;
    return path != NULL && package_name_parse(path, &name) &&
           rollout_check_node(node, name.version, &ignored) == 0;
}

static int skip_node(struct upgrade *u, const json_t *node, struct sw_err *err)
{
    escape_printf(stdout, "%s: already runs %s\n", node_hostname(node),
                  js_str(node, "Description.Engine.EngineVersion"));
    (void)fflush(stdout);
    /* An earlier run may have stopped at this node because of its data path. */
    return node_wait_paths(u->cli, js_str(node, "ID"), u->setup.timeout_ns, err);
}

static int check_release(struct upgrade *u, struct machine *m, struct sw_err *err)
{
    char version[FACT_MAX];

    if (release_check(&u->setup.release, m, version, err) < 0)
        return err->code;
    if (*u->release_version != '\0' && strcmp(version, u->release_version) != 0)
        return sw_err_set(err, SW_E_CONFLICT,
                          "the release has version %s here, but %s on another node", version,
                          u->release_version);
    memcpy(u->release_version, version, sizeof(version));
    return 0;
}

/* @path: set to a file of the setup, unless the release is used */
static int choose_package(struct upgrade *u, struct machine *m, const struct facts *facts,
                          const char **path, struct sw_err *err)
{
    const char *version = u->release_version;
    struct package_name name = { 0 };

    if (u->setup.packages.n > 0) {
        if (facts_check_deb(facts, err) < 0 ||
            source_choose_named(&u->setup.packages, facts->arch, path, err) < 0)
            return err->code;
        (void)package_name_parse(*path, &name);
        version = name.version;
    } else if (check_release(u, m, err) < 0) {
        return err->code;
    }
    if (skew_check_node("it", facts->version, version, err) < 0 ||
        skew_check_package(u->nodes, u->cluster, version, err) < 0)
        return err->code;
    if (natural_compare(version, facts->package) < 0 && !args_bool(u->args, "allow-downgrade"))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the package has version %s, which is older than the installed %s: use "
                          "--allow-downgrade",
                          version, facts->package);
    u->has_notice |= skew_is_upgrade(facts->package, version);
    return 0;
}

/* 2.0 lists a machine once for each join. A login for a former node would lead to the present one. */
static bool has_no_machine(const json_t *nodes, const json_t *node)
{
    const json_t *other;
    size_t i;

    if (js_is(node, "Status.State", "ready"))
        return false;
    json_array_foreach(nodes, i, other)
    {
        if (js_is(other, "Status.State", "ready") && js_is(node, "Status.State", "down") &&
            js_is(other, "Status.Addr", js_str(node, "Status.Addr")))
            return true;
    }
    return js_is(node, "Status.Reason", "left");
}

static int prepare(struct upgrade *u, const json_t *node, struct sw_err *err)
{
    SW_CLEANUP(machine_free_ptr) struct machine *m = NULL;
    const char *path = NULL;
    struct facts facts = { 0 };

    if (args_bool(u->args, "all") && has_no_machine(u->nodes, node)) {
        escape_print_line(stdout,
                          "%s: skipping node %s, which has left or whose address another node has",
                          node_hostname(node), js_str(node, "ID"));
        return 0;
    }
    if (is_up_to_date(u, node))
        return skip_node(u, node, err);
    if (node_login_open(u->cli, u->args, &u->setup, node, &m, &facts, err) < 0)
        return err->code;
    if (facts.unpackaged)
        return sw_err_set(err, SW_E_PRECONDITION, "swarmd was installed there without the package");
    if (choose_package(u, m, &facts, &path, err) < 0)
        return err->code;
    if (is_up_to_date(u, node)) /* the first node has only now reported the release's version */
        return skip_node(u, node, err);
    sw_array_grow(u->targets, u->pending.n, 1);
    u->targets[u->pending.n] = (struct target){ sw_steal(m), path };
    strv_add(&u->pending, js_str(node, "ID"));
    return 0;
}

/* A shell pattern may have named several packages. Only the first operand can be a directory. */
static bool is_package(const struct release *release, const char *operand, bool first)
{
    SW_CLEANUP(strv_fini) struct strv files = { 0 };
    struct sw_err ignored;

    if (text_suffix(operand, ".deb"))
        return true;
    return first && (release->url == NULL || strchr(operand, '/') != NULL ||
                     (!release->named && source_add_named(&files, operand, &ignored) == 0));
}

/* Sorts the operands into packages and the IDs of nodes. */
static int read_operands(struct upgrade *u, struct strv *ids, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    const struct strv *operands = &u->args->pos;

    for (size_t i = 0; i < operands->n; i++) {
        if (!is_package(&u->setup.release, operands->v[i], i == 0))
            strv_add(&names, operands->v[i]);
        else if (source_add_named(&u->setup.packages, operands->v[i], err) < 0)
            return err->code;
    }
    if (u->setup.packages.n == 0 && u->setup.release.url == NULL)
        return sw_err_set(err, SW_E_INVALID,
                          "this client was not installed from a release directory: name a package, "
                          "or use --release and --release-key");
    if (u->setup.packages.n > 0 && u->setup.release.named)
        return sw_err_set(err, SW_E_INVALID,
                          "a package cannot be used with --release or --release-key");
    if (!args_bool(u->args, "all") && names.n == 0)
        strv_add(&names, "self");
    return node_login_select(u->cli, u->args, &names, ids, err);
}

static int prepare_all(struct upgrade *u, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv ids = { 0 };
    const json_t *node;

    if (read_operands(u, &ids, err) < 0 || cli_get(u->cli, "/nodes", &u->nodes, err) < 0 ||
        cli_get(u->cli, "/swarm", &u->cluster, err) < 0)
        return err->code;
    while ((node = rollout_next(u->nodes, &ids)) != NULL) {
        if (prepare(u, node, err) < 0)
            return sw_err_wrap(err, "no node was upgraded: %s", node_hostname(node));
        strv_remove(&ids, sw_strs_index(&ids, js_str(node, "ID")));
    }
    return 0;
}

static int print_notice(struct upgrade *u, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv changes = { 0 };
    json_auto_t *services = NULL;

    if (cli_get(u->cli, "/services", &services, err) < 0)
        return sw_err_wrap(err, "no node was upgraded");
    notice_list(u->nodes, services, &changes);
    printf("This upgrade changes defaults; the changelog has all of them. In this cluster:\n");
    for (size_t i = 0; i < changes.n; i++)
        escape_print_line(stdout, "- %s.", changes.v[i]);
    printf("Deploys are refused until the last node is upgraded. After that, a downgrade is not "
           "possible.\n");
    (void)fflush(stdout);
    return 0;
}

/* ---- second pass ----------------------------------------------------------------------------- */

static int install(struct upgrade *u, const struct target *t, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf package = SW_BUF_INIT;
    bool downgrade = args_bool(u->args, "allow-downgrade");

    if (t->package == NULL)
        return release_install(&u->setup.release, t->machine, u->release_version, downgrade, err);
    machine_say(t->machine, "using %s", t->package);
    if (source_read(t->package, &package, err) < 0)
        return err->code;
    return machine_install(t->machine, &package, downgrade, err);
}

static int upgrade_node(struct upgrade *u, const json_t *nodes, const json_t *node,
                        const struct target *t, struct sw_err *err)
{
    struct facts facts;
    const struct node_wait wait = { .machine = t->machine,
                                    .id = js_str(node, "ID"),
                                    .version = facts.version,
                                    .timeout_ns = u->setup.timeout_ns };
    int r = rollout_check_quorum(nodes, node, err);

    if (r < 0)
        return r;
    if (r == ROLLOUT_PAUSES)
        machine_say(t->machine,
                    "with fewer than three managers, the swarm has no leader while this "
                    "one restarts; tasks keep running");
    if (install(u, t, err) < 0 || machine_facts(t->machine, &facts, err) < 0 ||
        node_wait(u->cli, &wait, err) < 0)
        return err->code;
    escape_printf(stdout, "Node %s now runs %s.\n", node_hostname(node), facts.version);
    return 0;
}

static int upgrade_next(struct upgrade *u, struct sw_err *err)
{
    json_auto_t *nodes = NULL;
    const json_t *node;
    size_t i;

    if (volume_replicated_wait(u->cli, u->setup.timeout_ns, err) < 0 ||
        node_wait_list(u->cli, u->setup.timeout_ns, &nodes, err) < 0)
        return err->code;
    node = rollout_next(nodes, &u->pending);
    if (node == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "node %s has been removed", u->pending.v[0]);
    i = sw_strs_index(&u->pending, js_str(node, "ID"));
    if (upgrade_node(u, nodes, node, &u->targets[i], err) < 0)
        return sw_err_wrap(err, "%s", node_hostname(node));
    machine_free(u->targets[i].machine);
    strv_remove(&u->pending, i);
    memmove(&u->targets[i], &u->targets[i + 1], (u->pending.n - i) * sizeof(*u->targets));
    return 0;
}

static int check_raised(void *cli, struct sw_err *err)
{
    json_auto_t *cluster = NULL;

    if (cli_get(cli, "/swarm", &cluster, err) < 0)
        return poll_request_failed(err);
    if (skew_is_over(cluster))
        return 0;
    (void)sw_err_set(err, SW_E_DEADLINE, "the leader has not recorded the new release");
    return POLL_PENDING;
}

static int report_deploys(struct upgrade *u, struct sw_err *err)
{
    const struct poll_options poll = { .client = u->cli->client,
                                       .check = check_raised,
                                       .arg = u->cli,
                                       .deadline_ns = poll_deadline(u->setup.timeout_ns) };
    json_auto_t *nodes = NULL;
    struct sw_err mixed;

    if (node_wait_list(u->cli, u->setup.timeout_ns, &nodes, err) < 0)
        return err->code;
    if (skew_check_deploy(nodes, &mixed) < 0) {
        escape_printf(stdout, "Note: %s.\n", mixed.msg);
        return 0;
    }
    if (poll_until(&poll, err) < 0)
        return sw_err_wrap(err, "every node is upgraded, but the upgrade is not complete");
    printf("The upgrade is complete, and deploys work again.\n");
    return 0;
}

int node_upgrade_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(upgrade_fini) struct upgrade u = { .cli = cli, .args = args };
    struct client *c = NULL;
    size_t total;

    if (setup_init(&u.setup, args, err) < 0 || cli_client(cli, &c, err) < 0)
        return err->code;
    client_allow_any_release(c);
    if (prepare_all(&u, err) < 0 || (u.has_notice && print_notice(&u, err) < 0))
        return err->code;
    total = u.pending.n;
    while (u.pending.n > 0)
        if (upgrade_next(&u, err) < 0)
            return sw_err_wrap(err, "the upgrade stopped after %zu of %zu nodes",
                               total - u.pending.n, total);
    return skew_is_over(u.cluster) ? 0 : report_deploys(&u, err);
}
