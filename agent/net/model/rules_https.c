/* SPDX-License-Identifier: Apache-2.0
 * rules_https.c - the path from the HTTPS proxy to the tasks.
 *
 * Tasks cannot reach each other on the ingress network, so the proxy connects through its egress link,
 * and the node routes and masquerades these connections like its own. The list of destinations is in
 * the proxy's namespace. There it survives a restart of swarmd and a flush of the host's ruleset, and
 * the proxy has no capability to change it. */
#include "agent/net/model/rules.h"

#define T "ip swarm "
#define F "inet swarm_https "

void rules_https_link(struct sw_buf *b, const char *link, const char *leg)
{
    sw_buf_printf(b,
                  "add rule " T "route_pre iifname \"%s\" meta mark set meta mark | 0x%x\n"
                  "add rule " T "https iifname \"%s\" oifname \"%s\" accept\n"
                  "add rule " T "https iifname \"%s\" drop\n",
                  link, RULES_ROUTE_MARK, link, leg, link);
}

void rules_https_filter(struct sw_buf *b, bool replace)
{
    sw_buf_puts(b, "add table " F "\n"
                   "add set " F "tasks { type ipv4_addr . inet_service ; }\n");
    if (!replace)
        return;
    /* The kernel's reset for an unknown connection is "invalid", and neighbor discovery is "untracked". */
    sw_buf_puts(b, "flush set " F "tasks\n"
                   "add chain " F "out { type filter hook output priority 0 ; }\n"
                   "flush chain " F "out\n"
                   "add rule " F "out ct state invalid,established,related,untracked accept\n"
                   "add rule " F "out ip daddr . tcp dport @tasks accept\n"
                   "add rule " F "out meta l4proto tcp reject with tcp reset\n"
                   "add rule " F "out drop\n");
}

void rules_https_destination(struct sw_buf *b, const char *destination, bool add)
{
    sw_buf_printf(b, "%s element " F "tasks { %s }\n", add ? "add" : "delete", destination);
}
