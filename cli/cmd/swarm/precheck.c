/* SPDX-License-Identifier: Apache-2.0 */
/*
 * How it works
 *
 * The step "network" predicts the address that a machine will advertise, and the step "probe" connects to those of
 * the others. If a join would fail, the test is repeated with the other addresses that --advertise-addr could
 * name, so that the advice has been tried.
 */
#include "cli/cmd/swarm/precheck.h"

#include <assert.h>
#include <errno.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/doctor/setup_advice.h"
#include "cli/provision/parallel.h"
#include "cli/provision/paths.h"
#include "cli/provision/resolve.h"
#include "cli/provision/software.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/hostport.h"

#define OTHER_ADDRESSES_MAX 4 /* each can take five seconds */
#define ECHO_S              6

struct job {
    struct strv words; /* the next step; empty for none */
    FILE *file;        /* takes the output from the child process */
    struct sw_buf output;
    struct sw_buf network; /* the output of the step "network" */
};

struct check {
    const struct precheck *in;
    struct job *jobs;   /* one for each host */
    struct paths paths; /* the hosts, and then the other managers */
    struct sw_buf text;
    bool failed;
};

static void check_fini(struct check *c)
{
    for (size_t i = 0; i < c->in->n; i++) {
        sw_buf_fini(&c->jobs[i].output);
        sw_buf_fini(&c->jobs[i].network);
        strv_fini(&c->paths.ends[i].blocked);
    }
    sw_free(c->jobs);
    sw_free(c->paths.ends);
    sw_buf_fini(&c->text);
}

/* ---- steps on all machines at once ---- */

static int run_job(void *arg, size_t index, struct sw_err *err)
{
    const struct check *c = arg;
    struct machine *m = c->in->hosts[index].machine;
    struct job *j = &c->jobs[index];

    if (m == NULL || j->words.n == 0)
        return 0;
    if (machine_step(m, (const char *const *)j->words.v, NULL, &j->output, err) < 0)
        return err->code;
    if (fputs(sw_buf_str(&j->output), j->file) < 0 || fflush(j->file) != 0)
        return sw_err_errno(err, errno, "write a temporary file");
    return 0;
}

static void finish_job(struct job *j)
{
    char block[4096];
    size_t n;

    strv_fini(&j->words);
    if (j->file == NULL)
        return;
    if (fseek(j->file, 0, SEEK_SET) == 0) {
        while ((n = fread(block, 1, sizeof(block), j->file)) > 0)
            sw_buf_add(&j->output, block, n);
    }
    (void)fclose(j->file);
}

/* A step that fails has no output, and therefore no findings. */
static void run_jobs(struct check *c)
{
    SW_CLEANUP(sw_free_ptr) struct sw_err *results = cli_alloc(c->in->n * sizeof(*results));

    for (size_t i = 0; i < c->in->n; i++) {
        sw_buf_clear(&c->jobs[i].output);
        c->jobs[i].file = tmpfile();
        if (c->jobs[i].file == NULL)
            (void)sw_err_errno(&results[i], errno, "create a temporary file");
    }
    parallel_run(c->in->n, run_job, c, results);
    for (size_t i = 0; i < c->in->n; i++) {
        finish_job(&c->jobs[i]);
        if (results[i].code != 0)
            sw_buf_printf(&c->text, "%s: warning: a check was skipped: %s\n",
                          c->in->hosts[i].destination, results[i].msg);
    }
}

/* ---- archives ---- */

/* Return: the number of lines. */
static size_t report_lines(struct check *c, size_t host, const char *prefix)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };

    facts_values(sw_buf_str(&c->jobs[host].output), prefix, &lines);
    for (size_t i = 0; i < lines.n; i++)
        sw_buf_printf(&c->text, "%s: %s%s\n", c->in->hosts[host].destination, prefix, lines.v[i]);
    return lines.n;
}

static void check_archives(struct check *c)
{
    for (size_t i = 0; i < c->in->n; i++) {
        struct strv *words = &c->jobs[i].words;

        strv_add(words, "install-check");
        strv_add(words, args_bool(c->in->args, "replication") ? "error" : "warning");
        for (enum software program = 0; program < SOFTWARE_COUNT; program++) {
            if ((c->in->hosts[i].programs & 1u << program) != 0)
                strv_take(words, text_lower(software_name(program)));
        }
    }
    run_jobs(c);
    for (size_t i = 0; i < c->in->n; i++) {
        SW_CLEANUP(strv_fini) struct strv names = { 0 };
        unsigned unavailable = 0;
        struct sw_err ignored;

        (void)report_lines(c, i, "warning: ");
        c->failed |= report_lines(c, i, "error: ") > 0;
        facts_values(sw_buf_str(&c->jobs[i].output), "unavailable=", &names);
        for (size_t k = 0; k < names.n; k++)
            (void)software_parse(names.v[k], &unavailable, &ignored);
        c->in->hosts[i].programs &= ~unavailable;
    }
}

