/* SPDX-License-Identifier: Apache-2.0
 * staging.h - give a volume new files atomically, as an import does.
 *
 * The files are written to a staging directory on the volume's file system. One rename then makes it a
 * new volume, or exchanges its files with those of an existing one. After a crash the staging directory
 * is deleted, so the volume has either all the old files or all the new ones. Loop thread only. */
#ifndef SWARM_AGENT_VOLUME_STAGING_H
#define SWARM_AGENT_VOLUME_STAGING_H

#include "agent/volume/volume.h"

struct volume_staging; /* opaque */

/**
 * volume_staging_new() - create an empty staging directory for the volume @name, which need not exist
 * @out:     returned; release with volume_staging_free(), before volumes_free()
 * @replace: the volume may have files
 *
 * Return: 0; SW_E_INVALID for an invalid name; SW_E_CONFLICT if the volume is being moved, or has
 * files and @replace is false; SW_E_PRECONDITION if its "_data" is a symbolic link or a mount point;
 * -errno.
 */
[[nodiscard]] int volume_staging_new(struct volume_staging **out, struct volumes *all,
                                     const char *name, bool replace, struct sw_err *err);

/** volume_staging_new_for() - likewise. If the commit creates the volume, it gets the labels of @w (borrowed). */
[[nodiscard]] int volume_staging_new_for(struct volume_staging **out, struct volumes *all,
                                         const struct volume_wish *w, bool replace,
                                         struct sw_err *err);

/** volume_check_replaceable() - the checks of volume_staging_new() with @replace, and no change. */
[[nodiscard]] int volume_check_replaceable(struct volumes *all, const char *name,
                                           struct sw_err *err);

/** volume_staging_new_converted() - like volume_staging_new(), for the new local volume @w (borrowed), which gets the
 * files of a replicated one and may have its name. Return: 0; SW_E_INVALID; SW_E_CONFLICT if it exists; -errno. */
[[nodiscard]] int volume_staging_new_converted(struct volume_staging **out, struct volumes *all,
                                               const struct volume_wish *w, struct sw_err *err);

/** volume_staging_path() - the directory to write the files to. Borrowed. */
const char *volume_staging_path(const struct volume_staging *s);

/** volume_staging_commit() - make the staged files those of the volume. The caller has synced them,
 * and afterwards waits with volumes_wait_saved() and for the syncer. A container that has the volume mounted keeps seeing the old
 * files. Return: as volume_staging_new(); after a failure the volume is unchanged. */
[[nodiscard]] int volume_staging_commit(struct volume_staging *s, struct sw_err *err);

/** volume_staging_free() - delete in the background what is left: the staged files, or after a commit
 * the old ones. */
void volume_staging_free(struct volume_staging *s);

/** volumes_temporary_path() - an unused path next to the volumes, which the next start of swarmd removes.
 * Return: release with sw_free(). */
char *volumes_temporary_path(const struct volumes *all);
/** volume_own_disk() - the directory of the local volume @name if it is on another file system than the other
 * volumes. Return: release with sw_free(); NULL otherwise. */
char *volume_own_disk(const struct volumes *all, const char *name);
/** volume_temporary_path_in() - like volumes_temporary_path(), for such a directory. */
char *volume_temporary_path_in(const char *dir);

/**
 * volume_discard_files() - make the local volume @name empty, to make room for a restore
 * @old: returned; the directory with its former files, which the caller removes after a syncfs(2)
 *
 * No container may have it mounted. It cannot be used until a restore or an import has given it new files, so
 * that no program takes it for a new volume. Return: as volume_staging_new().
 */
[[nodiscard]] int volume_discard_files(struct volumes *all, const char *name, char **old,
                                       struct sw_err *err);
/** volume_check_not_discarded() - Return: 0; SW_E_CONFLICT if the volume @name waits for those files. */
[[nodiscard]] int volume_check_not_discarded(const struct volumes *all, const char *name,
                                             struct sw_err *err);

struct volume_restore {             /* borrowed */
    struct volume_staging *staging; /* with @replace; it can only be freed afterwards */
    /* Only labels, which apply if the volume does not exist. */
    const Swarm__V1__VolumeRecord *record;
    const char
        *path; /* the only file or directory to replace in a volume that exists; NULL for all */
};

/** volume_check_restore_path() - check beforehand that volumes_restore() can restore @path from @s.
 * Return: as restore_path_check(); SW_E_CONFLICT for a replicated volume. */
[[nodiscard]] int volume_check_restore_path(const struct volume_staging *s, const char *path,
                                            struct sw_err *err);

/** volume_prepare_restore() - write what the restore @id needs on the disk, and leave the volume's files unchanged.
 * Wait for the syncer before volumes_restore(). volume_staging_free() undoes it. Return: as volume_staging_new(). */
[[nodiscard]] int volume_prepare_restore(const struct volume_restore *r, const char *id,
                                         struct sw_err *err);

/** volumes_restore() - like volume_staging_commit() for @n prepared volumes, but the files that each has are kept as a
 * new volume "NAME.replaced-TIME". Return: as volume_staging_new(). */
[[nodiscard]] int volumes_restore(const struct volume_restore *list, size_t n, struct sw_err *err);

/** volume_replaced_by_copy() - the volume that has the files of @name, if its driver replaces them with
 * replace_files(). Return: NULL if the functions above apply. */
const struct volume *volume_replaced_by_copy(const struct volumes *all, const char *name);
/** volume_check_restore_by_copy() - Return: 0 if @v is usable, and the node has room for a copy of its files. */
[[nodiscard]] int volume_check_restore_by_copy(const struct volumes *all, const struct volume *v,
                                               struct sw_err *err);
/** volume_is_incomplete() - whether such a volume @v, which may be NULL, has no files and can take new ones now. */
bool volume_is_incomplete(const struct volume *v);
/** volume_bytes_to_keep() - get the size of that copy. Return: 0; as volume_files(); -errno. */
[[nodiscard]] int volume_bytes_to_keep(const struct volume *v, uint64_t *bytes, struct sw_err *err);
/** volume_restore_by_copy() - replace_files(), with the present files kept as by volumes_restore(). @hostname: of
 * this node. Return: 0; < 0 without files.done(). */
[[nodiscard]] int volume_restore_by_copy(struct volumes *all, const struct volume *v,
                                         const char *hostname, struct volume_replacement files,
                                         struct sw_err *err);
/** volume_kept_by_copy() - the volume with the files that @v had before its last restore, even an incomplete one.
 * Return: its name; "HOSTNAME/NAME" unless this node has it; "" if there is none. Release with sw_free(). */
char *volume_kept_by_copy(const struct volumes *all, const struct volume *v);

/** volume_restored_by() - Return: NULL unless the last volumes_restore() of the volume @name had this @id, which
 * is a pattern for fnmatch(3). Otherwise the volume with the former files, as above; release with sw_free(). */
char *volume_restored_by(const struct volumes *all, const char *name, const char *id);

#endif
