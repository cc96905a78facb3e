/* SPDX-License-Identifier: Apache-2.0
 * firewall.c - keeps the host's firewall from dropping container traffic.
 *
 * Docker and ufw set the policy of the iptables FORWARD chain to DROP, and an accept in swarmd's
 * own nftables table does not override that. Six rules near the top of FORWARD therefore accept
 * swarmd's interfaces. This exposes nothing, because swarmd's own forward chain still drops traffic
 * to ports that are not published. The rules come after a jump to DOCKER-USER, the chain in which
 * Docker users expect to put their own rules. The same is done for IPv6 with ip6tables.
 *
 * Those rules would also let published ports pass a firewall that drops incoming connections by
 * default, because after DNAT a packet does not reach INPUT. Such a firewall is therefore detected
 * here, and rules_firewall() then omits DNAT for the ports that follow it. Its other rules are not
 * evaluated, so one that allows a port does not open it.
 *
 * The rules are written by running the iptables program. A host may use the legacy or the nftables
 * backend, and neither copes with rules that it did not create.
 *
 * Native nftables tables of other software are never changed. A chain that drops forwarded traffic
 * by default is an error if it accepts no new connection, and otherwise a warning, because the
 * conditions of its rules are not evaluated. They are read with the nft program; if that is not
 * installed, only the policy is known. */
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "agent/base/problem/problem.h"
#include "agent/net/kernel/firewall.h"
#include "agent/net/kernel/kern_priv.h"
#include "agent/net/model/rules.h"
#include "agent/net/netlink/nft.h"
#include "agent/net/netlink/ns.h"
#include "common/base/alloc.h"
#include "common/io/run.h"
#include "common/log/log.h"

#define PROBLEM_KIND       "forwarding-blocked"
#define WARNING_KIND       "forwarding-filtered"
#define INTERFACES         KERN_LEG_NAME ", " KERN_EGRESS_PREFIX "* and " KERN_LOCAL_PREFIX "*"
#define PROGRAM_TIMEOUT_MS 20000
#define LISTING_MAX_BYTES  (64u << 20)

#define PLACES(name)                                                                               \
    ((const char *const[]){ "/usr/sbin/" name, "/sbin/" name, "/usr/bin/" name, NULL })

static const char *first_executable(const char *const *paths)
{
    while (*paths != NULL && access(*paths, X_OK) != 0)
        paths++;
    return *paths;
}

/* Return: NULL if the program for @family is not installed. */
static const char *firewall_program(size_t family)
{
    return first_executable(family == RULES_IP6 ? PLACES("ip6tables") : PLACES("iptables"));
}

/* Run @args with @input, and append its output to @out; both may be NULL.
 * Return: its exit status or -errno. */
static int firewall_run(const char *const *args, const char *input, struct sw_buf *out)
{
    const struct sw_run_options o = { .argv = args,
                                      .input = input,
                                      .input_fd = -1,
                                      .output = out,
                                      .max_bytes = LISTING_MAX_BYTES,
                                      .timeout_ms = PROGRAM_TIMEOUT_MS };
    struct sw_err ignored;
    const int r = sw_run(&o, &ignored);

    if (r >= SW_RUN_SIGNALED || r == SW_E_DEADLINE)
        return -ECHILD;
    return out != NULL && sw_buf_failed(out) ? -ENOMEM : r;
}

/* Apply @steps atomically with iptables-restore, which waits up to 5 s for the xtables lock.
 * Return: its exit status or -errno. */
static int firewall_change(const char *program, const struct firewall_step *steps, size_t n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *restore = sw_asprintf("%s-restore", program);
    const char *const args[] = { restore, "-w", "5", "--noflush", NULL };

    sw_buf_puts(&text, "*filter\n");
    for (size_t i = 0; i < n; i++)
        for (size_t k = 0; steps[i].args[k] != NULL; k++)
            sw_buf_printf(&text, "%s%c", steps[i].args[k],
                          steps[i].args[k + 1] != NULL ? ' ' : '\n');
    sw_buf_puts(&text, "COMMIT\n");
    return sw_buf_failed(&text) ? -ENOMEM : firewall_run(args, sw_buf_str(&text), NULL);
}

