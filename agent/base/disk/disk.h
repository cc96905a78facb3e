/* SPDX-License-Identifier: Apache-2.0
 * disk.h - watch the free space of the file systems that hold the node's state and volumes.
 *
 * Loop thread only. */
#ifndef SWARM_AGENT_BASE_DISK_DISK_H
#define SWARM_AGENT_BASE_DISK_DISK_H

#include "swarm/v1/dispatcher.pb-c.h"

#define DISK_PATIENCE_CHECKS 3 /* after so many further checks, a job counts as hanging */

struct disk_monitor; /* opaque */
struct disk_places;
struct uv_loop_s;

struct disk_monitor_options {
    struct uv_loop_s *loop;     /* borrowed */
    const char *state_dir;      /* borrowed */
    unsigned threshold_percent; /* of "disk-filling"; 100 turns that problem off */
    /** list_volumes() - call disk_places_add_volume() of places.h for each volume. */
    void (*list_volumes)(void *arg, struct disk_places *places);
    /** on_usage() - disk_monitor_usage() has changed by more than a thousandth of a file system. */
    void (*on_usage)(void *arg);
    /** on_judged() - the problems have been brought up to date. */
    void (*on_judged)(void *arg);
    void *arg;
};

/** disk_monitor_new() - @o is copied. Release the result with disk_monitor_free(). */
struct disk_monitor *disk_monitor_new(const struct disk_monitor_options *o);
/** disk_monitor_free() - does not wait for jobs that are still running. @m may be NULL. */
void disk_monitor_free(struct disk_monitor *m);
/** disk_monitor_check() - start a measurement. Call it every few seconds. */
void disk_monitor_check(struct disk_monitor *m);
/** disk_monitor_usage() - the latest measurements; only the file systems are filled in. One that cannot be
 * measured has a size of 0. Release the result with pb_free(). */
Swarm__V1__NodeUsage *disk_monitor_usage(const struct disk_monitor *m);

#endif
