/* SPDX-License-Identifier: Apache-2.0
 * manager_members.h - who the other managers are, as far as known here.
 *
 * Two sources: the store, and the list kept beside the log (ManagerFile.members), which is that of
 * the last run or of the leader that admitted this manager. After a start the store first shows
 * what was true long ago: a snapshot, then the log from there on. Whoever became a manager since is
 * not in it, and may be the leader, without whom it never gets any newer. Until the store is as new
 * as the list, a node in the list is therefore taken for a Raft member whatever the store says,
 * and one that is not in it is not, though an empty or old store would let it in: it was demoted or
 * removed. For this the list comes with a roster (ManagerFile.managers), which also has those who
 * are about to join, and the keys that have ended. Earlier builds neither sent nor kept one.
 *
 * Whoever became a manager while this one was away is in neither, and may be the leader, too. It
 * shows by its certificate: issued after everything known here, it can't have been withdrawn by
 * anything known here. (One that was removed has an older one: new ones are only given to members.)
 * Which Raft member such a node is, it says itself; no other may have that id. Nor is it believed
 * where a leader is known, who tells of new members: a manager that goes on alone would else hear
 * the new ones of the others that it was cut off from, and lose its state to theirs.
 *
 * Certificates that are not valid now. A cluster that was switched off for longer than they last
 * has no others, and none of its managers could renew one before they had elected a leader. Expiry
 * protects those who can't look up whether a node was removed; a manager can. So an expired
 * certificate (or one that a clock in the future issued) is still good for two things, Raft and
 * getting the next one, and only from nodes that the store, or the list while the store is older,
 * has as members: nothing is believed because of the certificate's time. Whoever was removed is in
 * neither. Everything else waits for the new certificate, which a leader gives at once.
 * The price: time alone does not end a lost machine's keys, removing its node does.
 *
 * Pure functions of their arguments. One thread. */
#ifndef SWARM_MANAGER_DAEMON_MANAGER_MEMBERS_H
#define SWARM_MANAGER_DAEMON_MANAGER_MEMBERS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/rpc/rpc.h"
#include "manager/view/view.h"
#include "swarm/v1/local.pb-c.h"

/** manager_members_is_current() - is the store as new as the list?
 * @applied: index of the last entry applied
 * @start:   last index of the log when it was opened */
bool manager_members_is_current(const struct view *view, const Swarm__V1__ManagerFile *file,
                                const struct sw_id *self, uint64_t applied, uint64_t start);

/** manager_members_listed() - the Raft id of @node by the list. Return: 0 when it is not there. */
uint64_t manager_members_listed(const Swarm__V1__ManagerFile *file, const struct sw_id *node);

/** manager_members_may_claim() - may a node be the Raft member @claimed, which nothing else shows?
 * @leader:  Raft id of the leader; 0: none is known
 * @members: Raft ids of all members by the latest configuration here, @n of them
 * Return: false when it is none of them and they are all there are. They are not while the leader
 * is none of them: its snapshot, with the members of today, is yet to come. */
bool manager_members_may_claim(const Swarm__V1__ManagerFile *file, uint64_t leader,
                               const uint64_t *members, size_t n, uint64_t claimed);

/** manager_members_raft_id() - the Raft id of @peer, whoever dialed.
 * @claimed: what it says itself; 0: not to be believed. Return: 0 when it is no manager, or
 * manager_members_verify() would not let it in as one. */
uint64_t manager_members_raft_id(const struct view *view, const Swarm__V1__ManagerFile *file,
                                 bool current, const struct sw_rpc_peer *peer, uint64_t claimed);

/** manager_members_verify() - ca_verify(), but for Raft from listed nodes while not @current, and
 * from those whose certificate is news. */
int manager_members_verify(const struct view *view, const Swarm__V1__ManagerFile *file,
                           bool current, struct sw_rpc_peer *peer, struct sw_err *err);

/** manager_members_may_admit() - does the word of @peer count for a manager that joins by @setup?
 * Not that of one who was removed, nor, once no earlier build can be a manager, an answer that
 * names nobody to hear.
 * Return: 0; SW_E_UNAVAILABLE: ask another. */
int manager_members_may_admit(const Swarm__V1__ManagerSetup *setup, const struct sw_rpc_peer *peer,
                              const Swarm__V1__RaftJoinReply *reply, struct sw_err *err);

/** manager_members_lost() - a manager's node that is no Raft member, after this one was made the
 * only one. It may have got others since, which stay.
 * @members: Raft ids of all members, @n of them, this manager's among them
 * Return: NULL when there is none. */
const struct view_node *manager_members_lost(const struct view *view, const struct sw_id *self,
                                             const uint64_t *members, size_t n);

/** manager_members_keeps() - would @peer, which was let in before, get the same rights now? */
bool manager_members_keeps(const struct view *view, const Swarm__V1__ManagerFile *file,
                           bool current, const struct sw_rpc_peer *peer);

#endif
