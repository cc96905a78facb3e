/* SPDX-License-Identifier: Apache-2.0
 * container_path.h - compare absolute paths in a container. Repeated and trailing slashes do not count. */
#ifndef SWARM_COMMON_RULES_SERVICE_CONTAINER_PATH_H
#define SWARM_COMMON_RULES_SERVICE_CONTAINER_PATH_H

#include <stdbool.h>

/** sw_container_path_contains() - true if @path is @dir or lies below it. */
bool sw_container_path_contains(const char *dir, const char *path);
bool sw_container_path_equal(const char *a, const char *b);
/** sw_container_path_is_temporary() - true if @path is for temporary files, logs or the state of processes.
 * Source: Filesystem Hierarchy Standard 3.0. */
bool sw_container_path_is_temporary(const char *path);

#endif
