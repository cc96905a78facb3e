/* SPDX-License-Identifier: Apache-2.0
 * staging_priv.h - declarations shared by staging.c, restore.c and own_disk.c. */
#ifndef SWARM_AGENT_VOLUME_STAGING_PRIV_H
#define SWARM_AGENT_VOLUME_STAGING_PRIV_H

#include "agent/volume/staging.h"
#include "agent/volume/volume_priv.h"

struct volume_staging {
    struct volumes *all;
    char *name;
    bool replace;
    bool converted;                 /* see volume_staging_new_converted() */
    char *dir, *data;               /* the staging directory and its "_data" */
    char *target_dir, *target_data; /* the same of the volume */
    bool on_own_disk;               /* @dir is inside @target_dir */

    /* Until volumes_restore(): the volume that holds the staged files, and their path; owned, or NULL. */
    char *kept, *kept_data;
};

/** volume_staging_check() - may the volume get the files? Return: as volume_staging_new(). */
[[nodiscard]] int volume_staging_check(const struct volume_staging *s, struct sw_err *err);
/** volume_dir_has_entries() - false only if @path is known to be empty or absent. */
bool volume_dir_has_entries(const char *path);
/** volume_staging_note_new_files() - call it when the volume has got the staged files. */
void volume_staging_note_new_files(const struct volume_staging *s);

/* own_disk.c */
/** own_disk_remove() - remove the temporary directory @path in the background. */
void own_disk_remove(const char *path);
/** own_disk_link_kept() - make the new volume @kept refer to a directory on the disk of @s.
 * @path: returned; that directory, which does not exist yet. Return: 0; -errno. */
[[nodiscard]] int own_disk_link_kept(const struct local_volume *kept,
                                     const struct volume_staging *s, char **path,
                                     struct sw_err *err);

#endif
