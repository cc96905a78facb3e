/* SPDX-License-Identifier: Apache-2.0
 * folder_survey.h - find out whether a folder of the host is large, and which file systems are mounted inside it.
 * These functions block. Any thread. */
#ifndef SWARM_AGENT_API_BACKUP_FOLDER_SURVEY_H
#define SWARM_AGENT_API_BACKUP_FOLDER_SURVEY_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "common/base/strs.h"

#define FOLDER_SURVEY_ENTRIES_MAX 100000

/** folder_exceeds() - true if the first FOLDER_SURVEY_ENTRIES_MAX entries below @path occupy more than @bytes on the
 * disk. It follows no link but @path itself, and enters no other file system. 
 * What cannot be read counts as empty, and a file counts once for each of its links. */
bool folder_exceeds(const char *path, uint64_t bytes);

/** folder_inner_mounts() - add to @out the mount points below @path that have a writable file system on a local disk.
 * Each begins with @path, even if that has symbolic links. Source: getmntent(3). */
void folder_inner_mounts(const char *path, struct sw_strs *out);

#endif
