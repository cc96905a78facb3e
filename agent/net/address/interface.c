/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/address/interface.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <string.h>

#include "agent/net/netlink/link.h"
#include "common/base/alloc.h"
#include "common/rules/floating_address.h"

#define RENEW_AFTER_S 10 /* each renewal wakes every program that watches addresses */

struct scan {
    struct sw_ip ip;
    int ours;             /* index of the interface on which we have added it; 0: none */
    uint32_t remaining_s; /* its lifetime there */
    bool foreign;         /* somebody else has configured it */
    bool static_host;     /* and has done so as address_is_static_host() describes */
    int in_subnet;        /* index of the interface with the smallest subnet that contains it */
    uint8_t subnet_bits;
};

static void scan_address(void *arg, struct nlmsghdr *h)
{
    const struct ifaddrmsg *ifa = nlmsg_data(h);
    struct nlattr *local = nlmsg_find_attr(h, sizeof(*ifa), IFA_LOCAL);
    struct nlattr *address = local != NULL ? local : nlmsg_find_attr(h, sizeof(*ifa), IFA_ADDRESS);
    struct scan *s = arg;
    struct sw_prefix p = { .ip.len = s->ip.len, .bits = ifa->ifa_prefixlen };
    struct ifa_cacheinfo times = { 0 };

    if (address == NULL || nla_len(address) != s->ip.len)
        return;
    memcpy(p.ip.b, nla_data(address), p.ip.len);
    if (!sw_ip_equal(p.ip, s->ip)) {
        if (p.bits > s->subnet_bits && sw_prefix_has(p, s->ip)) {
            s->in_subnet = (int)ifa->ifa_index;
            s->subnet_bits = p.bits;
        }
    } else if (p.bits == 8 * p.ip.len &&
               (ifa->ifa_flags & (IFA_F_DEPRECATED | IFA_F_PERMANENT)) == IFA_F_DEPRECATED) {
        (void)nla_memcpy(&times, nlmsg_find_attr(h, sizeof(*ifa), IFA_CACHEINFO), sizeof(times));
        s->ours = (int)ifa->ifa_index;
        s->remaining_s = times.ifa_valid;
    } else {
        s->foreign = true;
        s->static_host = p.bits == 8 * p.ip.len && (ifa->ifa_flags & IFA_F_PERMANENT);
    }
}

static struct nl_msg *message(int type, int flags, struct sw_ip ip, int index)
{
    const struct ifaddrmsg ifa = { .ifa_family = ip.len == 4 ? AF_INET : AF_INET6,
                                   .ifa_prefixlen = (uint8_t)(8 * ip.len),
                                   .ifa_index = (uint32_t)index };
    struct nl_msg *m = nlk_msg(type, flags, &ifa, sizeof(ifa));

    (void)nla_put(m, IFA_LOCAL, ip.len, ip.b);
    return m;
}

/* Duplicate address detection would fail while the previous holder has the address. The preferred
 * lifetime of 0 keeps it from becoming the source of the node's own connections. */
static void queue_add(struct nlk *k, struct sw_ip ip, const struct address_interface *to,
                      uint32_t lifetime_s)
{
    struct nl_msg *m = message(RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, ip, to->index);
    const struct ifa_cacheinfo times = { .ifa_valid = lifetime_s };
    char label[IF_NAMESIZE];

    (void)nla_put(m, IFA_CACHEINFO, sizeof(times), &times);
    (void)snprintf(label, sizeof(label), "%.11s" SW_FLOATING_LABEL_SUFFIX, to->name);
    if (ip.len == 4)
        (void)nla_put_string(m, IFA_LABEL, label);
    else
        (void)nla_put_u32(m, IFA_FLAGS, IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
    nlk_queue(k, m, 0, "add the address");
}

static int choose_interface(struct nlk *k, const struct address_request *request,
                            const struct scan *s, struct address_interface *state,
                            struct sw_err *err)
{
    struct link_info link;
    int r;

    if (s->foreign && !request->routed)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the address is already configured on this machine");
    if (request->interface[0] != '\0' || request->routed)
        (void)snprintf(state->name, sizeof(state->name), "%s",
                       request->interface[0] != '\0' ? request->interface : "lo");
    else if (if_indextoname((unsigned)s->in_subnet, state->name) == NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "no interface is in the address's subnet: use --interface or --hook");
    r = link_get(k, state->name, &link, err);
    if (r < 0)
        return r;
    if (r == LINK_ABSENT || !(link.flags & IFF_RUNNING))
        return sw_err_set(err, SW_E_PRECONDITION, "the interface %s %s", state->name,
                          r == LINK_ABSENT ? "does not exist" : "is down");
    if (!request->routed && (link.flags & (IFF_BROADCAST | IFF_NOARP)) != IFF_BROADCAST)
        return sw_err_set(err, SW_E_PRECONDITION, "the interface %s has no ARP: use --hook",
                          state->name);
    state->index = link.index;
    memcpy(state->mac.b, link.mac, sizeof(link.mac));
    return 0;
}

/* The machine's own interfaces are listed before those of containers, which need not fit. */
static void note_mac(void *arg, const struct link_info *link)
{
    struct address_interface *state = arg;

    if (state->n_own < ADDRESS_OWN_MACS_MAX && link->master == 0)
        memcpy(state->own[state->n_own++].b, link->mac, sizeof(link->mac));
}

static int scan_all(struct nlk *k, struct scan *s, struct sw_err *err)
{
    const struct ifaddrmsg all = { .ifa_family = s->ip.len == 4 ? AF_INET : AF_INET6 };

    if (nlk_open(k, NETLINK_ROUTE, err) < 0)
        return err->code;
    return nlk_dump(k, nlk_msg(RTM_GETADDR, NLM_F_DUMP, &all, sizeof(all)), scan_address, s, err);
}

bool address_is_static_host(struct sw_ip ip)
{
    SW_CLEANUP(nlk_close) struct nlk k = { 0 };
    struct scan s = { .ip = ip };
    struct sw_err ignored;

    return scan_all(&k, &s, &ignored) == 0 && s.static_host;
}

int address_interface_apply(const struct address_request *request, struct address_interface *state,
                            struct sw_err *err)
{
    SW_CLEANUP(nlk_close) struct nlk k = { 0 };
    const uint32_t lifetime_s = request->routed ? ADDRESS_ROUTED_LIFETIME_S : ADDRESS_LIFETIME_S;
    struct scan s = { .ip = request->ip };
    struct sw_err unusable = { 0 };
    bool wanted;

    if (scan_all(&k, &s, err) < 0)
        return err->code;
    wanted =
        choose_interface(&k, request, &s, state, &unusable) == 0 &&
        (request->action == ADDRESS_ADD || (request->action == ADDRESS_INSPECT && s.ours != 0));
    if (wanted && !state->present) {
        state->n_own = 0;
        if (link_list(&k, note_mac, state, err) < 0)
            return err->code;
    }
    if (s.ours != 0 && (!wanted || s.ours != state->index))
        nlk_queue(&k, message(RTM_DELADDR, 0, s.ip, s.ours), EADDRNOTAVAIL, "remove the address");
    /* Providers often tell their users to configure a routed address on every machine. */
    if (wanted && !s.foreign &&
        (s.ours != state->index || s.remaining_s <= lifetime_s - RENEW_AFTER_S))
        queue_add(&k, s.ip, state, lifetime_s);
    if (nlk_commit(&k, err) < 0)
        return err->code;
    state->present = wanted;
    if (unusable.code != 0)
        *err = unusable;
    return unusable.code;
}
