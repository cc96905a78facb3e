/* SPDX-License-Identifier: Apache-2.0
 * skeleton.h - the lowest layer of every container: the places everything is mounted on.
 *
 * Without it dev, proc, sys and three files in etc are made in each container's upper layer when
 * its image lacks them, and removed with it: the larger part of what creating a container costs on
 * a journaling file system. As it is the lowest, whatever an image has at these paths (an entry, a
 * link, a whiteout, an opaque directory) hides it, and a container's own upper layer is never
 * written to it. Private to agent/sandbox. */
#ifndef SWARM_AGENT_SANDBOX_SKELETON_H
#define SWARM_AGENT_SANDBOX_SKELETON_H

#include "common/base/err.h"

/** skeleton_make() - make the layer at @path; what is there already stays. Return: 0 or -errno. */
[[nodiscard]] int skeleton_make(const char *path, struct sw_err *err);

#endif
