/* SPDX-License-Identifier: Apache-2.0
 * node_mounts.h - read what a node has found in the paths of its host and in the anonymous volumes
 * that its tasks write to. agent/cluster/mounts/README.md says what is listed, and when. Pure.
 *
 * A path without an entry is unknown, not empty. The entries are untrusted, and may be outdated by some
 * minutes. Results are borrowed from the view, and a search is linear in the node's entries. */
#ifndef SWARM_MANAGER_VOLUME_NODE_MOUNTS_H
#define SWARM_MANAGER_VOLUME_NODE_MOUNTS_H

#include "manager/view/view.h"

#define MOUNT_CONTENT(x) SWARM__V1__MOUNT_CONTENT__MOUNT_##x

/** node_mounts_are_reported() - false if @n, which may be NULL, runs a version that reports none. */
bool node_mounts_are_reported(const Swarm__V1__Node *n);
/** node_mounts_are_truncated() - true if @n has more entries than it can report. */
bool node_mounts_are_truncated(const Swarm__V1__Node *n);
/** node_mount_at() - the entry @i of @n, which may be NULL. Return: NULL after the last. */
const Swarm__V1__NodeMount *node_mount_at(const Swarm__V1__Node *n, size_t i);

/** node_mount_of_path() - an entry of any service for @host_path, whose templates are expanded. Return: NULL if
 * there is none. */
const Swarm__V1__NodeMount *node_mount_of_path(const Swarm__V1__Node *n, const char *host_path);
/** node_mount_of_target() - the entry for the path of the host that @service mounts at @target. One of a
 * task that has not ended is preferred. Return: NULL if there is none. */
const Swarm__V1__NodeMount *node_mount_of_target(const Swarm__V1__Node *n, const char *service,
                                                 const char *target);

/** node_mount_is_not_local() - true if @m is known to keep no data on its node, because it is a socket, a
 * device or on a network file system. False for NULL. */
bool node_mount_is_not_local(const Swarm__V1__NodeMount *m);
/** node_mount_is_anonymous_data() - true if @m is an anonymous volume to which a task has written. */
bool node_mount_is_anonymous_data(const Swarm__V1__NodeMount *m);

#endif
