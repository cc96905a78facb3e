/* SPDX-License-Identifier: Apache-2.0
 * reboot.h - record which tasks a reboot of their node has interrupted (private to the folder).
 *
 * The stored state of such a task is still RUNNING. It is marked as restarting before the node is
 * registered, so that it never counts as healthy on a ready node, and so that the node's first
 * assignment already says whether the task must wait for its dependencies. The same holds for a
 * status RUNNING from before the reboot that has not been stored yet. */
#ifndef SWARM_MANAGER_DISPATCHER_REBOOT_H
#define SWARM_MANAGER_DISPATCHER_REBOOT_H

#include <stdbool.h>

struct session;

/**
 * reboot_mark_tasks() - take SessionRequest.restarting from the request of @s, and write its tasks
 * @s: has no write in progress
 *
 * Return: false if there is nothing to write. Otherwise the registration must not go on:
 * register_node() is called when the write has succeeded, and the session is closed if it fails.
 */
bool reboot_mark_tasks(struct session *s);

#endif
