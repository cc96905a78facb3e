/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/staging.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h> /* renameat2(2) */
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/volume/staging_priv.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/io/syncer.h"
#include "common/log/log.h"

#define DISCARDED "discarded" /* the marker of volume_discard_files() */

bool volume_dir_has_entries(const char *path)
{
    DIR *d = opendir(path);
    unsigned n = 0;

    if (d == NULL)
        return errno != ENOENT;
    while (n < 3 && readdir(d) != NULL) /* "." and ".." are two */
        n++;
    (void)closedir(d);
    return n == 3;
}

int volume_staging_check(const struct volume_staging *s, struct sw_err *err)
{
    struct statx x = { 0 };

    if (s->converted)
        return access(s->target_dir, F_OK) < 0
                   ? 0
                   : sw_err_set(
                         err, SW_E_CONFLICT,
                         "the node already has a local volume %s: convert back to \"replicated\", "
                         "remove the local one as NODE/VOLUME, and try again",
                         s->name);
    if (volume_check_not_moving(s->all, s->name, err) < 0 ||
        volume_check_not_of_plugin(s->all, s->name, err) < 0)
        return err->code;
    if (statx(AT_FDCWD, s->target_data, AT_SYMLINK_NOFOLLOW, STATX_TYPE, &x) < 0)
        return errno == ENOENT ? 0 : sw_err_errno(err, errno, "stat '%s'", s->target_data);
    if (!S_ISDIR(x.stx_mode) || (x.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "'%s' is a symbolic link or a mount point, and cannot be replaced",
                          s->target_data);
    if (!s->replace && volume_dir_has_entries(s->target_data))
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume %s is not empty; use --replace to discard its files", s->name);
    return 0;
}

/* An archive without an entry for "." then leaves them as they are. */
static int copy_owner_and_mode(const struct volume_staging *s, struct sw_err *err)
{
    struct stat st;

    if (stat(s->target_data, &st) == 0 &&
        (chown(s->data, st.st_uid, st.st_gid) < 0 || chmod(s->data, st.st_mode & 07777) < 0))
        return sw_err_errno(err, errno, "set the owner and mode of '%s'", s->data);
    return 0;
}

char *volume_temporary_path_in(const char *dir)
{
    uint8_t random[8];
    char suffix[2 * sizeof(random) + 1];

    sw_random(random, sizeof(random));
    sw_hex(random, sizeof(random), suffix);
    return sw_asprintf("%s/" VOLUME_NEW ".%s", dir, suffix);
}

char *volumes_temporary_path(const struct volumes *all)
{
    return volume_temporary_path_in(all->dir);
}

/* @s has the options of the new staging directory. */
static int staging_new(struct volume_staging **out, struct volume_staging s,
                       const struct volume_wish *w, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *disk = NULL;
    struct volume_staging *made;

    if (sw_name_volume(w->name, err) < 0)
        return err->code;
    disk = volume_own_disk(s.all, w->name);
    s.name = sw_strdup(w->name);
    s.on_own_disk = disk != NULL;
    s.dir = volume_temporary_path_in(disk != NULL ? disk : s.all->dir);
    s.data = sw_asprintf("%s/" VOLUME_DATA, s.dir);
    s.target_dir = sw_asprintf("%s/%s", s.all->dir, w->name);
    s.target_data = sw_asprintf("%s/" VOLUME_DATA, s.target_dir);
    made = sw_memdup(&s, sizeof(s));
    if (volume_staging_check(made, err) < 0 || volume_make_directory_for(s.dir, w, err) < 0 ||
        (!s.converted && copy_owner_and_mode(made, err) < 0)) {
        volume_staging_free(made);
        return err->code;
    }
    *out = made;
    return 0;
}

int volume_staging_new(struct volume_staging **out, struct volumes *all, const char *name,
                       bool replace, struct sw_err *err)
{
    return volume_staging_new_for(out, all, &(struct volume_wish){ .name = name }, replace, err);
}

int volume_staging_new_for(struct volume_staging **out, struct volumes *all,
                           const struct volume_wish *w, bool replace, struct sw_err *err)
{
    return staging_new(out, (struct volume_staging){ .all = all, .replace = replace }, w, err);
}

int volume_check_replaceable(struct volumes *all, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(name);
    SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/%s/" VOLUME_DATA, all->dir, name);
    const struct volume_staging s = {
        .all = all, .name = copy, .replace = true, .target_data = data
    };

    return sw_name_volume(name, err) < 0 ? err->code : volume_staging_check(&s, err);
}

int volume_staging_new_converted(struct volume_staging **out, struct volumes *all,
                                 const struct volume_wish *w, struct sw_err *err)
{
    return staging_new(out, (struct volume_staging){ .all = all, .converted = true }, w, err);
}

const char *volume_staging_path(const struct volume_staging *s)
{
    return s->data;
}

static char *marker_path(const struct volumes *all, const char *name)
{
    return sw_asprintf("%s/%s/" DISCARDED, all->dir, name);
}

void volume_staging_note_new_files(const struct volume_staging *s)
{
    SW_CLEANUP(sw_free_ptr) char *marker = marker_path(s->all, s->name);

    (void)unlink(marker);
    sw_syncer_add(s->all->o.syncer, s->target_dir);
    volume_identity_note_import(s->all, local_volume_get(s->all, s->name), true);
}

/* A plain rename fails unless the target is an empty directory, so it cannot lose a file that was
 * created after the check. */
static int exchange_files(const struct volume_staging *s, struct sw_err *err)
{
    const unsigned flags =
        s->replace && volume_dir_has_entries(s->target_data) ? RENAME_EXCHANGE : 0;

    if (renameat2(AT_FDCWD, s->data, AT_FDCWD, s->target_data, flags) < 0)
        return sw_err_errno(err, errno, "replace '%s'", s->target_data);
    volume_staging_note_new_files(s);
    return 0;
}

int volume_staging_commit(struct volume_staging *s, struct sw_err *err)
{
    struct volumes *all = s->all;

    if (volume_staging_check(s, err) < 0)
        return err->code;
    if (volume_refresh(all, s->name) != NULL)
        return exchange_files(s, err);
    if (!s->converted && volume_check_not_replicated(all, s->name, err) < 0)
        return err->code;
    /* Invariants 6 and 8. */
    assert(s->converted || volume_check_not_reserved(all, s->name, err) == 0);
    assert(s->converted || volume_find(all, s->name, VOLUME_FOR_COMMAND) == NULL);
    volumes_mark_unsynced(all);
    if (renameat2(AT_FDCWD, s->dir, AT_FDCWD, s->target_dir, RENAME_NOREPLACE) < 0)
        return sw_err_errno(err, errno, "create '%s'", s->target_dir);
    if (volume_load(all, s->name, err) < 0) {
        (void)rename(s->target_dir, s->dir);
        return err->code;
    }
    sw_syncer_add(all->o.syncer, all->dir);
    volume_emit(all, "create", s->name, "driver", "local");
    volumes_notify(all);
    return 0;
}

void volume_staging_free(struct volume_staging *s)
{
    struct sw_err err;

    if (s == NULL)
        return;
    if (s->kept != NULL) /* it still has the staged files */
        (void)local_volume_remove(s->all, s->kept, true, &err);
    if (s->dir != NULL && s->on_own_disk)
        own_disk_remove(s->dir);
    else if (s->dir != NULL && volume_discard(s->all, strrchr(s->dir, '/') + 1, &err) < 0)
        log_warn("staged files stay until the next start volume=%s error=\"%s\"", s->name, err.msg);
    sw_free(s->name);
    sw_free(s->dir);
    sw_free(s->data);
    sw_free(s->kept);
    sw_free(s->kept_data);
    sw_free(s->target_dir);
    sw_free(s->target_data);
    sw_free(s);
}

/* ---- discarding the files -------------------------------------------------------------------- */

int volume_check_not_discarded(const struct volumes *all, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *marker = marker_path(all, name);

    if (access(marker, F_OK) < 0)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT,
                      "the files of volume %.100s were discarded for a restore that has not "
                      "finished; run \"swarm volume restore\" again, or remove the volume",
                      name);
}

/* The marker is created first, and a journal commits the changes of one directory in their order. */
int volume_discard_files(struct volumes *all, const char *name, char **old, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *marker = marker_path(all, name);
    const bool was_marked = access(marker, F_OK) == 0;
    struct volume_staging *s = NULL;
    int r = volume_staging_new(&s, all, name, true, err);

    if (s == NULL)
        return r;
    r = volume_write_file(marker, &(struct sw_buf)SW_BUF_INIT, err);
    if (r == 0 && renameat2(AT_FDCWD, s->data, AT_FDCWD, s->target_data, RENAME_EXCHANGE) < 0)
        r = sw_err_errno(err, errno, "replace '%s'", s->target_data);
    if (r == 0)
        *old = sw_steal(s->dir);
    else if (!was_marked)
        (void)unlink(marker);
    volume_staging_free(s);
    return r;
}