static int firewall_list(const char *program, struct sw_buf *out)
{
    return firewall_run((const char *const[]){ program, "-w", "5", "-S", NULL }, NULL, out);
}

/* What a forward chain does with container traffic. */
enum verdict {
    VERDICT_ACCEPTS,
    VERDICT_DROPS,
    VERDICT_MAY_DROP, /* it drops by default, but may accept the traffic, for example by address */
    VERDICT_NO_IPTABLES, /* iptables is not in use, or cannot parse a table written with nft */
    VERDICT_UNKNOWN,     /* a program could not be run, for example for lack of processes */
};

/* Add or remove swarmd's iptables rules. @input is set to the name of the firewall, if it drops incoming
 * connections. Return: the verdict of FORWARD after adding them. */
static enum verdict firewall_iptables(const char *program, bool add, bool replication,
                                      const char **input)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf now = SW_BUF_INIT;
    struct firewall_step steps[2 * FIREWALL_STEPS_MAX];
    int r = firewall_list(program, &now);
    bool drops;
    size_t n;

    if (r != 0)
        return r < 0 ? VERDICT_UNKNOWN : VERDICT_NO_IPTABLES;
    if (firewall_iptables_drops_input(sw_buf_str(&now)))
        *input = firewall_iptables_is_ufw(sw_buf_str(&now)) ? "ufw" : "iptables";
    n = firewall_plan(sw_buf_str(&now), add, steps);
    drops = n > 0 && firewall_iptables_may_drop(sw_buf_str(&now), "FORWARD");
    n += firewall_plan_replication(sw_buf_str(&now), add && replication, steps + n);
    if (n == 0)
        return VERDICT_ACCEPTS;
    r = firewall_change(program, steps, n);
    if (r != 0)
        log_warn("cannot change the iptables rules program=%s status=%d", program, r);
    else
        log_info("rules of the host's firewall %s program=%s rules=%zu", add ? "added" : "removed",
                 program, n);
    return r != 0 && drops ? VERDICT_DROPS : VERDICT_ACCEPTS;
}

/* ---- other software's nftables tables -------------------------------------------------------- */

/* nft joins its arguments and parses them, so a name must not contain any of its syntax. */
static bool is_identifier(const char *name)
{
    for (const char *at = name; *at != '\0'; at++)
        if (!isalnum((unsigned char)*at) && strchr("_-./", *at) == NULL)
            return false;
    return name[0] != '-';
}

/* Append the rules of the chain @c, or its whole table with the sets. Return: 0; > 0 if nft is not
 * installed or fails; -errno if it could not be run. */
static int foreign_list(const struct nft_base_chain *c, bool table, struct sw_buf *out)
{
    const char *nft = first_executable(PLACES("nft"));
    const char *const args[] = { nft,       "list",   table ? "table" : "chain",
                                 c->family, c->table, table ? NULL : c->name,
                                 NULL };

    if (nft == NULL || !is_identifier(c->table) || !is_identifier(c->name))
        return 1;
    return firewall_run(args, NULL, out);
}

static bool is_own_table(const char *table)
{
    return strcmp(table, "swarm") == 0 || strcmp(table, "swarm_vxlan") == 0 ||
           strcmp(table, "swarm_local") == 0 || strcmp(table, "swarm_pass") == 0;
}

/* Whether a chain needs no check: no container traffic passes its family, it belongs to swarmd, or it
 * is a FORWARD chain that was checked with iptables. */
static bool foreign_is_exempt(const struct kern *k, const char *family, const char *table,
                              const char *chain, const bool iptables[RULES_FAMILIES])
{
    bool ip6 = strcmp(family, "ip6") == 0;

    if (ip6 ? !k->has_ip6_table : strcmp(family, "ip") != 0 && strcmp(family, "inet") != 0)
        return true;
    if (strcmp(family, "inet") != 0 && strcmp(table, "filter") == 0 &&
        strcmp(chain, "FORWARD") == 0)
        return iptables[ip6 ? RULES_IP6 : RULES_IP4];
    return is_own_table(table);
}

/* A base chain may jump to other chains, so the whole table is searched for swarmd's interface
 * names. */
