/* SPDX-License-Identifier: Apache-2.0
 * paths.h - which paths of a build context a Dockerfile may read. No I/O. */
#ifndef SWARM_COMMON_DOCKERFILE_PATHS_H
#define SWARM_COMMON_DOCKERFILE_PATHS_H

#include "common/dockerfile/stage.h"

/** stages_paths() - the paths that the needed stages read from a context, written as in COPY. An
 * empty @out means everything. @from is the value of --from, or "" for the build context.
 * Return: false if they do not read that context. */
bool stages_paths(const struct dockerfile *file, const struct stages *stages, const char *from,
                  struct sw_strs *out);
/** instruction_paths() - like stages_paths(), for one instruction. @x expands its arguments; NULL if
 * they are already expanded. @all is set if the instruction may read any path. */
void instruction_paths(const struct instruction *in, const struct expand *x, const char *from,
                       struct sw_strs *out, bool *all);

#endif
