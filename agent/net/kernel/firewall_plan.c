/* SPDX-License-Identifier: Apache-2.0
 * firewall_plan.c - parses the listings of iptables and nft; see firewall.h. */
#include <stdio.h>
#include <string.h>

#include "agent/net/kernel/firewall.h"
#include "agent/net/kernel/kern_priv.h"

#define PLAN_LINKS 6
#define IN_FORWARD "-A FORWARD "
#define JUMP       IN_FORWARD "-j " FIREWALL_USER_CHAIN

static const char *const plan_links[PLAN_LINKS][2] = {
    { "-i", KERN_EGRESS_PREFIX "+" }, { "-o", KERN_EGRESS_PREFIX "+" },
    { "-i", KERN_LEG_NAME },          { "-o", KERN_LEG_NAME },
    { "-i", KERN_LOCAL_PREFIX "+" },  { "-o", KERN_LOCAL_PREFIX "+" },
};

struct plan {
    bool chain;            /* DOCKER-USER exists */
    bool chain_used;       /* DOCKER-USER has rules */
    bool docker;           /* dockerd's chains exist, so it needs DOCKER-USER too */
    unsigned rules;        /* number of FORWARD rules read so far */
    unsigned jump;         /* position of the first jump to DOCKER-USER, from 1; 0: none */
    unsigned first;        /* position of swarmd's first rule; 0: none */
    bool have[PLAN_LINKS]; /* which of plan_links are present */
};

static bool line_is(const char *line, size_t n, const char *text)
{
    return n == strlen(text) && memcmp(line, text, n) == 0;
}

static bool line_begins(const char *line, size_t n, const char *text)
{
    return n >= strlen(text) && memcmp(line, text, strlen(text)) == 0;
}

static void plan_line(struct plan *p, const char *line, size_t n)
{
    p->chain |= line_is(line, n, "-N " FIREWALL_USER_CHAIN);
    p->docker |= line_is(line, n, "-N DOCKER");
    p->chain_used |= line_begins(line, n, "-A " FIREWALL_USER_CHAIN " ");
    if (!line_begins(line, n, IN_FORWARD))
        return;
    p->rules++;
    if (p->jump == 0 && line_is(line, n, JUMP))
        p->jump = p->rules;
    for (size_t i = 0; i < PLAN_LINKS; i++) {
        char rule[64];

        (void)snprintf(rule, sizeof(rule), IN_FORWARD "%s %s -j ACCEPT", plan_links[i][0],
                       plan_links[i][1]);
        if (!line_is(line, n, rule))
            continue;
        p->have[i] = true;
        if (p->first == 0)
            p->first = p->rules;
    }
}

static size_t plan_remove(const struct plan *p, struct firewall_step *out)
{
    size_t n = 0;

    for (size_t i = 0; i < PLAN_LINKS; i++)
        if (p->have[i])
            out[n++] = (struct firewall_step){ { "-D", "FORWARD", plan_links[i][0],
                                                 plan_links[i][1], "-j", "ACCEPT" } };
    if (!p->chain || p->chain_used || p->docker)
        return n;
    if (p->jump != 0)
        out[n++] = (struct firewall_step){ { "-D", "FORWARD", "-j", FIREWALL_USER_CHAIN } };
    out[n++] = (struct firewall_step){ { "-X", FIREWALL_USER_CHAIN } };
    return n;
}

static const char *const positions[] = { "", "1", "2", "3", "4", "5", "6", "7", "8", "9" };

static void plan_read(struct plan *p, const char *listing)
{
    for (const char *line = listing; *line != '\0';) {
        size_t len = strcspn(line, "\n");

        plan_line(p, line, len);
        line += len + (line[len] == '\n');
    }
}

size_t firewall_plan_link(const char *listing, const char *link, bool add,
                          struct firewall_step *out)
{
    static const char *const sides[] = { "-i", "-o" };
    struct plan p = { 0 };
    size_t n = 0;

    plan_read(&p, listing);
    for (size_t i = 0; i < SW_ARRAY_LEN(sides); i++) {
        char rule[64];
        bool have;

        (void)snprintf(rule, sizeof(rule), IN_FORWARD "%s %s -j ACCEPT\n", sides[i], link);
        have = strstr(listing, rule) != NULL;
        if (add && !have)
            out[n++] = (struct firewall_step){
                { "-I", "FORWARD", positions[p.jump + 1 < SW_ARRAY_LEN(positions) ? p.jump + 1 : 1],
                  sides[i], link, "-j", "ACCEPT" }
            };
        else if (!add && have)
            out[n++] =
                (struct firewall_step){ { "-D", "FORWARD", sides[i], link, "-j", "ACCEPT" } };
    }
    return n;
}

size_t firewall_plan_replication(const char *listing, bool add, struct firewall_step *out)
{
    if (add == (strstr(listing, "-A INPUT -d " KERN_REPLICATION_LISTENERS " -j ACCEPT\n") != NULL))
        return 0;
    *out = (struct firewall_step){ { add ? "-I" : "-D", "INPUT", "-d", KERN_REPLICATION_LISTENERS,
                                     "-j", "ACCEPT" } };
    return 1;
}