static enum verdict foreign_verdict(const struct nft_base_chain *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r = foreign_list(c, false, &text);
    enum verdict v =
        r > 0 || firewall_may_accept_new(sw_buf_str(&text)) ? VERDICT_MAY_DROP : VERDICT_DROPS;

    if (r < 0)
        return VERDICT_UNKNOWN;
    if (!c->policy_drop && (r > 0 || !firewall_drops(sw_buf_str(&text))))
        return VERDICT_ACCEPTS;
    sw_buf_clear(&text);
    r = foreign_list(c, true, &text);
    if (r < 0)
        return VERDICT_UNKNOWN;
    return r == 0 && firewall_names_our_links(sw_buf_str(&text)) ? VERDICT_ACCEPTS : v;
}

struct foreign_search {
    const struct kern *k;
    const bool *iptables;           /* for each family */
    struct sw_buf *names;           /* the result of foreign_on_chain() */
    bool drops;                     /* @names have VERDICT_DROPS, not VERDICT_MAY_DROP */
    bool incomplete;                /* a verdict is unknown */
    struct firewall_report *report; /* the result of inspect_on_chain() */
};

static void foreign_record(struct foreign_search *s, enum verdict v, const char *family,
                           const char *table, const char *chain)
{
    s->incomplete |= v == VERDICT_UNKNOWN;
    if (v == VERDICT_DROPS && !s->drops) {
        sw_buf_clear(s->names);
        s->drops = true;
    }
    if (v == (s->drops ? VERDICT_DROPS : VERDICT_MAY_DROP))
        sw_buf_printf(s->names, "%s%s %s %s", s->names->len > 0 ? ", " : "", family, table, chain);
}

/* Collect the names of other software's chains that drop forwarded container traffic. */
static void foreign_on_chain(void *arg, const struct nft_base_chain *c)
{
    struct foreign_search *s = arg;

    if (strcmp(c->hook, "forward") == 0 &&
        !foreign_is_exempt(s->k, c->family, c->table, c->name, s->iptables))
        foreign_record(s, foreign_verdict(c), c->family, c->table, c->name);
}

static void firewall_foreign(struct kern *k, const enum verdict iptables[RULES_FAMILIES])
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf found = SW_BUF_INIT;
    bool checked[RULES_FAMILIES];
    struct foreign_search search = { .k = k, .iptables = checked, .names = &found };
    struct sw_err err;

    for (size_t family = 0; family < RULES_FAMILIES; family++) {
        checked[family] = iptables[family] != VERDICT_NO_IPTABLES;
        if (family == RULES_IP4 || k->has_ip6_table)
            foreign_record(&search, iptables[family], family == RULES_IP4 ? "ip" : "ip6", "filter",
                           "FORWARD");
    }
    if (nft_base_chains(k->nft, foreign_on_chain, &search, &err) < 0 ||
        (search.incomplete && !search.drops))
        return;
    if (sw_buf_failed(&found) ||
        (k->foreign_drops == search.drops &&
         strcmp(k->foreign != NULL ? k->foreign : "", sw_buf_str(&found)) == 0))
        return;
    k->foreign_drops = search.drops;
    if (search.drops)
        log_warn(
            "another firewall drops what is forwarded: published ports and outbound connections "
            "of containers do not work until it accepts the interfaces " INTERFACES " chain=\"%s\"",
            sw_buf_str(&found));
    else if (found.len == 0)
        log_info("no other firewall drops forwarded traffic any more");
    sw_free(k->foreign);
    k->foreign = sw_buf_steal(&found);
}

/* ---- incoming connections -------------------------------------------------------------------- */

struct input_search {
    const char *found[RULES_FAMILIES]; /* as kern.firewall */
    bool incomplete;
};

static void input_on_chain(void *arg, const struct nft_base_chain *c)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct input_search *s = arg;
    size_t family = strcmp(c->family, "ip6") == 0 ? RULES_IP6 : RULES_IP4;

    if (strcmp(c->hook, "input") != 0 || is_own_table(c->table) || s->found[family][0] != '\0')
        return;
    s->incomplete |= !c->policy_drop && foreign_list(c, false, &text) < 0;
    if (c->policy_drop || firewall_drops(sw_buf_str(&text)))
        s->found[family] = strcmp(c->table, "firewalld") == 0 ? "firewalld" : "nftables";
}

