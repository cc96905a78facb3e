/* SPDX-License-Identifier: Apache-2.0
 * status.h - the state of DRBD's devices, from /proc/drbd. Any thread. */
#ifndef SWARM_AGENT_REPLICATION_DRBD_STATUS_H
#define SWARM_AGENT_REPLICATION_DRBD_STATUS_H

#include "agent/replication/decision/decision.h"
#include "common/base/buf.h"
#include "common/base/err.h"

struct drbd_status {
    unsigned minor;
    bool exists;
    bool changing; /* its disk is being attached, or its line was not understood */
    bool primary;
    bool suspended;
    enum replica_link link;
    enum replica_disk disk;
    enum replica_disk peer_disk;
    unsigned synced_percent; /* of the resynchronization in progress */
};

/** drbd_status_read() - append /proc/drbd to @text; nothing if the module is not loaded. It does not
 * wait for any I/O, so the event loop may call it. Return: 0; -errno. */
int drbd_status_read(struct sw_buf *text, struct sw_err *err);

/** drbd_status_next() - parse the next device in *@text, and advance it. Return: false at the end.
 * Source: Linux, drivers/block/drbd/drbd_proc.c. */
bool drbd_status_next(const char **text, struct drbd_status *out);

/** drbd_status_find() - the device @minor in @text; all zero if it does not exist. */
struct drbd_status drbd_status_find(const char *text, unsigned minor);

#endif
