/* SPDX-License-Identifier: Apache-2.0
 * other_mounts.h - data that no move takes along: paths of the host. Private to this folder. */
#ifndef SWARM_MANAGER_STORAGE_MOVE_OTHER_MOUNTS_H
#define SWARM_MANAGER_STORAGE_MOVE_OTHER_MOUNTS_H

#include "common/base/err.h"
#include "manager/view/view.h"

/**
 * other_mounts_check() - check that @s leaves no such data behind on @node
 * @t: its task there, or NULL
 *
 * A path of the host counts unless it is read-only, declared disposable or shared, or known to be empty, unchanged
 * or on a network file system. Folders (manager/volume/folder.h) are left to plan_check_users().
 * Return: 0; SW_E_PRECONDITION, naming the mount and the label that gives it up.
 */
int other_mounts_check(const struct view *v, const struct view_node *node,
                       const struct view_service *s, const struct view_task *t, struct sw_err *err);

#endif
