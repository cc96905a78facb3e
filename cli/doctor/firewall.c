/* SPDX-License-Identifier: Apache-2.0
 * firewall.c - commands for the firewall that a node has: nftables, iptables, ufw or firewalld.
 *
 * An accept in one nftables chain does not override a drop in another, so there is a command for
 * every chain that may drop the packet. */
#include <string.h>

#include "cli/doctor/judge.h"

static void add_command(struct strv *commands, char *command)
{
    if (strv_has(commands, command))
        sw_free(command);
    else
        strv_take(commands, command);
}

static const char *iptables_of(const json_t *chain)
{
    return js_is(chain, "Family", "ip6") ? "ip6tables" : "iptables";
}

/* Return: "FAMILY TABLE CHAIN", to be released with sw_free(); NULL if a name is not a plain word.
 * Quoting would not be enough, because nft joins its arguments and parses them again. */
static char *nft_chain(const json_t *chain)
{
    const char *family = js_str(chain, "Family");
    const char *table = js_str(chain, "Table");
    const char *name = js_str(chain, "Name");

    if (!is_word(family) || !is_word(table) || !is_word(name))
        return NULL;
    return cli_printf("%s %s %s", family, table, name);
}

/* firewalld's output chains only hold policies that an administrator has added. */
static bool filters_nodes(const json_t *node, const json_t *chain, const char *hook)
{
    bool ip6 = strchr(js_str(node, "Facts.Swarm.Addr"), ':') != NULL;

    return js_is(chain, "Hook", hook) && !js_is(chain, "Family", ip6 ? "ip" : "ip6") &&
           !(js_is(chain, "Tool", "firewalld") && strcmp(hook, "output") == 0);
}

bool firewall_filters(const json_t *node, const char *hook)
{
    json_t *chain;
    size_t i;

    json_array_foreach(js_get(node, "Facts.Network.Chains"), i, chain)
    {
        if (filters_nodes(node, chain, hook))
            return true;
    }
    return false;
}

bool firewall_filters_any(const json_t *node)
{
    return firewall_filters(node, "input") || firewall_filters(node, "output");
}

static void open_in_chain(struct strv *commands, const json_t *chain, unsigned port,
                          const char *protocol)
{
    SW_CLEANUP(sw_free_ptr) char *nft = nft_chain(chain);
    bool in = js_is(chain, "Hook", "input");

    if (js_is(chain, "Tool", "ufw")) /* "prepend" puts it before any deny rule */
        add_command(commands,
                    cli_printf("ufw prepend allow %s%u/%s", in ? "" : "out ", port, protocol));
    else if (js_is(chain, "Tool", "firewalld"))
        add_command(
            commands,
            cli_printf("firewall-cmd --add-port=%u/%s && firewall-cmd --permanent --add-port=%u/%s",
                       port, protocol, port, protocol));
    else if (js_is(chain, "Tool", "iptables"))
        add_command(commands, cli_printf("%s -I %s -p %s --dport %u -j ACCEPT", iptables_of(chain),
                                         in ? "INPUT" : "OUTPUT", protocol, port));
    else if (nft != NULL)
        add_command(commands,
                    cli_printf("nft insert rule %s %s dport %u accept", nft, protocol, port));
}

void firewall_open(struct strv *commands, const json_t *node, const char *hook, unsigned port,
                   const char *protocol)
{
    json_t *chain;
    size_t i;

    json_array_foreach(js_get(node, "Facts.Network.Chains"), i, chain)
    {
        if (filters_nodes(node, chain, hook))
            open_in_chain(commands, chain, port, protocol);
    }
}

/* Return: the command that accepts the interfaces of swarmd in a forward chain, or NULL. */
static char *accept_forwarding(const json_t *chain)
{
    SW_CLEANUP(sw_free_ptr) char *nft = nft_chain(chain);

    if (js_is(chain, "Tool", "firewalld"))
        return cli_strdup("firewall-cmd --permanent --zone=trusted --add-interface=swgw "
                          "--add-interface=swe+ --add-interface=swn+ && firewall-cmd --reload");
    if (js_is(chain, "Tool", "iptables"))
        return cli_printf(
            "for name in swgw swe+ swn+; do for side in -i -o; do %s -I FORWARD $side "
            "$name -j ACCEPT; done; done",
            iptables_of(chain));
    if (nft == NULL)
        return NULL;
    return cli_printf(
        "for name in swgw 'swe*' 'swn*'; do for side in iifname oifname; do nft insert "
        "rule %s $side \"\\\"$name\\\"\" accept; done; done",
        nft);
}

void judge_forwarding(struct judge *j, const json_t *node)
{
    static const struct finding off = {
        SEVERITY_ERROR, "firewall", "IP forwarding is disabled, so containers are cut off",
        .advice = "Also remove the setting from /etc/sysctl.conf and /etc/sysctl.d.",
        .fix = "sysctl -w net.ipv4.ip_forward=1"
    };
    json_t *chain;
    size_t i;

    if (js_bool(node, "Facts.Network.ForwardingOff"))
        report_add(j, &off, node, "%s", "");
    json_array_foreach(js_get(node, "Facts.Network.Chains"), i, chain)
    {
        SW_CLEANUP(sw_free_ptr) char *command = accept_forwarding(chain);
        bool may_accept = js_bool(chain, "MayAccept");
        const struct finding f = {
            may_accept ? SEVERITY_WARNING : SEVERITY_ERROR,
            "firewall",
            may_accept ? "A firewall drops forwarded traffic by default, and may block containers"
                       : "A firewall drops forwarded traffic, so published ports and outbound "
                         "connections fail",
            .advice = KEEP_RULES,
            .fix = command,
            .inspect = "nft list ruleset"
        };

        if (js_is(chain, "Hook", "forward"))
            report_add(j, &f, node, "chain %s %s %s", js_str(chain, "Family"),
                       js_str(chain, "Table"), js_str(chain, "Name"));
    }
}
