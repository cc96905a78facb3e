/* SPDX-License-Identifier: Apache-2.0
 * image_files.h - a checksum of the files that an image has below a path. It blocks. Any thread.
 * Private to the folder. */
#ifndef SWARM_AGENT_CLUSTER_WORKER_IMAGE_FILES_H
#define SWARM_AGENT_CLUSTER_WORKER_IMAGE_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/strs.h"

/** image_files_checksum() - of the names and contents of the files and symbolic links. Times, owners and the
 * division into layers do not count, so an image that is built again has the same. It is stored, so it must not change.
 * @layers: directories as for overlayfs, the lowest first
 * @out:    0 if there are no such files
 *
 * Return: false after an error, or beyond 10,000 entries or 64 MiB. */
bool image_files_checksum(const struct sw_strs *layers, const char *path, uint64_t *out);
/** image_files_exist() - true if one of those files is not empty. It reads no content and at most 256 entries, so the loop
 * may call it. False after an error, or if that limit is reached first. */
bool image_files_exist(const struct sw_strs *layers, const char *path);

#endif
