/* SPDX-License-Identifier: Apache-2.0
 * net_inspect.h - the node's network settings and firewall, for "swarm doctor". Loop thread only. */
#ifndef SWARM_AGENT_NET_NET_INSPECT_H
#define SWARM_AGENT_NET_NET_INSPECT_H

#include <stdint.h>

#include "agent/net/kernel/firewall.h"

struct net;
struct vxlan_probe;

struct net_inspection {
    uint16_t data_port; /* 0 outside a swarm */
    bool behind_nat;
    bool has_unencrypted; /* the node is on an unencrypted overlay */
    struct firewall_report firewall;
    struct vxlan_probe *vxlan; /* has not been run; the callback may take it and leave NULL */
    struct sw_err vxlan_error; /* why @vxlan is NULL */
};

/** @found is NULL if the inspection failed with @err. Both are borrowed for the call. */
typedef void net_inspect_done(void *arg, struct net_inspection *found, const struct sw_err *err);
/** net_inspect() - read the firewall in a job. @done runs once, in a later turn of the loop. */
void net_inspect(struct net *net, net_inspect_done *done, void *arg);

#endif
