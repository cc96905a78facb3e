/* SPDX-License-Identifier: Apache-2.0
 * list_files.h - the files in the backup of a volume, for "swarm snapshot files". */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_LIST_FILES_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_LIST_FILES_H

#include "agent/storage/backup/helper/operation.h"
#include "common/backup/files.h"

/** list_files() - the path File of Volume, and what it contains, in the backup of choose_manifest().
 * The result is a list of common/backup/files.h, with the members ID, Node, SavedAt and Warnings. */
operation_fn list_files;
/** list_files_of_tar() - the files at @path in the archive @entry. @out: returned, release with pb_free().
 * Return: 0; an error of restic or swarmd. */
[[nodiscard]] int list_files_of_tar(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                                    const char *path, bool recursive, Swarm__V1__BackupFiles **out,
                                    struct sw_err *err);

/** list_files_resolve() - the clean @path relative to the volume of @entry, which may be NULL. In the volume of a
 * project, a path that begins with none of its top-level entries is relative to the mount. Release with sw_free(). */
char *list_files_resolve(const Swarm__V1__ManifestEntry *entry, const char *path);
/** list_files_check_path() - refuse a @path that is relative to the volume of a project if the backup has a match in
 * the mount too. Below "files", that is any entry "files" of the mount. The path "files" itself is always refused, and
 * one that begins with "files/files" is always accepted. Return: 0; SW_E_INVALID; the error of a listing. */
[[nodiscard]] int list_files_check_path(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                                        const char *path, struct sw_err *err);

#endif