/* ---- addresses ---- */

static void set_address(struct path_end *end, const char *text)
{
    struct sw_hostport parsed;
    struct sw_err ignored;

    end->address = (struct sw_ip){ 0 };
    end->port = PATHS_MANAGER_PORT;
    if (!sw_ip_parse(text, &end->address) &&
        sw_hostport_parse(text, PATHS_MANAGER_PORT, &parsed, &ignored) == 0 &&
        sw_ip_parse(parsed.host, &end->address))
        end->port = parsed.port;
}

static void read_address(struct path_end *end, const struct job *j, const char *key)
{
    SW_CLEANUP(strv_fini) struct strv values = { 0 };

    facts_values(sw_buf_str(&j->network), key, &values);
    set_address(end, values.n > 0 ? values.v[values.n - 1] : "");
}

static void set_member(struct path_end *end, const json_t *node)
{
    const bool manager = js_get(node, "ManagerStatus") != NULL;

    end->member = true;
    end->manager |= manager;
    end->leader = js_bool(node, "ManagerStatus.Leader");
    set_address(end, js_str(node, manager ? "ManagerStatus.Addr" : "Status.Addr"));
}

static void list_ends(struct check *c)
{
    const struct precheck *in = c->in;

    c->paths.ends = cli_alloc((in->n + json_array_size(in->nodes)) * sizeof(*c->paths.ends));
    c->paths.n = in->n;
    for (size_t i = 0; i < in->n; i++) {
        c->paths.ends[i] = (struct path_end){ .name = in->hosts[i].destination,
                                              .manager = in->hosts[i].manager,
                                              .leader = i == 0 && in->nodes == NULL };
        if (in->hosts[i].node != NULL)
            set_member(&c->paths.ends[i], in->hosts[i].node);
    }
    for (size_t k = 0; k < json_array_size(in->nodes); k++) {
        const json_t *node = json_array_get(in->nodes, k);
        bool named = false;

        for (size_t i = 0; i < in->n; i++)
            named |= in->hosts[i].node == node;
        if (named || !js_is(node, "ManagerStatus.Reachability", "reachable"))
            continue;
        c->paths.ends[c->paths.n].name = js_str(node, "Description.Hostname");
        set_member(&c->paths.ends[c->paths.n++], node);
    }
}

/* Asks the leader, or else the other hosts. @advertise: has an element for each host */
static void find_addresses(struct check *c, const struct strv *advertise, bool of_leader)
{
    struct path_end *ends = c->paths.ends;
    struct sw_ip leader = { 0 };

    assert(advertise->n == c->in->n);
    for (size_t i = 0; i < c->paths.n; i++)
        leader = ends[i].leader ? ends[i].address : leader;
    for (size_t i = 0; i < c->in->n; i++) {
        const struct machine *m = c->in->hosts[i].machine;
        struct strv *words = &c->jobs[i].words;

        if (m == NULL || ends[i].leader != of_leader)
            continue;
        strv_add(words, "network");
        strv_add(words, advertise->v[i]);
        strv_add(words, args_str(c->in->args, "listen-addr"));
        strv_add(words, of_leader ? "init" : "join");
        strv_add(words, of_leader ? machine_address(m) : sw_ip_text(leader).s);
    }
    run_jobs(c);
    for (size_t i = 0; i < c->in->n; i++) {
        if (ends[i].leader != of_leader)
            continue;
        sw_buf_clear(&c->jobs[i].network);
        sw_buf_puts(&c->jobs[i].network, sw_buf_str(&c->jobs[i].output));
        if (!ends[i].member)
            read_address(&ends[i], &c->jobs[i], "address=");
    }
}

