/* SPDX-License-Identifier: Apache-2.0
 * mount_advice.h - what a service should add for a path that is an anonymous volume. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_MOUNT_ADVICE_H
#define SWARM_MANAGER_STATUS_PROBLEMS_MOUNT_ADVICE_H

#include "common/base/buf.h"
#include "common/base/strs.h"
#include "swarm/v1/objects.pb-c.h"

struct view;

/** mount_advice_has_slots() - true if each slot needs a volume, because replicas on one node would share one. */
bool mount_advice_has_slots(const Swarm__V1__ServiceSpec *spec);

/** mount_advice_describe() - append the mount of a named volume at @target, in the syntax of a stack file if
 * @spec is from one, and the label as the alternative. A path that has a special meaning for a shell or a
 * terminal is not inserted.
 * @advised: the volumes that were advised for other paths; this one is added
 * Return: the volume's name with the prefix of its stack, but without a slot; borrowed from @advised. */
const char *mount_advice_describe(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                  const char *target, struct sw_strs *advised, struct sw_buf *out);

#endif
