/* SPDX-License-Identifier: Apache-2.0
 * data_mount.h - which mounts can hold a service's data. The leader and the node agent must agree on
 * that. Pure.
 *
 * This is decided from the specification alone. Only a node can tell whether the source of a bind mount
 * is a socket or a device with an unusual name, and whether it is empty (NodeMount). */
#ifndef SWARM_PROTO_DATA_MOUNT_H
#define SWARM_PROTO_DATA_MOUNT_H

#include <stdbool.h>

#include "swarm/v1/objects.pb-c.h"

enum data_mount_kind {
    DATA_MOUNT_NONE,       /* tmpfs, an image, or a path of the system */
    DATA_MOUNT_NAMED,      /* a directory that the local driver keeps on one node */
    DATA_MOUNT_REPLICATED, /* a volume with two synchronous copies */
    DATA_MOUNT_ANONYMOUS,  /* a volume that belongs to one task */
    DATA_MOUNT_BIND,       /* a path of the host */
    DATA_MOUNT_FOLDER,     /* a volume with the options type=none and o=bind */
    DATA_MOUNT_EXTERNAL,   /* a plugin's volume, or one with other options, such as NFS */
};

/** data_mount_option() - the value of the driver option @key, borrowed from @m; "" if it is absent. */
const char *data_mount_option(const Swarm__V1__Mount *m, const char *key);

/** data_mount_kind() - what @m mounts, whether or not it is read-only. */
enum data_mount_kind data_mount_kind(const Swarm__V1__Mount *m);

/** data_mount_host_path() - the path on the host for DATA_MOUNT_BIND and DATA_MOUNT_FOLDER, borrowed
 * from @m; NULL for other kinds. */
const char *data_mount_host_path(const Swarm__V1__Mount *m);

/** data_mount_is_system_path() - true if the host's @path belongs to the kernel, the operating system
 * or a container engine, or is named like a socket. */
bool data_mount_is_system_path(const char *path);

#endif
