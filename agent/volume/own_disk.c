/* SPDX-License-Identifier: Apache-2.0
 * own_disk.c - volumes whose directory NAME is on another file system than the other volumes.
 *
 * rename(2) and clones do not cross mounts, so the temporary directories of such a volume are inside NAME. So are
 * the files that a restore has replaced: the "_data" of the volume that keeps them is a symbolic link. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/volume/staging_priv.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/io/work.h"
#include "common/log/log.h"

#define KEPT ".kept-" /* followed by the name of the volume that links to it */

char *volume_own_disk(const struct volumes *all, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%s", all->dir, name);
    const struct volume *v = volume_find(all, name, VOLUME_FOR_FILES);
    struct statx own, common;

    if (v == NULL || v->driver != &volume_driver_local ||
        statx(AT_FDCWD, dir, AT_STATX_DONT_SYNC, 0, &own) < 0 ||
        statx(AT_FDCWD, all->dir, AT_STATX_DONT_SYNC, 0, &common) < 0)
        return NULL;
    return (own.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0 ||
                   own.stx_dev_major != common.stx_dev_major ||
                   own.stx_dev_minor != common.stx_dev_minor
               ? sw_steal(dir)
               : NULL;
}

static void remove_tree(void *arg)
{
    SW_CLEANUP(sw_free_ptr) char *path = arg;
    struct sw_err err;

    if (sw_remove_tree(path, &err) < 0)
        log_warn("removal postponed until the next start: %s", err.msg);
}

void own_disk_remove(const char *path)
{
    char *copy = sw_strdup(path);

    if (sw_work_detach(remove_tree, copy) < 0)
        sw_free(copy); /* the next start removes it */
}

void own_disk_clean(const struct volumes *all, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *disk = volume_own_disk(all, name);
    SW_CLEANUP(sw_strs_fini) struct sw_strs entries = { 0 };
    SW_CLEANUP(sw_close_ptr)
    int dir = disk != NULL ? open(disk, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;

    if (dir < 0 || sw_dir_names(dir, &entries) < 0)
        return;
    for (size_t i = 0; i < entries.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", disk, entries.v[i]);

        if (strncmp(entries.v[i], VOLUME_NEW ".", strlen(VOLUME_NEW ".")) == 0)
            own_disk_remove(path);
    }
}

int own_disk_link_kept(const struct local_volume *kept, const struct volume_staging *s, char **path,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *target = sw_asprintf("../%s/" KEPT "%s", s->name, kept->base.name);

    if (rmdir(kept->path) < 0 || symlink(target, kept->path) < 0)
        return sw_err_errno(err, errno, "create '%s'", kept->path);
    *path = sw_asprintf("%s/" KEPT "%s", s->target_dir, kept->base.name);
    return 0;
}

char *own_disk_find_kept(const struct volumes *all, const struct local_volume *v)
{
    SW_CLEANUP(sw_free_ptr) char *suffix = sw_asprintf("/" KEPT "%s", v->base.name);
    char target[PATH_MAX] = "";
    const char *slash = NULL;

    if (readlink(v->path, target, sizeof(target) - 1) > 0 && strncmp(target, "../", 3) == 0)
        slash = strchr(target + 3, '/');
    return slash != NULL && strcmp(slash, suffix) == 0 ? sw_asprintf("%s/%s", all->dir, target + 3)
                                                       : NULL;
}

void own_disk_remove_kept(const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *disk = sw_strndup(path, (size_t)(strrchr(path, '/') - path));
    SW_CLEANUP(sw_free_ptr) char *temporary = volume_temporary_path_in(disk);

    if (rename(path, temporary) == 0)
        own_disk_remove(temporary);
    else if (errno != ENOENT)
        log_warn("files of a removed volume stay path=%s error=\"%s\"", path, strerror(errno));
}
