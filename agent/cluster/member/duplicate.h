/* SPDX-License-Identifier: Apache-2.0
 * duplicate.h - two running machines with the identity of one node, such as a VM and its copy.
 *
 * The machine that is already active keeps the identity and reports a problem. The second one is
 * refused: it removes its tasks, and runs neither a session nor Raft. That is stored in node.pb,
 * because the machine would otherwise take over with old data when the first one next reboots.
 * It also takes a new machine key (machine_identity.h), so that it joins as another machine.
 *
 * The second machine learns of the first from the leader (manager/dispatcher/admission.h), or by
 * calling the address that the node had before. The latter needs no leader, comes before its manager
 * starts, and is the only way for a copy of the only manager. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_MEMBER_DUPLICATE_H
#define SWARM_AGENT_CLUSTER_MEMBER_DUPLICATE_H

#include "common/io/timer.h"
#include "common/rpc/rpc.h"
#include "swarm/v1/dispatcher.pb-c.h"

struct member;

struct duplicate {                     /* part of struct member */
    char boot_id[40];                  /* "": unknown */
    char peer_addr[300];               /* the node's address at the last check; "": none */
    struct sw_rpc_conn *conn;          /* of the call to another machine */
    void (*checked)(struct member *m); /* waits for that call; may be NULL */
    struct sw_timer remind; /* the refused machine calls the first, which renews its problem */
    struct sw_timer expire; /* clears that problem */
};

/** duplicate_init() - call it before the node's address is updated. */
void duplicate_init(struct member *m);
void duplicate_fini(struct member *m);
/** duplicate_reset() - the membership ends: cancel any call and clear the problem. */
void duplicate_reset(struct member *m);
/** duplicate_check() - if the node has moved since the last check, call its former address, and
 * refuse this machine if the node still answers there. @done may be NULL. It is called within three
 * seconds, or before this function returns if the node has not moved. */
void duplicate_check(struct member *m, void (*done)(struct member *m));
/** duplicate_on_session() - a session has come up. */
void duplicate_on_session(struct member *m);
/** duplicate_refuse() - implements session_options.on_duplicate; @arg is the member. */
void duplicate_refuse(void *arg, const Swarm__V1__Machine *first);
/** duplicate_enforce() - for a refused machine: remove its tasks and networks, and set its error. */
void duplicate_enforce(struct member *m);
/** duplicate_override() - the user wants this refused machine to be the node: resume the membership.
 * The identity must be unsealed. The manager is not started. */
void duplicate_override(struct member *m);
/** duplicate_method() - the row for METHOD_COMPARE_MACHINE. */
struct sw_rpc_method duplicate_method(struct member *m);

#endif
