/* SPDX-License-Identifier: Apache-2.0
 * names.h - what the containers of one network may look up. Does no I/O.
 *
 *   <service>, its aliases           virtual IP; without one the addresses of its serving tasks
 *   tasks.<service>, tasks.<alias>   addresses of the serving tasks
 *   <container name>, its aliases    the container's address
 *   <address>.in-addr.arpa, ip6.arpa container name (or service of a virtual IP), qualified
 *
 * A service's name stays known while the service lives, with or without tasks. All names are lower
 * case. Source: Docker's embedded DNS, RFC 1035. */
#ifndef SWARM_AGENT_NET_NETD_DNS_NAMES_H
#define SWARM_AGENT_NET_NETD_DNS_NAMES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/base/ip.h"
#include "swarm/v1/network.pb-c.h"

#define DNS_NAME_MAX 253u
/* Short, because nginx and others keep an answer that long, and a service that is created again gets
 * another virtual IP. Docker's is 600. */
#define DNS_TTL_S 5u

struct dns_names; /* opaque */

struct dns_record {
    size_t n;
    const uint32_t *addrs; /* borrowed from the names */
};

/** dns_names_empty() - no names yet, for the network with @settings. Return: NULL if out of
 * memory. */
struct dns_names *dns_names_empty(const Swarm__V1__NetworkTable *settings);
/** dns_names_change() - apply the services and endpoints of @diff. An endpoint without a task_id
 * cannot be replaced or removed. Names too long for DNS are left out. Results of earlier lookups
 * become invalid.
 * Return: 0; -ENOMEM, after which lookups still work but every further change fails. */
[[nodiscard]] int dns_names_change(struct dns_names *d, const Swarm__V1__NetworkTableDiff *diff);
void dns_names_free(struct dns_names *d); /* NULL is legal */

/** dns_names_network() - the network's own name, lower case. */
const char *dns_names_network(const struct dns_names *d);
/** dns_names_find() - @name: lower case, without final dot. Return: false when unknown; a known
 * name may have no address at the moment. */
bool dns_names_find(const struct dns_names *d, const char *name, struct dns_record *out);
/** dns_names_find_in_stack() - like dns_names_find(), but only the services of @stack and their
 * tasks count. */
bool dns_names_find_in_stack(const struct dns_names *d, const char *stack, const char *name,
                             struct dns_record *out);
/** dns_names_is_of_sibling() - true if @name is an alias or a hostname in another stack of the project of @stack. The time is
 * proportional to the services whose stack is not the first of its project. */
bool dns_names_is_of_sibling(const struct dns_names *d, const char *stack, const char *name);
/** dns_names_prefer_self() - replace the VIP in @rec with the address of the container that asks, if that awaits its
 * ports and no task of its service serves. A broker may connect to its own name before it opens them all. */
void dns_names_prefer_self(const struct dns_names *d, const char *container_name,
                           struct dns_record *rec);
/** dns_names_ip4() - @addr; empty on an IPv6-only network, where @addr only identifies an
 * endpoint. */
struct sw_ip dns_names_ip4(const struct dns_names *d, uint32_t addr);
/** dns_names_ip6() - the IPv6 address of the endpoint or VIP at @addr; empty if it has none. */
struct sw_ip dns_names_ip6(const struct dns_names *d, uint32_t addr);
/** dns_names_reverse() - Return: what is at @ip, unqualified; NULL when nobody is. */
const char *dns_names_reverse(const struct dns_names *d, struct sw_ip ip);
/** dns_names_covers() - is @ip inside one of the network's subnets? */
bool dns_names_covers(const struct dns_names *d, struct sw_ip ip);

#endif
