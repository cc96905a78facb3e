/* SPDX-License-Identifier: Apache-2.0
 * policy.h - what the managers may ask of this node. See deploy/docs/security.md.
 *
 * Without a file: everything. With one: of all that reaches out of a container, what it names. It is
 * read for each task, so a change counts at once, and one that can't be read lets no task start. */
#ifndef SWARM_AGENT_CONTAINER_POLICY_H
#define SWARM_AGENT_CONTAINER_POLICY_H

#include <stdbool.h>

#include "common/base/err.h"
#include "common/base/ip.h"
#include "swarm/v1/container.pb-c.h"

/**
 * policy_check() - may a task have this container? Blocks for a small file
 * @path: of the policy; NULL or absent: there is none
 * @ctr:  borrowed, its placeholders filled in; NULL: only the file is checked. Binds that the
 *        policy allows only read-only are changed to rprivate.
 *
 * Return: 0; SW_E_INVALID: with the line that would allow it, or the line that is wrong; -errno.
 */
[[nodiscard]] int policy_check(const char *path, Swarm__V1__ContainerConfig *ctr,
                               struct sw_err *err);
/** policy_check_volume_drivers() - may a task use the volume plugins that @c names? @path and the result:
 * see policy_check(). */
[[nodiscard]] int policy_check_volume_drivers(const char *path, const Swarm__V1__ContainerSpec *c,
                                              struct sw_err *err);
/** policy_check_exec() - may a manager run commands in this node's tasks and copy their files?
 * @privileged: the command would have all capabilities. @path and the result: see policy_check(). */
[[nodiscard]] int policy_check_exec(const char *path, bool privileged, struct sw_err *err);
/** policy_check_volume_transfer() - may a manager export, import or move this node's volumes? @path
 * and the result: see policy_check(). */
[[nodiscard]] int policy_check_volume_transfer(const char *path, struct sw_err *err);
/** policy_check_floating_address() - may a manager give this node the address @ip? @path and the result:
 * see policy_check(). */
[[nodiscard]] int policy_check_floating_address(const char *path, struct sw_ip ip,
                                                struct sw_err *err);
/** policy_check_directory() - may a manager write to @directory, as through a bind mount? @path and
 * the result: see policy_check(). */
[[nodiscard]] int policy_check_directory(const char *path, const char *directory,
                                         struct sw_err *err);
/** policy_check_read() - the same for reading @file, which may be a directory. */
[[nodiscard]] int policy_check_read(const char *path, const char *file, struct sw_err *err);

struct container_spec;
/** policy_check_plugin() - may a managed plugin run with @spec, which is borrowed? @remote is the full
 * reference that it was pulled from, or NULL if it was created on this node. @path and
 * the result: see policy_check(). */
[[nodiscard]] int policy_check_plugin(const char *path, const char *remote,
                                      const struct container_spec *spec, struct sw_err *err);

#endif
