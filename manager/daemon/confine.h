/* SPDX-License-Identifier: Apache-2.0
 * confine.h - what is left to whoever takes a manager process over: its own files and sockets. */
#ifndef SWARM_MANAGER_DAEMON_CONFINE_H
#define SWARM_MANAGER_DAEMON_CONFINE_H

#include "common/base/err.h"

/** manager_confine() - no other program, process or namespace, and no system call that a manager does
 * not need; those fail with ENOSYS. For ever; call it before the first thread. Return: 0; -errno. */
int manager_confine(struct sw_err *err);

#endif
