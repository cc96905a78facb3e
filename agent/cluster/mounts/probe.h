/* SPDX-License-Identifier: Apache-2.0
 * probe.h - find out whether one path holds data. These functions block, and on a network file system
 * they may never return. Any thread. syscalls: statx, getdents64, readlink */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_PROBE_H
#define SWARM_AGENT_CLUSTER_MOUNTS_PROBE_H

#include <stdbool.h>
#include <stdio.h>

#include "common/base/strs.h"
#include "swarm/v1/objects.pb-c.h"

#define MOUNT_CONTENT(x) SWARM__V1__MOUNT_CONTENT__MOUNT_##x

struct mount_probe {
    char *path;
    /* For a slot volume, in nanoseconds since 1970: */
    int64_t created_ns;
    int64_t started_ns; /* of its container; 0 if that is not known */
    size_t max_entries; /* to read; the content is unknown if that is not enough */
    bool of_project;    /* for a named volume */
    /* For a path of the host, as paths in the container: */
    char *target; /* NULL: no checksum is wanted */
    struct sw_strs mount_points;

    /* The result: */
    Swarm__V1__MountContent content;
    bool remote;
    bool is_file;
    bool has_logs;  /* see project_compare() */
    size_t entries; /* that were read */
    bool has_checksum;
    uint64_t checksum;
};

/** mount_probe_named() - any entry counts as data, except sockets, FIFOs, "lost+found", Python's bytecode and the unchanged files of a Compose project. */
void mount_probe_named(struct mount_probe *p);
/** mount_probe_host_path() - as for a directory, but it may also be a file or a device. A path on a network file
 * system is only reported as remote.
 *
 * The checksum covers the name, mode, size, mtime and ctime of each file, and the name of each empty directory. It
 * leaves out sockets, FIFOs, bytecode and empty mount points. There is none after an error, beyond a limit, or if another
 * file system is mounted below the path. */
void mount_probe_host_path(struct mount_probe *p);
/** mount_probe_slot() - only a file or a symbolic link counts that was not just copied from the image. */
void mount_probe_slot(struct mount_probe *p);

/** mount_is_remote() - true if @path is on a network or cluster file system according to @mountinfo,
 * which is borrowed and read to its end. Source: proc_pid_mountinfo(5). */
bool mount_is_remote(FILE *mountinfo, const char *path);
/** mount_list_remote() - likewise, set the empty @out to at most 32 mount points below which every path is remote.
 * It does not wait for any of them. */
void mount_list_remote(FILE *mountinfo, struct sw_strs *out);

#endif