static void check_member_address(struct check *c, size_t host)
{
    const struct precheck_host *h = &c->in->hosts[host];
    struct path_end wanted, present;

    read_address(&wanted, &c->jobs[host], "address=");
    read_address(&present, &c->jobs[host], "advertised=");
    if (*h->advertise == '\0' || wanted.address.len == 0 || present.address.len == 0 ||
        sw_ip_equal(wanted.address, present.address))
        return;
    c->failed = true;
    sw_buf_printf(&c->text,
                  "%s: error: the node advertises %s, which --advertise-addr cannot change.\n"
                  "  To keep its data, add \"advertise-addr = %s\" to its /etc/swarm/swarmd.conf, "
                  "and restart swarmd.\n  To start over, run 'swarm node reset' with all machines "
                  "of the swarm.\n",
                  h->destination, sw_ip_text(present.address).s, h->advertise);
}

/* ---- paths ---- */

static enum paths_result test_paths(struct check *c, const struct strv *advertise)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf unused = SW_BUF_INIT;
    enum paths_result worst = PATHS_OPEN;

    find_addresses(c, advertise, true);
    find_addresses(c, advertise, false);
    for (size_t i = 0; i < c->in->n; i++) {
        strv_add(&c->jobs[i].words, "probe");
        paths_probes(&c->paths, i, &c->jobs[i].words);
    }
    run_jobs(c);
    for (size_t i = 0; i < c->in->n; i++) {
        strv_fini(&c->paths.ends[i].blocked);
        facts_values(sw_buf_str(&c->jobs[i].output), "blocked=", &c->paths.ends[i].blocked);
    }
    for (size_t i = 0; i < c->paths.n; i++) {
        const enum paths_result result = paths_describe(&c->paths, i, &unused);

        worst = SW_MAX(worst, result);
    }
    return worst;
}

/* A silent UDP port proves nothing, so the machines of a new swarm, on which it is still free, exchange datagrams.
 * Return: whether one of them certainly reaches no other, and so not even a relay. */
static bool data_path_fails(struct check *c)
{
    const int64_t began_ns = sw_mono_ns();
    bool silent = false, complete = true;

    for (size_t i = 0; i < c->in->n; i++)
        silent |= strstr(sw_buf_str(&c->jobs[i].output), "/udp\n") != NULL;
    if (!silent || c->in->nodes != NULL || c->in->n > PARALLEL_JOBS ||
        args_set(c->in->args, "availability"))
        return false;
    for (size_t i = 0; i < c->in->n; i++) {
        struct strv *words = &c->jobs[i].words;

        strv_add(words, "udp-echo");
        strv_take(words, cli_printf("%d", ECHO_S));
        strv_take(words, cli_printf("%u", c->paths.data_port));
        for (size_t k = 0; k < c->in->n; k++) {
            if (k != i)
                strv_add(words, sw_ip_text(c->paths.ends[k].address).s);
        }
    }
    run_jobs(c);
    silent = false;
    for (size_t i = 0; i < c->in->n; i++) {
        complete &= c->paths.ends[i].address.len > 0 &&
                    strstr(sw_buf_str(&c->jobs[i].output), "\necho=") != NULL;
        silent |= strstr(sw_buf_str(&c->jobs[i].output), "\necho=silent") != NULL;
    }
    /* Within this time, all have listened together for at least two seconds. */
    return silent && complete && sw_mono_ns() - began_ns < (2 * ECHO_S - 2) * SW_NS_PER_S;
}

/* Describes the machine as a node would describe itself to "doctor". */
static void print_own_firewall(const struct check *c, size_t host, struct sw_buf *text)
{
    const struct path_end *end = &c->paths.ends[host];
    SW_CLEANUP(strv_fini) struct strv chains = { 0 };
    json_auto_t *node = json_object();

    js_set_str(node, "Description.Hostname", end->name);
    js_set(node, "ManagerStatus.Addr", json_sprintf(":%u", end->port));
    js_set_str(node, "Facts.Swarm.Addr", sw_ip_text(end->address).s);
    js_set_int(node, "Facts.Network.DataPort", c->paths.data_port);
    facts_values(sw_buf_str(&c->jobs[host].network), "chain=", &chains);
    for (size_t i = 0; i < chains.n; i++)
        (void)json_array_append_new(js_arr(node, "Facts.Network.Chains"),
                                    json_loads(chains.v[i], 0, NULL));
    doctor_print_manager_ports(text, node);
}

