/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/address/handover.h"

#include <string.h>

#include "agent/net/netlink/nft.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/ip.h"

#define TABLE_PREFIX    "netdev swarm_handover_"
#define CONNECTIONS_MAX 262144

struct table_name {
    char s[sizeof(TABLE_PREFIX) + 32];
};

static struct table_name table_of(struct sw_ip ip)
{
    struct table_name name = { TABLE_PREFIX };

    sw_hex(ip.b, ip.len, name.s + strlen(TABLE_PREFIX));
    return name;
}

/* Deleting a table that does not exist would fail the transaction. */
static void delete_table(struct sw_buf *b, const char *table)
{
    sw_buf_printf(b, "add table %s\ndelete table %s\n", table, table);
}

static int run(const struct sw_buf *b, struct sw_err *err)
{
    SW_CLEANUP(nft_close_ptr) struct nft_ctx *nft = nft_open();

    return nft_run(nft, b, err);
}

/* The statement "fwd" exists only in the family netdev, which has no conntrack. The set
 * "own" therefore lists the connections that have begun here. */
static void add_table(struct sw_buf *b, const char *t, struct sw_ip ip, const char *device)
{
    const char *type = ip.len == 4 ? "ipv4_addr" : "ipv6_addr";

    sw_buf_printf(b, "add table %s\n", t);
    sw_buf_printf(b,
                  "add set %s active { type %s ; flags dynamic,timeout ; timeout %us ; size 1 ; }\n"
                  "add element %s active { %s }\n",
                  t, type, ADDRESS_HANDOVER_S, t, sw_ip_text(ip).s);
    sw_buf_printf(b,
                  "add set %s own { type %s . inet_service . inet_service ; flags dynamic ; "
                  "size %u ; }\n",
                  t, type, CONNECTIONS_MAX);
    sw_buf_printf(b, "add chain %s from { type filter hook ingress device \"%s\" priority 0 ; }\n",
                  t, device);
}

static void add_rules(struct sw_buf *b, const char *t, const char *family, struct address_mac own,
                      struct address_mac previous)
{
    sw_buf_printf(b,
                  "add rule %s from %s daddr @active tcp flags syn "
                  "add @own { %s saddr . tcp sport . tcp dport } accept\n",
                  t, family, family);
    /* The set is full. Forwarding must end, or it would break the new connections. */
    sw_buf_printf(b,
                  "add rule %s from %s daddr @active tcp flags syn delete @active { %s daddr }\n",
                  t, family, family);
    /* The TTL is not decremented, so a frame must never return to the node that has forwarded it. */
    sw_buf_printf(b,
                  "add rule %s from %s daddr @active %s saddr . tcp sport . tcp dport != @own "
                  "meta pkttype host ether saddr != %s ",
                  t, family, family, sw_mac_text(previous.b).s);
    sw_buf_printf(b, "ether saddr set %s ether daddr set %s fwd to iif\n", sw_mac_text(own.b).s,
                  sw_mac_text(previous.b).s);
}

int address_handover_start(struct sw_ip ip, const struct address_interface *interface,
                           struct address_mac previous, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const struct table_name table = table_of(ip);

    if (strpbrk(interface->name, "\"*") != NULL)
        return sw_err_set(err, SW_E_INVALID, "nftables cannot name the interface %s",
                          interface->name);
    delete_table(&b, table.s);
    add_table(&b, table.s, ip, interface->name);
    add_rules(&b, table.s, ip.len == 4 ? "ip" : "ip6", interface->mac, previous);
    return run(&b, err);
}

void address_handover_stop(struct sw_ip ip)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct sw_err ignored; /* the rules match nothing after their timeout */

    delete_table(&b, table_of(ip).s);
    (void)run(&b, &ignored);
}
