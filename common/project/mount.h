/* SPDX-License-Identifier: Apache-2.0
 * mount.h - the project mounts of a container's specification, and the parts of their archives. Pure. */
#ifndef SWARM_COMMON_PROJECT_MOUNT_H
#define SWARM_COMMON_PROJECT_MOUNT_H

#include <stdbool.h>

#include "common/base/err.h"
#include "common/rules/service/project_files.h"
#include "swarm/v1/objects.pb-c.h"

/** sw_project_mount_path() - the value of SW_LABEL_PROJECT_PATH, borrowed; NULL unless @m is a project mount. */
const char *sw_project_mount_path(const Swarm__V1__Mount *m);
/** sw_project_mount_is_named() - whether @m is a project mount of a named volume. */
bool sw_project_mount_is_named(const Swarm__V1__Mount *m);
/** sw_project_has_mounts() - whether @c, which may be NULL, has a project mount. */
bool sw_project_has_mounts(const Swarm__V1__ContainerSpec *c);

/** sw_project_is_part() - whether the secret is named like a part, and so is not mounted. */
bool sw_project_is_part(const Swarm__V1__SecretReference *secret);
/** sw_project_part() - the part @number (from 1) of the archive of @m. Borrowed; NULL if there is none. */
Swarm__V1__SecretReference *sw_project_part(const Swarm__V1__ContainerSpec *c,
                                            const Swarm__V1__Mount *m, size_t number);

/** sw_project_mounts_overlap() - whether both are project mounts of one named volume, and one has the path of the other. */
bool sw_project_mounts_overlap(const Swarm__V1__Mount *a, const Swarm__V1__Mount *b);
/** sw_project_find_mount() - the project mount of @c with the named volume and subpath of @m. Borrowed; NULL if there is none. */
const Swarm__V1__Mount *sw_project_find_mount(const Swarm__V1__ContainerSpec *c,
                                              const Swarm__V1__Mount *m);
/** sw_project_has_files() - whether @c has the volume, subpath and archive of @m, a mount of @of. */
bool sw_project_has_files(const Swarm__V1__ContainerSpec *c, const Swarm__V1__ContainerSpec *of,
                          const Swarm__V1__Mount *m);
/** sw_project_has_all_files() - likewise for each project mount of @of that has a named volume. */
bool sw_project_has_all_files(const Swarm__V1__ContainerSpec *c,
                              const Swarm__V1__ContainerSpec *of);

/** sw_project_path_is_valid() - whether @path is SW_PROJECT_ROOT or at most @depth_max levels below it, and
 * has no component that is empty, "." or "..". */
bool sw_project_path_is_valid(const char *path, unsigned depth_max);
/** sw_project_check() - validate the project mounts of @c. Parts without a mount are accepted, so that any
 * client can remove a mount. Return: 0; SW_E_INVALID. */
[[nodiscard]] int sw_project_check(const Swarm__V1__ContainerSpec *c, struct sw_err *err);

#endif
