/* SPDX-License-Identifier: Apache-2.0
 * restore_hold.h - the tasks that a restored cluster does not place yet (view/resource/holds.h). Pure. */
#ifndef SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_RESTORE_HOLD_H
#define SWARM_MANAGER_SERVICE_SCHEDULER_POLICY_RESTORE_HOLD_H

#include "common/base/buf.h"
#include "manager/view/resource/holds.h"

/** restore_hold_applies() - true if @t must wait, with the reason for its status appended to @why. */
bool restore_hold_applies(const struct view *v, const struct view_task *t, struct sw_buf *why);
/** restore_hold_uses_storage() - true if @spec has a volume of a plugin, or one that mounts a device or
 * a server. @spec may be NULL. */
bool restore_hold_uses_storage(const Swarm__V1__TaskSpec *spec);
/** restore_hold_lacks() - true if the task of @s in @slot would use the data of @m. @node is the key of
 * the node for a global service, and otherwise 0. */
bool restore_hold_lacks(const struct view *v, const Swarm__V1__MissingVolume *m,
                        const struct view_service *s, uint64_t slot, uint64_t node);
/** restore_hold_subject() - append "volume NAME", "bind mount PATH" or "anonymous volume at PATH". */
void restore_hold_subject(const Swarm__V1__MissingVolume *m, struct sw_buf *out);

#endif
