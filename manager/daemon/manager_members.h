/* SPDX-License-Identifier: Apache-2.0
 * manager_members.h - who the other managers are, as far as known here.
 *
 * Two sources: the store, and the list kept beside the log (ManagerFile.members), which is that of
 * the last run or of the leader that admitted this manager. After a start the store first shows
 * what was true long ago: a snapshot, then the log from there on. Whoever became a manager since is
 * not in it, and may be the leader, without whom it never gets any newer. Until the store is as new
 * as the list, a node in the list is therefore treated as a Raft member whatever the store says.
 * A node that is not in the list was demoted or removed, and is refused even though an empty or old
 * store would accept it. For this check the list comes with a node list (ManagerFile.managers),
 * which also has the managers that are joining and the revoked keys. The files of the first builds have
 * none.
 *
 * Whoever became a manager while this one was away is in neither, and may be the leader, too. It
 * shows by its certificate: issued after everything known here, it can't have been withdrawn by
 * anything known here. (One that was removed has an older one: new ones are only given to members.)
 * Such a node states its own Raft id, which no other member may have. It is not trusted while a
 * leader is known, because the leader announces new members. Otherwise a manager that continued
 * with --force-new-cluster would accept new managers of the old cluster and lose its state to them.
 *
 * Expired certificates. If a cluster was switched off for longer than its certificates last, no
 * manager can renew one before a leader has been elected. Expiry protects nodes that cannot look up
 * whether a peer was removed, but a manager can look that up. An expired certificate (or one issued
 * by a clock that was ahead) is therefore accepted for two things, Raft and renewal, and only from
 * a node that is a member according to the store, or to the list while the store is older. Such a
 * certificate's issue time is never trusted, and a removed node is in neither source. Everything
 * else waits for the new certificate, which a leader issues at once. The consequence is that the
 * keys of a lost machine do not expire by themselves; its node must be removed.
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

/**
 * manager_members_may_claim() - check whether an unknown manager may claim the Raft id @claimed
 * @leader:  Raft id of the leader; 0 if none is known
 * @members: the @n Raft ids of the latest local configuration
 *
 * Return: false if @claimed is not in @members and that list is known to be complete. It is not
 * complete while the leader is missing from it, because the leader's snapshot with the current
 * members has not arrived yet.
 */
bool manager_members_may_claim(const Swarm__V1__ManagerFile *file, uint64_t leader,
                               const uint64_t *members, size_t n, uint64_t claimed);

/** manager_members_raft_id() - the Raft id of @peer, whoever dialed.
 * @claimed: what it says itself; 0: not to be believed. Return: 0 when it is no manager, or
 * manager_members_verify() would not let it in as one. */
uint64_t manager_members_raft_id(const struct view *view, const Swarm__V1__ManagerFile *file,
                                 bool current, const struct sw_rpc_peer *peer, uint64_t claimed);

/** manager_members_verify() - ca_verify(), but for Raft from listed nodes while not @current, and
 * from those whose certificate is news. A Raft peer is refused with SW_E_FORBIDDEN if, and only if, it
 * is known that its node was removed or its key replaced. */
[[nodiscard]] int manager_members_verify(const struct view *view,
                                         const Swarm__V1__ManagerFile *file, bool current,
                                         struct sw_rpc_peer *peer, struct sw_err *err);

/** manager_members_is_later() - true if @peer has a valid manager's certificate from after @opened_ns,
 * the time of the state when it was opened, although @view has no trace that its node ever was a manager.
 * For a view with all committed entries, that proves that the state is an outdated copy. Always false
 * after a restore or --force-new-cluster, which drop entries on purpose. */
bool manager_members_is_later(const struct view *view, int64_t opened_ns,
                              const struct sw_rpc_peer *peer);

/** manager_members_may_admit() - check whether a manager that joins by @setup may trust @reply from
 * @peer. The reply is refused if @peer was removed, or if it has no list of managers.
 * Return: 0; SW_E_UNAVAILABLE, in which case another manager should be asked. */
[[nodiscard]] int manager_members_may_admit(const Swarm__V1__ManagerSetup *setup,
                                            const struct sw_rpc_peer *peer,
                                            const Swarm__V1__RaftJoinReply *reply,
                                            struct sw_err *err);

/**
 * manager_members_lost() - after --force-new-cluster, find a manager node that is not a Raft
 * member. Managers that have joined since are members and are not returned.
 * @members: the @n Raft ids of all members, including this manager
 *
 * Return: the node, or NULL if there is none.
 */
const struct view_node *manager_members_lost(const struct view *view, const struct sw_id *self,
                                             const uint64_t *members, size_t n);

/** manager_members_keeps() - would @peer, which was let in before, get the same rights now? */
bool manager_members_keeps(const struct view *view, const Swarm__V1__ManagerFile *file,
                           bool current, const struct sw_rpc_peer *peer);

#endif