/* A firewall that is being reloaded is absent for a moment, so ports open only after two checks. */
static void input_update(struct kern *k, struct input_search *s)
{
    bool may_open = k->firewall_is_leaving;
    struct sw_err err;

    s->incomplete |= nft_base_chains(k->nft, input_on_chain, s, &err) < 0;
    /* Whoever has written rules only for IPv4 does not expect the port to be open on IPv6. */
    if (s->found[RULES_IP4][0] != '\0')
        s->found[RULES_IP6] = s->found[RULES_IP4];
    k->firewall_is_leaving = false;
    for (size_t family = 0; family < RULES_FAMILIES; family++) {
        bool had = k->firewall[family] != NULL && k->firewall[family][0] != '\0';
        bool has = s->found[family][0] != '\0';

        if (!has && (s->incomplete || (had && !may_open))) {
            k->firewall_is_leaving |= had && !s->incomplete;
            continue;
        }
        k->node_dirty |= had != has;
        k->firewall[family] = s->found[family];
    }
}

static void firewall_link(const char *program, const char *link, bool add)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf now = SW_BUF_INIT;
    struct firewall_step steps[FIREWALL_STEPS_MAX];
    size_t n;

    if (program == NULL || firewall_list(program, &now) != 0 || sw_buf_failed(&now))
        return;
    n = firewall_plan_link(sw_buf_str(&now), link, add, steps);
    if (n > 0 && firewall_change(program, steps, n) != 0)
        log_warn("cannot change the iptables rules program=%s link=%s", program, link);
}

void kern_firewall_link(const char *link, bool add)
{
    for (size_t family = 0; family < RULES_FAMILIES; family++)
        firewall_link(firewall_program(family), link, add);
}

static void firewall_links(const struct kern *k, bool add)
{
    const struct kern_net *n;
    size_t it = 0;

    while ((n = sw_map_next(&k->nets, &it)) != NULL)
        if (net_has_own_link(n))
            kern_firewall_link(n->t->local->link, add);
}

static bool is_forwarding_off(const struct kern *k)
{
    long forwarding = 1;

    (void)ns_sysctl_get("net/ipv4/ip_forward", &forwarding);
    return forwarding == 0 && !(k->forwarding.pending & FORWARDING_IP4);
}

static void report_problem(const struct kern *k)
{
    if (is_forwarding_off(k))
        problem_set(PROBLEM_KIND, 0, PROBLEM_WARNING,
                    "IP forwarding was turned off: the sysctl net.ipv4.ip_forward must be 1");
    else if (k->foreign_drops)
        problem_set(PROBLEM_KIND, 0, PROBLEM_WARNING,
                    "the firewall chain %.150s drops forwarded traffic, and has no rule for the "
                    "interfaces " INTERFACES,
                    k->foreign);
    else
        problem_clear(PROBLEM_KIND, 0);
    if (!k->foreign_drops && k->foreign != NULL && k->foreign[0] != '\0')
        problem_set(WARNING_KIND, 0, PROBLEM_WARNING,
                    "the firewall chain %.120s drops forwarded traffic by default, and no rule for "
                    "the interfaces " INTERFACES " was found; other rules were not checked",
                    k->foreign);
    else
        problem_clear(WARNING_KIND, 0);
}

void kern_firewall(struct kern *k, bool add)
{
    struct input_search input = { { "", "" }, false };
    enum verdict verdicts[RULES_FAMILIES];

    for (size_t family = 0; family < RULES_FAMILIES; family++) {
        const char *program = firewall_program(family);

        verdicts[family] =
            program == NULL
                ? VERDICT_NO_IPTABLES
                : firewall_iptables(program, add, family == RULES_IP4 && k->replication.n > 0,
                                    &input.found[family]);
        input.incomplete |= verdicts[family] == VERDICT_UNKNOWN;
    }
    firewall_links(k, add);
    if (add) {
        input_update(k, &input);
        firewall_foreign(k, verdicts);
        report_problem(k);
        overlay_bypass_br_netfilter(k);
    } else {
        problem_clear(PROBLEM_KIND, 0);
        problem_clear(WARNING_KIND, 0);
    }
}

