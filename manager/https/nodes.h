/* SPDX-License-Identifier: Apache-2.0
 * nodes.h - the leader's METHOD_HTTPS streams. Private to the folder.
 *
 * This is the only code that sends private keys of routes, and it checks https_node_qualifies()
 * before every message. */
#ifndef SWARM_MANAGER_HTTPS_NODES_H
#define SWARM_MANAGER_HTTPS_NODES_H

#include "manager/https/https.h"
#include "manager/https/policy/failures.h"
#include "manager/https/policy/outcomes.h"
#include "manager/https/policy/proxy_state.h"

struct https_nodes { /* the owner sets all but @by_key; all are borrowed */
    const struct https_options *o;
    struct proxy_state *state;
    struct backend_failures *failures;
    struct route_outcomes *outcomes;
    /** wake() - https_nodes_run() or backend_failures_confirm() has work. */
    void (*wake)(void *arg);
    void *arg;
    struct sw_map by_key;
};

/** https_nodes_add() - @node has a new session, or has begun to qualify. It gets a copy of the state if
 * it qualifies. Otherwise it is told to wipe what it may have. */
void https_nodes_add(struct https_nodes *all, uint64_t node);
/** https_nodes_run() - open streams and send what they have credit for. The state must be complete.
 * Return: true if it must be called again within a second. */
bool https_nodes_run(struct https_nodes *all);
/** https_nodes_is_current() - true if @node has acknowledged everything that it was sent. */
bool https_nodes_is_current(const struct https_nodes *all, uint64_t node);
/** https_nodes_fini() - cancel all streams. The nodes keep what they have. */
void https_nodes_fini(struct https_nodes *all);

#endif
