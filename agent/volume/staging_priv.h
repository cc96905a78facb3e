/* SPDX-License-Identifier: Apache-2.0
 * staging_priv.h - declarations shared by staging.c and restore.c. */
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
    char
        *kept; /* inside volumes_restore(): the volume that has the staged files for now; or NULL */
};

/** volume_staging_check() - may the volume get the files? Return: as volume_staging_new(). */
int volume_staging_check(const struct volume_staging *s, struct sw_err *err);
/** volume_dir_has_entries() - false only if @path is known to be empty or absent. */
bool volume_dir_has_entries(const char *path);

#endif
