/* SPDX-License-Identifier: Apache-2.0
 * role.h - decide whether this node should run a manager. Pure.
 *
 * The leader reports the desired role, but only the role in the certificate takes effect. A
 * promotion or demotion therefore begins with a renewal. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_ROLE_H
#define SWARM_AGENT_CLUSTER_MEMBER_ROLE_H

#include <stdbool.h>

#include "common/crypto/cert.h"
#include "swarm/v1/dispatcher.pb-c.h"

enum role_step { ROLE_STAYS, ROLE_MANAGER_BEGINS, ROLE_MANAGER_ENDS };

/** role_by_certificate() - the change that @cert requires. @manager: the node runs a manager
 * now. */
enum role_step role_by_certificate(const struct sw_cert *cert, bool manager);

struct role_news {
    /* The node was demoted after its certificate was issued. Its manager was removed from Raft and
     * cannot rejoin with its old state, even if the node has been promoted again; a new manager
     * joins instead. */
    bool manager_ends;
    bool renew; /* renew the certificate, then apply role_by_certificate() to the new one */
};
/** role_by_leader() - compare @cert with the role and minimum serial that the leader sent in @i. */
struct role_news role_by_leader(const struct sw_cert *cert, bool manager,
                                const Swarm__V1__SessionInfo *i);

#endif
