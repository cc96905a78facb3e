/* SPDX-License-Identifier: Apache-2.0
 * layout.h - what an owner must know to put files into the volumes of its container. Loop thread only. */
#ifndef SWARM_AGENT_CONTAINER_LAYOUT_H
#define SWARM_AGENT_CONTAINER_LAYOUT_H

#include "agent/container/ctr.h"

/** ctr_with_layout() - call @visit with the specification of the sandbox, which is borrowed. Its first mounts
 * correspond to those of the configuration. In CTR_AWAITING_FILES, the volumes are created first.
 * Return: the result of @visit; < 0 as for the prepare operation. */
[[nodiscard]] int ctr_with_layout(struct ctr *ctr,
                                  int (*visit)(void *arg, const struct container_spec *spec,
                                               struct sw_err *err),
                                  void *arg, struct sw_err *err);

#endif
