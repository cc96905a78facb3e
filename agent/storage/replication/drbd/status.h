/* SPDX-License-Identifier: Apache-2.0
 * status.h - the state of DRBD's devices, from /proc/drbd. Any thread. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_DRBD_STATUS_H
#define SWARM_AGENT_STORAGE_REPLICATION_DRBD_STATUS_H

#include "agent/storage/replication/decision/decision.h"
#include "common/base/buf.h"
#include "common/base/err.h"

#define DRBD_COUNTER_KIB ((uint64_t)1 << 31)

struct drbd_status {
    unsigned minor;
    bool exists;
    bool changing; /* its disk is being attached, or its line was not understood */
    bool primary;
    bool suspended;
    enum replica_link link;
    enum replica_disk disk;
    enum replica_disk peer_disk;
    bool syncing;
    bool verifying;
    unsigned synced_percent; /* of either */
    uint64_t left_kib;       /* that either has yet to read */
    uint64_t left_unit_kib;  /* how exact that is */
    uint64_t marked_kib;     /* in the bitmap */
    uint64_t in_flight_kib;  /* an upper bound of what the peer has yet to acknowledge */
    bool uses_disk;          /* a request has yet to be completed by the local disk */
    /* These wrap around at DRBD_COUNTER_KIB. */
    uint64_t network_kib; /* sent and received since the last "drbdsetup connect" */
    uint64_t written_kib;
    uint64_t read_kib;
};

/** drbd_status_read() - append /proc/drbd to @text; nothing if the module is not loaded. It does not
 * wait for any I/O, so the event loop may call it. Return: 0; -errno. */
[[nodiscard]] int drbd_status_read(struct sw_buf *text, struct sw_err *err);

/** drbd_status_next() - parse the next device in *@text, and advance it. Return: false at the end.
 * Source: Linux, drivers/block/drbd/drbd_proc.c. */
bool drbd_status_next(const char **text, struct drbd_status *out);

/** drbd_status_find() - the device @minor in @text; all zero if it does not exist. */
struct drbd_status drbd_status_find(const char *text, unsigned minor);

#endif
