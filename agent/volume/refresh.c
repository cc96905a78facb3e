/* SPDX-License-Identifier: Apache-2.0
 * refresh.c - notice volumes that another program has deleted, replaced or put back.
 *
 * It looks at the disk whenever a volume is about to be used. Every 20 s it also checks that up
 * to 256 volumes still exist. A volume without its directory or its _data is not reported until
 * they return. Changes inside _data are not noticed. */
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#include "agent/volume/staging_priv.h"
#include "common/base/alloc.h"
#include "common/log/log.h"

#define REFRESH_MAX 256 /* volumes in one periodic check, and names in volumes.vanished */

/* "_data" may be a mount of a file server or a link to one, and the loop must not wait for that. */
bool volume_path_is_missing(const char *path)
{
    const int flags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC;
    struct statx x;

    return statx(AT_FDCWD, path, flags, 0, &x) < 0 && (errno == ENOENT || errno == ENOTDIR);
}

/* For the same reason, a mount point or a link is not read. */
bool volume_path_is_empty(const char *path)
{
    const int flags = AT_SYMLINK_NOFOLLOW | AT_NO_AUTOMOUNT | AT_STATX_DONT_SYNC;
    struct statx x;

    return statx(AT_FDCWD, path, flags, STATX_TYPE, &x) == 0 && S_ISDIR(x.stx_mode) &&
           (x.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0 && !volume_dir_has_entries(path);
}

/* Return: whether the table has changed. */
static bool load_if_present(struct volumes *all, const char *name)
{
    struct sw_err ignored;

    /* The empty source of an anonymous volume would name the directory of all volumes. */
    if (name[0] == '\0' || sw_name_volume(name, &ignored) < 0 ||
        volume_check_not_reserved(all, name, &ignored) < 0 || volume_load(all, name, &ignored) < 0)
        return false;
    volume_emit(all, "create", name, "driver", "local");
    return true;
}

static void watch_for_return(struct volumes *all, const char *name)
{
    if (sw_strs_has(&all->vanished, name))
        return;
    if (all->vanished.n == REFRESH_MAX)
        sw_strs_remove(&all->vanished, 0);
    sw_strs_add(&all->vanished, name);
}

/* May free @v. Return: whether the table has changed. */
static bool compare_with_disk(struct volumes *all, struct local_volume *v)
{
    SW_CLEANUP(sw_free_ptr) char *name = sw_strdup(v->base.name);
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%s", all->dir, name);
    const bool was_missing = v->missing;
    struct sw_err ignored;

    v->missing = volume_path_is_missing(v->path);
    if (v->missing && !was_missing)
        log_warn("the directory of a volume has vanished volume=%s path=%s", name, v->path);
    if (v->missing ? !volume_path_is_missing(dir) : !volume_identity_was_replaced(all, v))
        return v->missing != was_missing;
    volume_forget(all, name);
    if (volume_load(all, name, &ignored) < 0)
        watch_for_return(all, name);
    return true;
}

struct local_volume *volume_refresh(struct volumes *all, const char *name)
{
    struct local_volume *v = local_volume_get(all, name);

    if (v != NULL ? compare_with_disk(all, v) : load_if_present(all, name))
        volumes_notify(all);
    return local_volume_get(all, name);
}

void volumes_refresh(struct volumes *all)
{
    bool changed = false;

    for (size_t i = all->vanished.n; i-- > 0;) {
        if (local_volume_find(all, all->vanished.v[i]) != NULL)
            sw_strs_remove(&all->vanished, i);
        else
            changed |= load_if_present(all, all->vanished.v[i]);
    }
    /* Backwards, because a volume may leave the table. */
    if (all->next_refresh == 0 || all->next_refresh > local_volumes_count(all))
        all->next_refresh = local_volumes_count(all);
    for (unsigned n = 0; n < REFRESH_MAX && all->next_refresh > 0;) {
        struct local_volume *v = local_volume_get_at(all, --all->next_refresh);

        if (v->identity == NULL)
            continue;
        n++;
        if (v->missing || volume_path_is_missing(v->path))
            changed |= compare_with_disk(all, v);
    }
    volume_saves_resume(all);
    if (changed)
        volumes_notify(all);
}
