/* SPDX-License-Identifier: Apache-2.0
 * rules_https.c - the path from the HTTPS proxy to the tasks, and to the proxy from a node that drains.
 *
 * Tasks cannot reach each other on the ingress network, so the proxy connects through its egress link,
 * and the node routes and masquerades these connections like its own. The list of destinations is in
 * the proxy's namespace. There it survives a restart of swarmd and a flush of the host's ruleset, and
 * the proxy has no capability to change it. */
#include "agent/net/model/rules.h"

#include "common/rules/host_ip.h"
#include "common/rules/https/health.h"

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

/* An IPv4 packet needs the mark before DNAT; see rules_route.c. */
static void drain_port(struct sw_buf *b, struct sw_ip host, uint16_t port, struct sw_ip proxy,
                       uint16_t drain_port)
{
    const char *family = proxy.len == 4 ? "ip" : "ip6";

    sw_buf_printf(b, "add rule %s swarm https_drain ", family);
    if (!sw_ip_equal(host, (struct sw_ip){ .len = host.len }))
        sw_buf_printf(b, "%s daddr %s ", family, sw_ip_text(host).s);
    if (proxy.len == 4)
        sw_buf_printf(b, "tcp dport %u meta mark set meta mark | 0x%x dnat to %s:%u\n", port,
                      RULES_ROUTE_MARK, sw_ip_text(proxy).s, drain_port);
    else
        sw_buf_printf(b, "tcp dport %u dnat to [%s]:%u\n", port, sw_ip_text(proxy).s, drain_port);
}

void rules_https_drain(struct sw_buf *b, uint8_t len, struct sw_ip proxy, char *const *host_ips,
                       size_t n)
{
    sw_buf_printf(b, "flush chain %s swarm https_drain\n", len == 4 ? "ip" : "ip6");
    for (size_t i = 0; proxy.len == len && i < (n > 0 ? n : 1); i++) {
        const struct sw_ip host = sw_host_ip_of(n > 0 ? host_ips[i] : "");

        if (host.len != 0 && host.len != len)
            continue;
        drain_port(b, host, 80, proxy, SW_HTTP_DRAIN_PORT);
        drain_port(b, host, 443, proxy, SW_HTTPS_DRAIN_PORT);
    }
}
