/* SPDX-License-Identifier: Apache-2.0
 * space.h - the free blocks and inodes of one file system, and the limits that they have crossed. */
#ifndef SWARM_AGENT_BASE_DISK_SPACE_H
#define SWARM_AGENT_BASE_DISK_SPACE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/err.h"

enum disk_resource { DISK_BYTES, DISK_INODES, DISK_RESOURCES };

/* In ascending order. Each level is left only some way below the limit at which it begins. */
enum disk_level {
    DISK_FINE,
    DISK_FILLING,   /* the threshold is reached */
    DISK_FULL,      /* users other than root have almost nothing left */
    DISK_EXHAUSTED, /* neither has root, and the file system holds the node's state */
};

struct disk_amount {
    uint64_t total;     /* used plus available, as in df(1); 0: there is no fixed limit */
    uint64_t available; /* to a user other than root */
    enum disk_level level;
    uint64_t temporary; /* see disk_add_temporary() */
};

struct disk_space {
    struct disk_amount of[DISK_RESOURCES];
};

struct disk_query {
    const char *path;
    bool holds_state;
    unsigned threshold_percent; /* 100: none */
};

/**
 * disk_space_measure() - measure the file system of @q->path; this may hang
 * @space: the previous result, or zeroed; replaced on success
 *
 * A read-only file system is always DISK_FINE, since nothing can fill it.
 * Return: 0; -errno. syscalls: statfs, fallocate
 */
[[nodiscard]] int disk_space_measure(const struct disk_query *q, struct disk_space *space,
                                     struct sw_err *err);
/** disk_add_temporary() - announce that up to @amount of @r on @device is used only for a while, so that it does not
 * cause DISK_FILLING. Add the negative amount once it is free again. Any thread. */
void disk_add_temporary(dev_t device, enum disk_resource r, int64_t amount);
/** disk_percent() - how much of @a is used, rounded up as by df(1); 0 without a limit. Pure. */
unsigned disk_percent(const struct disk_amount *a);

#endif
