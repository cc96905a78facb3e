/* SPDX-License-Identifier: Apache-2.0
 * confine.h - the seccomp filter of swarm-manager, which limits what an attacker can do with a
 * compromised manager process. */
#ifndef SWARM_MANAGER_DAEMON_CONFINE_H
#define SWARM_MANAGER_DAEMON_CONFINE_H

#include "common/base/err.h"

/** manager_confine() - forbid executing programs, creating processes or namespaces, and every other
 * system call that a manager does not need. They fail with ENOSYS. This cannot be undone. Call it
 * before the first thread is created.
 *
 * Return: 0; -errno. */
[[nodiscard]] int manager_confine(struct sw_err *err);

#endif
