/* SPDX-License-Identifier: Apache-2.0
 * rules.h - the NAT rules and the route of replicated volumes. Call these functions from a kernel job. */
#ifndef SWARM_AGENT_NET_REPLICATION_RULES_H
#define SWARM_AGENT_NET_REPLICATION_RULES_H

#include "agent/net/replication/links.h"
#include "common/base/buf.h"
#include "common/base/err.h"

#define KERN_REPLICATION_LISTENERS "127.82.0.0/16"

struct kern;
struct table;

struct kern_replication {
    struct net_replication_link *links; /* owned */
    size_t n;
    bool changed;   /* the chains do not have @links yet */
    bool encrypted; /* they were made for an encrypted ingress network */
};

/** kern_replication_set() - see net_set_replication_links(). Return: 0; a negative code, after which
 * kern_repair() tries again. */
[[nodiscard]] int kern_replication_set(struct kern *k, const struct net_replication_link *links,
                                       size_t n, struct sw_err *err);

/** kern_replication_rules() - append the commands that update the chains in the table "ip swarm".
 * @anew: the same transaction has created that table. */
void kern_replication_rules(struct kern *k, bool anew, struct sw_buf *b);

/** kern_replication_route() - queue the route that limits DRBD's segments to the MTU of the ingress
 * network @t. It is deleted together with the gateway link @index. */
void kern_replication_route(struct kern *k, int index, const struct table *t);

#endif