/* ---- "swarm doctor" -------------------------------------------------------------------------- */

static void inspect_add(struct firewall_report *r, const struct firewall_chain *c)
{
    if (r->n < FIREWALL_CHAINS_MAX)
        r->chains[r->n++] = *c;
}

/* Return: whether iptables can read the filter table of @family. */
static bool inspect_iptables(const struct kern *k, size_t family, struct firewall_report *out)
{
    static const char *const chains[][2] = { { "input", "INPUT" },
                                             { "output", "OUTPUT" },
                                             { "forward", "FORWARD" } };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *program = firewall_program(family);
    struct firewall_step steps[FIREWALL_STEPS_MAX];
    struct firewall_chain c = { .table = "filter" };
    bool lacks_our_rules;

    if (program == NULL || firewall_list(program, &text) != 0 || sw_buf_failed(&text))
        return false;
    lacks_our_rules = (family == RULES_IP4 || k->has_ip6_table) &&
                      firewall_plan(sw_buf_str(&text), true, steps) > 0;
    (void)snprintf(c.family, sizeof(c.family), "%s", family == RULES_IP6 ? "ip6" : "ip");
    for (size_t i = 0; i < SW_ARRAY_LEN(chains); i++) {
        bool forward = strcmp(chains[i][0], "forward") == 0;

        c.hook = chains[i][0];
        c.tool = !forward && firewall_iptables_is_ufw(sw_buf_str(&text)) ? "ufw" : "iptables";
        (void)snprintf(c.name, sizeof(c.name), "%s", chains[i][1]);
        if ((!forward || lacks_our_rules) && firewall_iptables_may_drop(sw_buf_str(&text), c.name))
            inspect_add(out, &c);
    }
    return true;
}

static bool inspect_chain(const struct kern *k, const struct nft_base_chain *c,
                          const bool iptables[RULES_FAMILIES], bool *may_accept)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    static const bool none[RULES_FAMILIES] = { false };
    bool ip6 = strcmp(c->family, "ip6") == 0;
    bool inet = strcmp(c->family, "inet") == 0;

    if (is_own_table(c->table) || strcmp(c->hook, "prerouting") == 0 ||
        strcmp(c->hook, "postrouting") == 0)
        return false;
    /* inspect_iptables() has seen the chains that iptables-nft creates, whose names are upper case. */
    if (!inet && iptables[ip6 ? RULES_IP6 : RULES_IP4] && strcmp(c->table, "filter") == 0 &&
        isupper((unsigned char)c->name[0]) && strcasecmp(c->name, c->hook) == 0)
        return false;
    if (strcmp(c->hook, "forward") == 0) {
        enum verdict v = foreign_is_exempt(k, c->family, c->table, c->name, none)
                             ? VERDICT_ACCEPTS
                             : foreign_verdict(c);

        *may_accept = v == VERDICT_MAY_DROP;
        return *may_accept || v == VERDICT_DROPS;
    }
    return c->policy_drop ||
           (foreign_list(c, false, &text) == 0 && firewall_may_drop(sw_buf_str(&text)));
}

static void inspect_on_chain(void *arg, const struct nft_base_chain *c)
{
    const struct foreign_search *s = arg;
    struct firewall_chain found = { .hook = c->hook };

    if (!inspect_chain(s->k, c, s->iptables, &found.may_accept))
        return;
    found.tool = strcmp(c->table, "firewalld") == 0 ? "firewalld" : "nft";
    (void)snprintf(found.family, sizeof(found.family), "%s", c->family);
    (void)snprintf(found.table, sizeof(found.table), "%s", c->table);
    (void)snprintf(found.name, sizeof(found.name), "%s", c->name);
    inspect_add(s->report, &found);
}

int kern_firewall_inspect(struct kern *k, struct firewall_report *out, struct sw_err *err)
{
    bool iptables[RULES_FAMILIES];
    struct foreign_search search = { .k = k, .iptables = iptables, .report = out };

    out->forwarding_off = is_forwarding_off(k);
    out->n = 0;
    for (size_t family = 0; family < RULES_FAMILIES; family++)
        iptables[family] = inspect_iptables(k, family, out);
    return nft_base_chains(k->nft, inspect_on_chain, &search, err);
}
