/* SPDX-License-Identifier: Apache-2.0
 * restore.h - the managers' part of "swarm snapshot restore". README.md has the steps. Pure.
 *
 * Each step adds its changes to @x. Except for restore_convert(), they are one transaction. */
#ifndef SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_RESTORE_H
#define SWARM_MANAGER_BACKUP_CLUSTER_RESTORE_RESTORE_H

#include "common/base/buf.h"
#include "manager/view/resource/holds.h"
#include "manager/view/resource/resource.h"

#define RESTORE_VOLUME(x) SWARM__V1__RESTORE_VOLUME__STATE__##x

/** restore_get() - the record, borrowed; NULL if the cluster was not created by a restore. */
const Swarm__V1__Restore *restore_get(const struct view *v);
/** restore_former_node() - the node of the backup with @id, borrowed; NULL if there is none. */
Swarm__V1__FormerNode *restore_former_node(const Swarm__V1__Restore *r, const char *id);
/** restore_mounts_template() - true if @s has a mount whose template gives @name for a global task on
 * @node. */
bool restore_mounts_template(const struct view_service *s, const Swarm__V1__FormerNode *node,
                             const char *name);
/** restore_edit() - a copy of the record, to release with pb_free().
 * Return: 0; SW_E_PRECONDITION if no restore is in progress. */
[[nodiscard]] int restore_edit(const struct view *v, Swarm__V1__Restore **out, struct sw_err *err);

/** restore_convert() - remove the nodes from the state of a backup, with all that refers to them, and
 * hold everything. No control loop may run until all of @x is applied. */
void restore_convert(const struct view *v, const char *backup_id, int64_t now_ns, struct txn *x);

/**
 * restore_plan() - choose a replacement for each former node, and a node and name for each volume
 * @given: borrowed. Its volumes are the manifest's. Its nodes are the user's choices: the hostname or ID
 *         of a former node in `hostname`, with a `replacement`.
 *
 * It can be repeated, and gives the same plan for the same nodes.
 * Return: 0; SW_E_INVALID; SW_E_PRECONDITION.
 */
[[nodiscard]] int restore_plan(const struct view *v, const Swarm__V1__Restore *given, struct txn *x,
                               struct sw_err *err);

/** restore_install_path() - the path of the host to which the files of @volume, an entry of the plan, are to be
 * moved; borrowed. Return: NULL if they stay in the volume. */
const char *restore_install_path(const Swarm__V1__RestoreVolume *volume);
/** restore_note_installed() - that was done for the bind mount @name of the former node @node_id.
 * Return: 0; SW_E_INVALID; SW_E_PRECONDITION. */
[[nodiscard]] int restore_note_installed(const struct view *v, const char *node_id,
                                         const char *name, struct txn *x, struct sw_err *err);

/** restore_finish() - the data of plan number @generation is on the nodes: label them, bind the slots
 * to their volumes and release the tasks. Return: 0; SW_E_PRECONDITION. */
[[nodiscard]] int restore_finish(const struct view *v, uint32_t generation, int64_t now_ns,
                                 struct txn *x, struct sw_err *err);

/** restore_release() - release the @n holds with @names, or without names all but that of missing data.
 * Return: 0, also if they are not held; SW_E_INVALID; SW_E_PRECONDITION before restore_finish(),
 * except for HOLD_EGRESS alone. */
[[nodiscard]] int restore_release(const struct view *v, char *const *names, size_t n, struct txn *x,
                                  struct sw_err *err);

/** restore_problem() - append what is held and what to do. Return: since when, in ns; 0 if nothing is. */
int64_t restore_problem(const struct view *v, struct sw_buf *text);

#endif
