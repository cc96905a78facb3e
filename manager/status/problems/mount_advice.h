/* SPDX-License-Identifier: Apache-2.0
 * mount_advice.h - what a service should add for a path that is an anonymous volume. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_MOUNT_ADVICE_H
#define SWARM_MANAGER_STATUS_PROBLEMS_MOUNT_ADVICE_H

#include "common/base/buf.h"
#include "swarm/v1/objects.pb-c.h"

/** mount_advice_describe() - append the mount of a named volume at @target, in the syntax of a stack file if
 * @spec is from one, and the label as the alternative. The text begins with "add". A path that has a special
 * meaning for a shell or a terminal is not inserted. */
void mount_advice_describe(const Swarm__V1__ServiceSpec *spec, const char *target,
                           struct sw_buf *out);

#endif
