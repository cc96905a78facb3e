/* SPDX-License-Identifier: Apache-2.0
 * net_tell.h - what swarm-netd is told, beyond the calls of net_priv.h. */
#ifndef SWARM_AGENT_NET_NET_TELL_H
#define SWARM_AGENT_NET_NET_TELL_H

#include "agent/net/net_priv.h"

/** net_tell_all() - it greeted: say everything again, pass descriptors where it has none. */
void net_tell_all(struct net *net, const Swarm__V1__NetdHelloReply *hello);
void net_tell_free(struct net *net);
void net_tell_forget_keys(struct net *net); /* wipes the epochs' secrets */

/** net_tell() - send one request to swarm-netd. @what is a static string for the log. A request
 * that is lost with the connection is not reported, because the whole state is sent again after
 * reconnecting. */
void net_tell(struct net *net, Swarm__V1__NetdRequest *q, const int *fds, size_t n_fds,
              const char *what);

/* net_tell_table.c */
/** net_tell_table() - send what netd does not have of @t, now or when it has answered enough. */
void net_tell_table(struct net *net, struct net_table *t);
/** net_tell_more_soon() - continue with tables and peers in the next turn of the loop. */
void net_tell_more_soon(struct net *net);
/** net_tell_retry_later() - a request failed with @err. Return: false if the connection was lost;
 * everything is then sent again after the next greeting. */
bool net_tell_retry_later(struct net *net, const struct sw_err *err);
void net_tell_send_fire(void *arg);  /* the timer net_netd.send */
void net_tell_retry_fire(void *arg); /* the timer net_netd.retry */

/* net_tell_keys.c */
/** net_tell_add_key() - remember a start key that netd has. */
void net_tell_add_key(struct net *net, const Swarm__V1__NetdEpochReply *e);
/** net_tell_more_peers() - send the next changed peers, unless a request is unanswered. */
void net_tell_more_peers(struct net *net);

#endif
