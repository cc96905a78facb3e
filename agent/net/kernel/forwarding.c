/* SPDX-License-Identifier: Apache-2.0
 * forwarding.c - enables IP forwarding for containers without making the node a router.
 *
 * The forwarding sysctls apply to all interfaces. If swarmd is the one that enables them, its forward
 * chains end with a rule that drops other traffic (rules_forward_drop()). If they were already enabled,
 * the machine is a router and there is no such rule. IPv4 and IPv6 are decided separately:
 *
 *   1. forwarding_prepare() finds forwarding disabled and records that swarmd enables it.
 *   2. The caller installs the rules.
 *   3. forwarding_enable() writes the sysctl, so forwarding never starts without the rules.
 *
 * The record is the link group of the node's bridge. Like the sysctls, it belongs to one boot and one
 * network namespace, and it survives a restart of swarmd and "nft flush ruleset".
 *
 * Source: dockerd(8), --ip-forward-no-drop; Linux Documentation/networking/ip-sysctl.rst. */
#include <stdio.h>
#include <string.h>

#include "agent/net/kernel/kern_priv.h"
#include "agent/net/netlink/ns.h"
#include "common/log/log.h"

/* The bridge's link group is RECORD_BASE plus flags: enum forwarding_family and RECORD_NO_DROP. */
#define RECORD_BASE    0x53570100u
#define RECORD_FLAGS   0xffu
#define RECORD_NO_DROP 0x80u /* the rules were last built with --ip-forward-no-drop */

static const char *sysctl_of(enum forwarding_family family)
{
    return family == FORWARDING_IP4 ? "net/ipv4/ip_forward" : "net/ipv6/conf/all/forwarding";
}

static bool sysctl_is_set(const char *path)
{
    long value = 0;

    return ns_sysctl_get(path, &value) == 0 && value != 0;
}

static int record_write(struct kern *k, uint32_t flags, struct sw_err *err)
{
    link_set_group(&k->node, k->bridge, RECORD_BASE | flags);
    if (nlk_commit(&k->node, err) < 0)
        return sw_err_wrap(err, "record the forwarding state on %s", NET_BRIDGE_NAME);
    k->forwarding.record = flags;
    return 0;
}

struct router_search {
    enum forwarding_family family;
    char link[IFNAMSIZ]; /* an interface of the host that forwards; "": none */
};

static void router_search_link(void *arg, const struct link_info *l)
{
    struct router_search *s = arg;
    const struct ns_path path = s->family == FORWARDING_IP4
                                    ? ns_conf("ipv4", l->name, "forwarding")
                                    : ns_conf("ipv6", l->name, "force_forwarding");

    if (l->group == KERN_FAILCLOSED_GROUP || name_is_egress(l->name) ||
        strcmp(l->name, KERN_LEG_NAME) == 0)
        return;
    if (sysctl_is_set(path.s))
        (void)snprintf(s->link, sizeof(s->link), "%s", l->name);
}

int forwarding_prepare(struct kern *k, enum forwarding_family family, struct sw_err *err)
{
    struct router_search search = { .family = family };
    int r;

    if (sysctl_is_set(sysctl_of(family)))
        return 0;
    k->forwarding.pending |= family;
    if (k->forwarding.record & family)
        return 0;
    r = link_list(&k->node, router_search_link, &search, err);
    if (r < 0)
        return r;
    if (search.link[0] == '\0')
        return record_write(k, k->forwarding.record | family, err);
    log_warn(
        "an interface already forwards, so this machine is treated as a router and will forward "
        "on all interfaces link=%s sysctl=%s",
        search.link, sysctl_of(family));
    return 0;
}

int forwarding_init(struct kern *k, const struct link_info *bridge, struct sw_err *err)
{
    k->forwarding = (struct kern_forwarding){ 0 };
    if ((bridge->group & ~RECORD_FLAGS) == RECORD_BASE)
        k->forwarding.record = bridge->group & RECORD_FLAGS;
    else if (record_write(k, 0, err) < 0)
        return err->code;
    return forwarding_prepare(k, FORWARDING_IP4, err);
}

bool forwarding_is_restricted(const struct kern *k, enum forwarding_family family)
{
    return (k->forwarding.record & family) != 0 && !k->defaults.forward_no_drop;
}

/* With forwarding enabled, an interface ignores router advertisements unless accept_ra is 2. */
static void keep_accepting_ra(const char *link)
{
    const struct ns_path path = ns_conf("ipv6", link, "accept_ra");
    struct sw_err ignored;
    long now = 0;

    if (ns_sysctl_get(path.s, &now) == 0 && now == 1)
        (void)ns_sysctl(path.s, "2", &ignored);
}

static void keep_link_accepting_ra(void *arg, const struct link_info *l)
{
    (void)arg;
    keep_accepting_ra(l->name);
}

/* The default covers the interfaces that are added later. */
static int keep_all_accepting_ra(struct kern *k, struct sw_err *err)
{
    keep_accepting_ra("default");
    return link_list(&k->node, keep_link_accepting_ra, NULL, err);
}

int forwarding_enable(struct kern *k, enum forwarding_family family, struct sw_err *err)
{
    uint32_t flags = (k->forwarding.record & ~RECORD_NO_DROP) |
                     (k->defaults.forward_no_drop ? RECORD_NO_DROP : 0);

    if (flags != k->forwarding.record && record_write(k, flags, err) < 0)
        return err->code;
    if (!(k->forwarding.pending & family))
        return 0;
    if (family == FORWARDING_IP6 && keep_all_accepting_ra(k, err) < 0)
        return err->code;
    if (ns_sysctl(sysctl_of(family), "1", err) < 0)
        return err->code;
    k->forwarding.pending &= ~(uint32_t)family;
    if (forwarding_is_restricted(k, family))
        log_info("forwarding enabled for container traffic only; set ip-forward-no-drop if other "
                 "software needs it sysctl=%s",
                 sysctl_of(family));
    return 0;
}

int forwarding_restore(struct kern *k, struct sw_err *err)
{
    static const enum forwarding_family families[] = { FORWARDING_IP4, FORWARDING_IP6 };
    uint32_t record = k->forwarding.record;
    int r = 0;

    k->forwarding = (struct kern_forwarding){ 0 };
    if (record & RECORD_NO_DROP)
        return 0; /* other software may depend on forwarding by now */
    for (size_t i = 0; i < SW_ARRAY_LEN(families); i++) {
        const char *path = sysctl_of(families[i]);

        if ((record & families[i]) && sysctl_is_set(path) && ns_sysctl(path, "0", err) < 0)
            r = err->code;
    }
    return r;
}
