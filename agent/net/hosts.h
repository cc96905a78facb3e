/* SPDX-License-Identifier: Apache-2.0
 * hosts.h - contents of a container's /etc/resolv.conf and /etc/hosts. */
#ifndef SWARM_AGENT_NET_HOSTS_H
#define SWARM_AGENT_NET_HOSTS_H

#include "agent/net/net.h"

#define HOSTS_SERVERS_MAX 3
#define HOSTS_NODE_RESOLV "/etc/resolv.conf"
#define HOSTS_NODE_HOSTS  "/etc/hosts"

/** hosts_resolv_conf() - the resolver at 127.0.0.11; search domains and options of @dns, or else
 * those of the node's own @node_file. Return: text to sw_free(); NULL when memory is gone. */
char *hosts_resolv_conf(const struct net_dns *dns, const char *node_file);

/** hosts_needs_resolver() - not on the node's bridge alone, which has no names: there a container
 * asks the name servers itself, unless one is out of its reach, as on the node's loopback. */
bool hosts_needs_resolver(const struct net_attach *a, const char *node_file);

/** hosts_file() - localhost, the container's own name, extra lines. Return: as above. */
char *hosts_file(const struct net_attach *a, const struct net_result *r);

/* Of a container without interfaces of ours: in the node's network, or in none. */
/** hosts_own_resolv_conf() - the node's own @node_file; what @dns names replaces its lines. */
char *hosts_own_resolv_conf(const struct net_dns *dns, const char *node_file);
/** hosts_own_file() - @node_file, or with lines of @a localhost and those; there "host-gateway" is
 * the node's loopback. @node_file: NULL in no network. */
char *hosts_own_file(const struct net_attach *a, const char *node_file);

/** hosts_node_servers() - nameservers of the node's own resolv.conf @path.
 * Return: how many were put into @out. */
size_t hosts_node_servers(const char *path, char out[HOSTS_SERVERS_MAX][64]);

#endif
