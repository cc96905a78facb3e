/* SPDX-License-Identifier: Apache-2.0
 * holders.h - what would keep a primary from giving up its role after its containers have stopped. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DRBD_HOLDERS_H
#define SWARM_AGENT_STORAGE_REPLICATION_DRBD_HOLDERS_H

#include "agent/storage/replication/drbd/device.h"

/** drbd_check_holders() - look for a block device on top of @d, and for another process that has @d or a file
 * below its mount point open. Containers see other paths, and are not found. It reads all of /proc, but
 * does not touch the volume. Return: 0; -EBUSY, with a text that names the holder. */
[[nodiscard]] int drbd_check_holders(const struct drbd_device *d, struct sw_err *err);

#endif
