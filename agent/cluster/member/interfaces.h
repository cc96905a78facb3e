/* SPDX-License-Identifier: Apache-2.0
 * interfaces.h - the addresses of this machine that other nodes may be able to reach. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_INTERFACES_H
#define SWARM_AGENT_CLUSTER_MEMBER_INTERFACES_H

#include <net/if.h>

#include "common/base/ip.h"

#define INTERFACE_ADDRS_MAX 64u

struct interface_addrs {
    unsigned n;
    struct sw_ip ips[INTERFACE_ADDRS_MAX]; /* the first ones, if @n is larger */
    char text[512];                        /* for messages: "10.0.0.7 on interface eth0, ..." */
};

/**
 * interfaces_addrs() - list the addresses of one family on interfaces that are up
 * @name: the interface; NULL for all but loopback and the bridges of containers
 * @len:  of an address in bytes: 4 or 16
 *
 * IPv6 addresses that are link-local, temporary (RFC 8981) or deprecated are left out. The list is
 * empty if it cannot be read.
 */
void interfaces_addrs(const char *name, uint8_t len, struct interface_addrs *out);
/** interfaces_replacements() - the same, as candidates for an address that the node has lost. Those
 * that are configured like a floating address are left out too. @out->text is empty. */
void interfaces_replacements(const char *name, uint8_t len, struct interface_addrs *out);
/** interfaces_find() - whether an interface has @ip, and if so its @name. */
bool interfaces_find(struct sw_ip ip, char name[IF_NAMESIZE]);
/** interfaces_is_own_bridge() - whether swarmd created @link as the gateway of a container network. */
bool interfaces_is_own_bridge(const char *link);

#endif
