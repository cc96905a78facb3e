/* SPDX-License-Identifier: Apache-2.0
 * restored.h - what keeps tasks from starting without their data after a restore. Pure. */
#ifndef SWARM_MANAGER_VOLUME_RESTORED_H
#define SWARM_MANAGER_VOLUME_RESTORED_H

#include "manager/view/txn.h"
#include "manager/volume/record.h"
#include "swarm/v1/restore.pb-c.h"

/** volume_restored_bind() - bind the slots to the volumes that "snapshot restore" has put on new nodes with the
 * plan @r. These nodes must exist. A slot that could only share the copy of another one is bound to a lost copy,
 * so it waits until a user chooses one. */
void volume_restored_bind(const struct view *v, const Swarm__V1__Restore *r, int64_t now_ns,
                          struct txn *x);
/** volume_restored_add_user() - add @slot to the users of @copy, which belongs to such a plan. */
void volume_restored_add_user(Swarm__V1__VolumeCopy *copy, struct volume_slot slot);
/** volume_restored_is_unused() - true if @copy (may be NULL) is one of them, and no task has run with it
 * yet. Its slots then wait for it, whatever their policy is. */
bool volume_restored_is_unused(const struct view *v, const Swarm__V1__VolumeCopy *copy);

/** volume_restored_needs_request() - true if @t has the policy "wait", and was created before a restore of
 * the store or within a week after it. No volume is then created for it unless a user asks for that. */
bool volume_restored_needs_request(const struct view *v, const struct view_task *t);
/** volume_restored_require_volumes() - the store is being restored. Make the nodes reject those tasks
 * that were about to create a volume: with the policy "wait" if it does not exist, and otherwise if it has
 * been moved away. It reads all tasks. */
void volume_restored_require_volumes(const struct view *v, struct txn *x);

/* For placement.c. @n is the need of q->task for one of its volumes (placement.h). */
struct volume_need;
struct volume_question;
struct volume_tracker;

/** volume_restored_has_unbound_writer() - true if the task only reads the wanted copy, whose writer has had no
 * task since a restore. */
bool volume_restored_has_unbound_writer(const struct volume_question *q,
                                        const struct volume_need *n);
/** volume_restored_was_found() - true if a restored store has learned of @copy from its node, and the service has
 * had no task there yet. The backup then has the constraints for the former node. */
bool volume_restored_was_found(const struct volume_question *q, const Swarm__V1__VolumeCopy *copy);
/** volume_restored_has_lost_run() - true if the slot's last run with the wanted copy was before a restore, and
 * only the node's list of writers shows it. */
bool volume_restored_has_lost_run(const struct volume_question *q, const struct volume_need *n);
/** volume_restored_has_run_elsewhere() - true if a node has reported a run of the slot that a restore has lost, on
 * another copy than @bound. */
bool volume_restored_has_run_elsewhere(const struct volume_question *q, const struct volume_need *n,
                                       const Swarm__V1__VolumeCopy *bound);
/**
 * volume_restored_awaits_report() - whether an unbound slot may have run after the backup was taken, on a machine
 * that has not reported since the restore or that the backup does not know
 * @is_required: the slot must have the existing data, so that it cannot just share the copy of another replica
 * @out:         if so, the need with which the task waits for out->wait_ns from the restore; borrows like @n
 */
bool volume_restored_awaits_report(const struct volume_tracker *t, const struct volume_question *q,
                                   const struct volume_need *n, bool is_required,
                                   struct volume_need *out);

#endif
