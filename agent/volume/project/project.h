/* SPDX-License-Identifier: Apache-2.0
 * project.h - put the files of a Compose project into a volume, and tell them from the data of tasks.
 *
 * All functions block, and may run on any thread while tasks use the volume. The README has the rules.
 * syscalls: openat2, renameat2, linkat, flock, syncfs */
#ifndef SWARM_AGENT_VOLUME_PROJECT_PROJECT_H
#define SWARM_AGENT_VOLUME_PROJECT_PROJECT_H

#include <stdatomic.h>

#include "common/base/buf.h"
#include "common/base/strs.h"
#include "common/crypto/secret.h"
#include "common/project/mount.h"

#define PROJECT_KEPT "kept" /* a directory beside SW_PROJECT_ROOT */

#define PROJECT_NEEDS_ARCHIVE 1

struct project_update {    /* owns its members; release with project_update_fini() */
    char *volume;          /* its directory */
    char *subpath;         /* has passed sw_project_check() */
    uint64_t version;      /* identifies the archive; 0: the project has no files there */
    struct sw_buf archive; /* only read; may be compressed; empty if it has not been fetched */
    struct sw_strs mount_points; /* of the container, relative to the volume */
    /* Only if no task can write to @volume: the directories of other such volumes, with which it may share
     * files. The first @n_own_peers are those of the same service. */
    struct sw_strs peers;
    size_t n_own_peers;
    uint32_t uid, gid; /* of new files */
    bool is_root;      /* the container starts as root, although @uid may be another user */
    bool read_only;
    bool is_for_logs; /* what the task writes there is not data */
    bool is_outdated; /* other archives decide the files; see rule 11 of the README */
    bool check_only;  /* only fill @conflicts, ignoring permissions; @archive may be a listing */
    atomic_bool canceled; /* may be set by another thread */

    /* The result: where files were kept aside, relative to the volume. */
    struct sw_strs kept;           /* a task had changed them */
    struct sw_strs kept_untracked; /* the project has deleted them, and Git has no copy */
    /* The files that were not changed as the archive says, because tasks have changed them too. */
    struct sw_strs conflicts;
};

/** project_update() - bring the subpath to the version. It can be repeated after any failure, also with
 * another version. The result is valid after a failure too.
 * Return: 0; PROJECT_NEEDS_ARCHIVE, and nothing has changed; SW_E_INVALID or SW_E_PROTOCOL for the archive;
 * -errno. */
[[nodiscard]] int project_update(struct project_update *u, struct sw_err *err);
void project_update_fini(struct project_update *u);
/** project_permit_replacing() - let the next update that changes @path in the directory @volume do so although
 * tasks have changed it, if its archive has the SHA-256 @archive. Return: 0; -errno. */
[[nodiscard]] int project_permit_replacing(const char *volume, const char *path,
                                           const uint8_t archive[SW_SHA256_BYTES],
                                           struct sw_err *err);

/** project_has_records() - whether project_update() has been used on the directory @volume. */
bool project_has_records(const char *volume);
/** project_compare() - MOUNT_EMPTY if the directory @volume has exactly the project's files, apart from
 * owners, modes, sockets, FIFOs, mount points, Python's bytecode and the subpaths that are mounted for logs.
 * @entries:  increased by the number that were read
 * @has_logs: set if tasks have changed such a subpath, so that the volume must not be deleted */
Swarm__V1__MountContent project_compare(const char *volume, size_t *entries, bool *has_logs);

/** project_subpath_is_written() - whether tasks have created or changed anything at or below @subpath in the directory
 * @volume. It blocks. Return: 1 or 0; -errno. */
[[nodiscard]] int project_subpath_is_written(const char *volume, const char *subpath);

/** project_mark_as_content() - the new, empty volume @root is to get the content of a mounted directory, which may consist of
 * an entry named SW_PROJECT_ROOT. An export with records is still recognized. Return: 0; -errno. */
[[nodiscard]] int project_mark_as_content(int root);
/** project_find_leading_target() - if all files in @root are in one directory whose path is the end of one of the absolute
 * @targets, such as "mysql" or "var/lib/mysql" for /var/lib/mysql. Return: that path, for sw_free(); otherwise NULL. */
char *project_find_leading_target(int root, const struct sw_strs *targets);
constexpr unsigned PROJECT_STRIP_MAX = 32;
/** project_strip_components() - remove @n leading directories from all paths in the staged directory @root, which gets the
 * attributes of the last one. Return: 0; SW_E_INVALID if a file would be lost; -errno. */
[[nodiscard]] int project_strip_components(int root, unsigned n, struct sw_err *err);

constexpr int PROJECT_MARKED = 1;
/** project_mark_owner() - if all files in the staged directory @root belong to @uid, mark them for
 * project_take_over_import(). Return: PROJECT_MARKED; 0 if they do not, or are an export; -errno. */
[[nodiscard]] int project_mark_owner(int root, uint32_t uid);
/** project_take_over_import() - after project_update(), give marked files to the container's user, unless it is root or
 * only reads them. That happens once. Return: 0; -errno. */
[[nodiscard]] int project_take_over_import(const struct project_update *u, struct sw_err *err);

/** project_is_ambiguous() - whether @root has no records, and yet counts as a project's volume because of its directory
 * SW_PROJECT_ROOT. That is right for a backup by an archive command, but may also be the content of a mount. It blocks. */
bool project_is_ambiguous(int root);
/** project_prepare_copy() - if the staged directory @root has a project's files, delete what concerns only the stack that
 * they come from: kept files, all records but the manifest, and single untracked files that its deploy has sent and that are
 * unchanged. It blocks. Return: 0; -errno. */
[[nodiscard]] int project_prepare_copy(int root);

#endif