size_t firewall_plan(const char *listing, bool add, struct firewall_step *out)
{
    struct plan p = { 0 };
    size_t n = 0;

    plan_read(&p, listing);
    if (!add)
        return plan_remove(&p, out);
    if (!p.chain)
        out[n++] = (struct firewall_step){ { "-N", FIREWALL_USER_CHAIN } };
    /* A misplaced jump is not moved; a second one is inserted above it. The duplicate is harmless,
     * whereas a moment without any jump would bypass the administrator's rules. */
    if (p.jump == 0 || p.jump + 1 >= SW_ARRAY_LEN(positions) ||
        (p.first != 0 && p.first < p.jump)) {
        out[n++] = (struct firewall_step){ { "-I", "FORWARD", "1", "-j", FIREWALL_USER_CHAIN } };
        p.jump = 1;
    }
    for (size_t i = 0; i < PLAN_LINKS; i++)
        if (!p.have[i])
            out[n++] =
                (struct firewall_step){ { "-I", "FORWARD", positions[p.jump + 1], plan_links[i][0],
                                          plan_links[i][1], "-j", "ACCEPT" } };
    return n;
}

/* The length of a leading "counter packets 1 bytes 60 ", or 0 if there is none. */
static size_t counter_len(const char *line, size_t n)
{
    int len = 0;

    if (!line_begins(line, n, "counter packets "))
        return 0;
    (void)sscanf(line, "counter packets %*u bytes %*u %n", &len);
    return len > 0 && (size_t)len <= n ? (size_t)len : 0;
}

/* Whether the rule is a drop or reject without any condition. */
static bool line_drops_all(const char *line, size_t n)
{
    size_t skip = strspn(line, "\t ");

    if (skip >= n)
        return false;
    skip += counter_len(line + skip, n - skip);
    return line_is(line + skip, n - skip, "drop") || line_is(line + skip, n - skip, "reject") ||
           line_begins(line + skip, n - skip, "reject with ");
}

bool firewall_drops(const char *chain)
{
    if (strstr(chain, "policy drop;") != NULL)
        return true;
    for (const char *line = chain; *line != '\0';) {
        size_t len = strcspn(line, "\n");

        if (line_drops_all(line, len))
            return true;
        line += len + (line[len] == '\n');
    }
    return false;
}

bool firewall_names_our_links(const char *listing)
{
    return strstr(listing, "\"" KERN_LEG_NAME "\"") != NULL ||
           strstr(listing, "\"" KERN_EGRESS_PREFIX "*\"") != NULL ||
           strstr(listing, "\"sw*\"") != NULL; /* matches all of them */
}

static bool line_has(const char *line, size_t n, const char *text)
{
    return memmem(line, n, text, strlen(text)) != NULL;
}

bool firewall_may_accept_new(const char *chain)
{
    static const char *const verdicts[] = { "accept", "jump ", "goto ", "vmap @", "queue" };

    for (const char *line = chain; *line != '\0';) {
        size_t len = strcspn(line, "\n");
        bool not_new = line_has(line, len, "ct state ") && !line_has(line, len, "new") &&
                       !line_has(line, len, "!");

        if (line_drops_all(line, len))
            return false;
        for (size_t i = 0; i < SW_ARRAY_LEN(verdicts); i++)
            if (!not_new && line_has(line, len, verdicts[i]) && !line_has(line, len, "; policy "))
                return true;
        line += len + (line[len] == '\n');
    }
    return false;
}

bool firewall_may_drop(const char *chain)
{
    static const char *const verdicts[] = { "drop", "reject", "jump", "goto", "vmap" };

    for (const char *word = chain; *word != '\0';) {
        size_t len = strcspn(word, " \t\n;,");

        for (size_t i = 0; i < SW_ARRAY_LEN(verdicts); i++)
            if (line_is(word, len, verdicts[i]))
                return true;
        word += len + (word[len] != '\0');
    }
    return false;
}

bool firewall_iptables_may_drop(const char *listing, const char *chain)
{
    char policy[64];
    char rule[64];

    (void)snprintf(policy, sizeof(policy), "-P %s DROP", chain);
    (void)snprintf(rule, sizeof(rule), "-A %s ", chain);
    for (const char *line = listing; *line != '\0';) {
        size_t len = strcspn(line, "\n");

        if (line_is(line, len, policy) ||
            (line_begins(line, len, rule) && memmem(line, len, " -j ACCEPT", 10) == NULL))
            return true;
        line += len + (line[len] == '\n');
    }
    return false;
}

bool firewall_iptables_drops_input(const char *listing)
{
    return strstr(listing, "-P INPUT DROP\n") != NULL ||
           strstr(listing, "\n-A INPUT -j DROP\n") != NULL ||
           strstr(listing, "\n-A INPUT -j REJECT") != NULL;
}

/* "ufw disable" leaves its chains in place, but empty. */
bool firewall_iptables_is_ufw(const char *listing)
{
    return strstr(listing, "\n-A ufw-before-input ") != NULL ||
           strstr(listing, "\n-A ufw6-before-input ") != NULL;
}
