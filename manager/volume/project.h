/* SPDX-License-Identifier: Apache-2.0
 * project.h - the volumes of "swarm deploy", and its groups of services. Pure. */
#ifndef SWARM_MANAGER_VOLUME_PROJECT_H
#define SWARM_MANAGER_VOLUME_PROJECT_H

#include "common/base/strs.h"
#include "manager/volume/record.h"

/** volume_mount_is_of_project() - true if @m is a project mount (common/rules/service/project_files.h). */
bool volume_mount_is_of_project(const Swarm__V1__Mount *m);
/** volume_is_of_project() - true if @spec (may be NULL) has a project mount of the volume @name. */
bool volume_is_of_project(const Swarm__V1__TaskSpec *spec, const char *name);
/** volume_project_is_unwritten() - true if @name is a project volume of @spec, and no recorded copy has data. */
bool volume_project_is_unwritten(const struct view *v, const Swarm__V1__TaskSpec *spec,
                                 const char *name);

/** volume_group_names() - append the volumes that the label swarm.volume-group of @spec names to @out. The client
 * computes the groups, because the service that connects two others may be created last. */
void volume_group_names(const Swarm__V1__ServiceSpec *spec, struct sw_strs *out);
/** volume_services_share_node() - true if @a and @b have the same swarm.volume-group or swarm.node-group. */
bool volume_services_share_node(const Swarm__V1__ServiceSpec *a, const Swarm__V1__ServiceSpec *b);

#endif
