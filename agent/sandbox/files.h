/* SPDX-License-Identifier: Apache-2.0
 * files.h - a container's files that are only in memory. */
#ifndef SWARM_AGENT_SANDBOX_FILES_H
#define SWARM_AGENT_SANDBOX_FILES_H

#include "agent/sandbox/container.h"

#define FILES_NAME "%zu" /* of a file in there: its place in container_spec.files */

/**
 * files_mount() - put them into a file system of their own that is mounted nowhere
 * @out: returned, close(2) it; -1: the container has none
 *
 * It ends with the last descriptor, or with the container that has it mounted: no name of this
 * machine leads to it. syscalls: fsopen, fsconfig, fsmount, fchown, fchmod
 * Return: 0 or -errno.
 */
int files_mount(const struct container_spec *spec, int *out, struct sw_err *err);

/**
 * files_rewrite() - new contents for the files of a container that is made or runs
 * @files: borrowed; those of its specification, in that order
 *
 * They stay the same files, so one that is read at this very moment may be part old, part new.
 * Those that have their content already are not touched.
 * Return: 0; SW_E_UNSUPPORTED: its shim is of a version that does not keep them; -errno.
 */
int files_rewrite(const struct container *c, const struct container_file *files, size_t n,
                  struct sw_err *err);

#endif
