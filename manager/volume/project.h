/* SPDX-License-Identifier: Apache-2.0
 * project.h - the volumes of "swarm deploy": copies without data, and groups. See project.c. Pure. */
#ifndef SWARM_MANAGER_VOLUME_PROJECT_H
#define SWARM_MANAGER_VOLUME_PROJECT_H

#include "common/base/strs.h"
#include "manager/volume/record.h"

/** volume_mount_is_of_project() - true if @m is a project mount (common/rules/service/project_files.h). */
bool volume_mount_is_of_project(const Swarm__V1__Mount *m);
/** volume_is_of_project() - true if @spec (may be NULL) has a project mount of the volume @name. */
bool volume_is_of_project(const Swarm__V1__TaskSpec *spec, const char *name);
/** volume_record_is_of_project() - true if that holds for a service that uses or has left one of the copies. */
bool volume_record_is_of_project(const struct view *v, const Swarm__V1__Volume *record);

/** volume_project_has_no_data() - true if the copy of @name on @node has nothing but the project's files. */
bool volume_project_has_no_data(const struct view *v, const struct view_node *node,
                                const char *name);
/** volume_project_is_unwritten() - true if @name is a project volume of @spec, and no recorded copy has data. */
bool volume_project_is_unwritten(const struct view *v, const Swarm__V1__TaskSpec *spec,
                                 const char *name);
/** volume_project_is_empty() - true if this report of a project volume lets tasks run elsewhere. */
bool volume_project_is_empty(const Swarm__V1__NodeVolume *reported);
/** volume_project_update() - set @copy->no_data of a project volume from the report of its node, which must exist. */
void volume_project_update(const struct view *v, const Swarm__V1__Volume *record,
                           Swarm__V1__VolumeCopy *copy);
/** volume_project_is_recreated() - true if a task may have created the volume again, after its node deleted @copy. */
bool volume_project_is_recreated(const struct view *v, const Swarm__V1__Volume *record,
                                 const Swarm__V1__VolumeCopy *copy);
/** volume_project_settled_ns() - the time by which @node will have reported what was written to the volume @name by
 * the predecessors of the pending @task and by other stopped tasks. INT64_MAX if that is not known yet.
 * @awake_ns: since when this leader can receive reports. */
int64_t volume_project_settled_ns(const struct view_node *node, const char *name,
                                  const struct view_task *task, int64_t awake_ns);

bool volume_group_exists(const Swarm__V1__ServiceSpec *spec);
/** volume_group_names() - append the volumes of the group of @spec to @out, if it has one. */
void volume_group_names(const Swarm__V1__ServiceSpec *spec, struct sw_strs *out);
/** volume_project_may_be_left() - true if @copy (may be NULL) has only a project's files, and the group of @spec has
 * no data on its node. */
bool volume_project_may_be_left(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                const Swarm__V1__Volume *record, const Swarm__V1__VolumeCopy *copy);

#endif
