/* SPDX-License-Identifier: Apache-2.0
 * address.h - the floating addresses that this node holds or stands by for. Loop thread only. */
#ifndef SWARM_AGENT_NET_ADDRESS_ADDRESS_H
#define SWARM_AGENT_NET_ADDRESS_ADDRESS_H

#include "agent/net/address/service.h"
#include "common/base/err.h"
#include "common/base/ip.h"
#include "swarm/v1/address.pb-c.h"

struct uv_loop_s;
struct addresses; /* opaque */

struct addresses_options { /* the strings are borrowed until the loop has ended */
    struct uv_loop_s *loop;
    const char *state_dir;
    const char *hook_dir;
    const char *policy;
    /** check_policy() - may this node hold @ip? It runs on a worker thread. */
    int (*check_policy)(const char *policy, struct sw_ip ip, struct sw_err *err);
    /** is_connected() - true if the node has a session with the leader. */
    bool (*is_connected)(void *arg);
    /** service() - would the node serve the clients of @ip? */
    enum address_service (*service)(void *arg, struct sw_ip ip);
    /** report() - send the borrowed @report to the leader, if there is a session. */
    void (*report)(void *arg, const Swarm__V1__AddressReport *report);
    void *arg;
};

/** addresses_new() - continue with the stored orders, and adopt the addresses that the node has. @o is copied. */
struct addresses *addresses_new(const struct addresses_options *o);
/** addresses_free() - the addresses stay until their lifetime ends, for the next swarmd. NULL is legal. */
void addresses_free(struct addresses *all);
/** addresses_assign() - apply and store the leader's complete @orders (borrowed; NULL: none), and report again. */
void addresses_assign(struct addresses *all, const Swarm__V1__AddressOrders *orders);
/** addresses_hand_over() - offer the addresses that the node holds to their standbys, while no swarmd
 * runs. Blocks for six seconds at most. Return: true if a standby has taken one, and now forwards its
 * open connections to this node. */
bool addresses_hand_over(const char *state_dir);
/** addresses_remove_all() - remove the addresses of the stored orders, while no swarmd runs. Blocks.
 * @hooked: selects those with a hook, or those without. */
void addresses_remove_all(const char *state_dir, bool hooked);

#endif
