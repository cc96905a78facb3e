/* SPDX-License-Identifier: Apache-2.0
 * report.h - turn the places into the entries of a node's description. Private to the folder. Pure. */
#ifndef SWARM_AGENT_CLUSTER_MOUNTS_REPORT_H
#define SWARM_AGENT_CLUSTER_MOUNTS_REPORT_H

#include "agent/cluster/mounts/place.h"

/** mount_report_build() - a description that has only `mounts`, the most important first, and the names
 * and contents of `volumes`, sorted by name. Release it with pb_free(). */
Swarm__V1__NodeDescription *mount_report_build(const struct sw_map *places, int64_t now_ns);
/** mount_report_add_remote() - add a copy of the mount point of a network file system to @d, if it fits. */
void mount_report_add_remote(Swarm__V1__NodeDescription *d, const char *point);
/** mount_report_apply() - copy as much of @report into @d as fits, which has all its other members
 * except the images. */
void mount_report_apply(const Swarm__V1__NodeDescription *report, Swarm__V1__NodeDescription *d);
/** mount_report_content() - what @report says about the named @volume. */
Swarm__V1__MountContent mount_report_content(const Swarm__V1__NodeDescription *report,
                                             const char *volume);

#endif