static void report_paths(struct check *c, bool join_fails)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf firewalls = SW_BUF_INIT;

    sw_buf_printf(&c->text, "%s: these ports did not answer:\n", join_fails ? "ERROR" : "WARNING");
    for (size_t i = 0; i < c->paths.n; i++) {
        if (paths_describe(&c->paths, i, &c->text) != PATHS_OPEN && i < c->in->n)
            print_own_firewall(c, i, &firewalls);
    }
    paths_print_rules(&c->paths, &c->text);
    sw_buf_puts(&c->text, sw_buf_str(&firewalls));
    c->failed |= join_fails;
}

/* Return: whether the ports are open with @advertise, for which the user would give the option @value. */
static bool suggest(struct check *c, const struct strv *advertise, const char *value)
{
    if (test_paths(c, advertise) != PATHS_OPEN)
        return false;
    sw_buf_printf(&c->text,
                  "Or use other addresses of the machines, at which the ports are open:\n"
                  "  --advertise-addr %s\n",
                  value);
    return true;
}

static bool suggest_other_network(struct check *c)
{
    SW_CLEANUP(strv_fini) struct strv own = { 0 };
    const struct sw_ip_text tried = sw_ip_text(c->paths.ends[0].address);

    facts_values(sw_buf_str(&c->jobs[0].network), "own=", &own);
    for (size_t k = 0; k < own.n && k < OTHER_ADDRESSES_MAX; k++) {
        SW_CLEANUP(strv_fini) struct strv advertise = { 0 };

        for (size_t i = 0; i < c->in->n; i++)
            strv_add(&advertise, i == 0 ? own.v[k] : "");
        if (text_is_ip(own.v[k]) && strcmp(own.v[k], tried.s) != 0 &&
            suggest(c, &advertise, own.v[k]))
            return true;
    }
    return false;
}

static void suggest_public_addresses(struct check *c)
{
    SW_CLEANUP(strv_fini) struct strv advertise = { 0 };
    SW_CLEANUP(strv_fini) struct strv named = { 0 };
    SW_CLEANUP(sw_free_ptr) char *value = NULL;
    bool nat = false;

    for (size_t i = 0; i < c->in->n; i++) {
        const struct precheck_host *h = &c->in->hosts[i];
        const struct sw_ip ip =
            h->node != NULL ? c->paths.ends[i].address : resolve_destination(h->destination);
        SW_CLEANUP(strv_fini) struct strv own = { 0 };

        if (h->machine == NULL || !paths_is_public(ip))
            return;
        facts_values(sw_buf_str(&c->jobs[i].network), "own=", &own);
        strv_add(&advertise, sw_ip_text(ip).s);
        if (!h->only_probes)
            strv_add(&named, advertise.v[i]);
        nat |= h->node == NULL && !strv_has(&own, advertise.v[i]) &&
               strcmp(h->advertise, advertise.v[i]) != 0;
    }
    value = strv_join(&named, ",");
    if (nat && !suggest(c, &advertise, value))
        sw_buf_printf(&c->text,
                      "SSH arrives through NAT. If the machines share no private network, allow "
                      "the ports between their public addresses, and add:\n  --advertise-addr %s\n",
                      value);
}

int precheck_run(const struct precheck *p, struct sw_err *err)
{
    SW_CLEANUP(check_fini) struct check c = { .in = p };
    SW_CLEANUP(strv_fini) struct strv advertise = { 0 };
    enum paths_result r;

    c.jobs = cli_alloc(p->n * sizeof(*c.jobs));
    c.paths.data_port = p->data_port != 0 ? p->data_port : PATHS_DATA_PORT;
    c.paths.separate_data_path = args_set(p->args, "data-path-addr");
    list_ends(&c);
    for (size_t i = 0; i < p->n; i++)
        strv_add(&advertise, p->hosts[i].advertise);
    printf("Checking the package archives%s.\n",
           c.paths.n > 1 ? " and the paths between the machines" : "");
    check_archives(&c);
    r = test_paths(&c, &advertise);
    if (r == PATHS_PARTLY_OPEN && data_path_fails(&c))
        r = PATHS_JOIN_FAILS;
    for (size_t i = 0; i < p->n; i++)
        check_member_address(&c, i);
    if (r != PATHS_OPEN)
        report_paths(&c, r == PATHS_JOIN_FAILS);
    if (r == PATHS_JOIN_FAILS && (p->nodes != NULL || !suggest_other_network(&c)))
        suggest_public_addresses(&c);
    escape_printf(stderr, "%s", sw_buf_str(&c.text));
    if (c.failed)
        return sw_err_set(
            err, SW_E_PRECONDITION,
            "nothing was installed: correct the errors above, and repeat the command");
    return 0;
}
