/* SPDX-License-Identifier: Apache-2.0
 * roles_priv.h - what roles.c and raft_join.c share. */
#ifndef SWARM_MANAGER_LEADER_ROLES_PRIV_H
#define SWARM_MANAGER_LEADER_ROLES_PRIV_H

#include "manager/leader/roles.h"

struct roles {
    struct roles_options o;
    struct leader_loop *loop;
    struct consensus *consensus;
    uint64_t self; /* this manager's member id */
    struct consensus_member members[CONSENSUS_MEMBERS_MAX];
    size_t n_members;
    int64_t since_ms;        /* loop time at which this manager became the leader */
    uint64_t transfer_after; /* loop time in ms: no attempt to hand leadership over before */
    uint64_t swept;          /* key of the last node that was checked for an abandoned join */
    bool leading;
    bool busy; /* a change of Raft's membership or leader is under way */
};

/** roles_has_member_without_node() - true while the loop has yet to remove such a member from Raft. */
bool roles_has_member_without_node(struct roles *r);

#endif
