/* SPDX-License-Identifier: Apache-2.0
 * notes.h - what holds back a service as a whole, such as a paused update. Pure. */
#ifndef SWARM_MANAGER_STATUS_WHY_NOTES_H
#define SWARM_MANAGER_STATUS_WHY_NOTES_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "manager/service/scheduler/inspect.h"
#include "manager/view/view.h"

/** Appends one sentence about @s to @out, in lower case and without a final period, or nothing.
 * The visualizer shows it too, so it must not contain a task's output or the values of labels that
 * swarm does not define. @now_ns: wall clock. */
typedef void service_note(const struct view *v, const struct view_service *s, int64_t now_ns,
                          struct sw_buf *out);

/* In the order in which they are shown; ends with NULL. */
extern service_note *const service_notes[];

/** why_volume_advice() - append to @out, which is empty, the other copies of the volume that a task waits for, and how
 * to continue with other data if its node is down. The task's error has the command that ends the wait. */
void why_volume_advice(const struct view *v, const struct inspect_volume *awaited,
                       struct sw_buf *out);

#endif
