/* SPDX-License-Identifier: Apache-2.0
 * node_mounts.h - read what a node has found in the paths of its host that its tasks write to.
 * agent/cluster/mounts/README.md says what is listed, and when. Pure.
 *
 * A path without an entry is unknown, not empty. The entries are untrusted, and may be outdated by some
 * minutes. Results are borrowed from the view. A description that 1.9 has stored may have entries
 * without a host_path, for anonymous volumes. */
#ifndef SWARM_MANAGER_VOLUME_NODE_MOUNTS_H
#define SWARM_MANAGER_VOLUME_NODE_MOUNTS_H

#include "manager/view/view.h"

#define MOUNT_CONTENT(x) SWARM__V1__MOUNT_CONTENT__MOUNT_##x

/** node_mounts_are_truncated() - true if @n has more entries than it can report. */
bool node_mounts_are_truncated(const Swarm__V1__Node *n);
/** node_mount_at() - the entry @i of @n, which may be NULL. Return: NULL after the last that belongs to a task. */
const Swarm__V1__NodeMount *node_mount_at(const Swarm__V1__Node *n, size_t i);
/** node_mount_or_former_at() - likewise, but continues with the folders that former tasks have written. */
const Swarm__V1__NodeMount *node_mount_or_former_at(const Swarm__V1__Node *n, size_t i);

/** node_mount_may_have_data() - true unless @m is known to be empty, special, remote or unchanged. */
bool node_mount_may_have_data(const Swarm__V1__NodeMount *m);

#endif
