/* SPDX-License-Identifier: Apache-2.0
 * disk.h - the simulated disk of a manager.
 *
 * It replaces libraft's file backend. A write is durable when it has completed. Of the writes that
 * are pending at a crash, any prefix may have reached the disk, including part of one append. The
 * manager's small files are real files in a temporary directory, and every fsync() is a point at
 * which the process can crash. */
#ifndef SWARM_TESTS_SIM_SYSTEM_DISK_H
#define SWARM_TESTS_SIM_SYSTEM_DISK_H

#include "tests/sim/system/machine.h"

enum disk_space {
    DISK_PLENTY,
    DISK_LOW, /* below the manager's reserve, but writes succeed */
    DISK_FULL
};

struct disk *disk_new(int64_t latency_ns);
/** disk_clone() - a new disk with the durable contents of @d. */
struct disk *disk_clone(const struct disk *d);
/** disk_recover() - append a configuration in which @member is the only voter. */
void disk_recover(struct disk *d, uint64_t member, const char *address);
/** disk_set_latency() - the typical duration of a write; 0 restores that of disk_new(). */
void disk_set_latency(struct disk *d, int64_t latency_ns);
void disk_set_space(struct disk *d, enum disk_space space);
/** disk_crash() - the process that used it has been killed. */
void disk_crash(struct disk *d);
/** disk_take_failures() - the number of writes that have failed since the last call. */
unsigned disk_take_failures(struct disk *d);
/** disk_last_index() - the index of the last durable entry of the Raft log or its snapshot. */
uint64_t disk_last_index(const struct disk *d);

#endif
