/* SPDX-License-Identifier: Apache-2.0
 * files.h - paths in the backup of a volume, and the list that "swarm snapshot files" shows. */
#ifndef SWARM_COMMON_BACKUP_FILES_H
#define SWARM_COMMON_BACKUP_FILES_H

#include <stdbool.h>
#include <stdint.h>

#include "common/backup/messages.h"
#include "common/base/err.h"

#define BACKUP_PATH_MAX_BYTES 1023
#define BACKUP_FILES_MAX      10000 /* in one list, which must fit in one RPC message */

/** backup_path_clean() - @path relative to the volume, without empty parts and "."; "" for the volume itself.
 * @out: returned, release with sw_free(). Return: 0; SW_E_INVALID for ".." or a path that is too long. */
[[nodiscard]] int backup_path_clean(const char *path, char **out, struct sw_err *err);

struct backup_file {
    const char *path; /* any bytes */
    uint32_t mode;    /* as st_mode; without a type for a hard link in a tar */
    uint32_t uid, gid;
    int64_t size, mtime_s;
};

extern const struct codec backup_files_codec;

/** backup_files_add() - append @file to @list. Return: false if the list is full, and thus truncated. */
bool backup_files_add(Swarm__V1__BackupFiles *list, const struct backup_file *file);

#endif
