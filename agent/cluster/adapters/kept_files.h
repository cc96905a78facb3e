/* SPDX-License-Identifier: Apache-2.0
 * kept_files.h - report the project volumes in which files of a task were kept aside. Loop thread only. */
#ifndef SWARM_AGENT_CLUSTER_ADAPTERS_KEPT_FILES_H
#define SWARM_AGENT_CLUSTER_ADAPTERS_KEPT_FILES_H

struct sw_work;
struct uv_loop_s;
struct volumes;
struct worker;

/** kept_files_review() - set or clear the problem "kept-files". It costs one lstat(2) for each project
 * volume of the node's tasks. @job: NULL, or the search in progress, which the caller abandons at its end. */
void kept_files_review(struct sw_work **job, struct uv_loop_s *loop, struct worker *w,
                       const struct volumes *volumes);

#endif
