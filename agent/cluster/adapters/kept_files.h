/* SPDX-License-Identifier: Apache-2.0
 * kept_files.h - report the project volumes in which files of a task were kept aside. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_KEPT_FILES_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_KEPT_FILES_H

#include "common/base/map.h"
#include "common/base/strs.h"

struct uv_loop_s;
struct volumes;
struct worker;

struct kept_files_state {   /* {0} is a new one. The members are private. */
    struct sw_map searches; /* that have not ended */
    struct sw_strs found;   /* the volumes that were reported last */
};

/** kept_files_review() - set or clear the problem "kept-files". It costs one lstat(2) for each project
 * volume of the node's tasks. A volume on which that blocks keeps its last result. */
void kept_files_review(struct kept_files_state *k, struct uv_loop_s *loop, struct worker *w,
                       const struct volumes *volumes);
void kept_files_fini(struct kept_files_state *k);

#endif
