/* SPDX-License-Identifier: Apache-2.0
 * restore.c - give volumes the staged files of a backup, and keep their present files as new volumes.
 *
 * A staging directory is deleted after a crash, so the present files never pass through it:
 *
 *   1. Create the volume KEPT, and move the staged files into it. For a new volume, write its record instead.
 *   2. Exchange the files of KEPT and of the volume, or only one path in them.
 *
 * Step 1 does everything that needs disk space, and comes first for all the volumes.
 *
 * NOTE marks the restore as done, but cannot be put in place atomically with step 2. So step 1 also writes PENDING,
 * which counts as that note once the inode of the present files is in KEPT. Both are synced before step 2. */
#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h> /* renameat2(2) */
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "agent/volume/copy/local.h"
#include "agent/volume/restore_path.h"
#include "agent/volume/staging_priv.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/syncer.h"
#include "common/rules/service/backup.h"
#include "proto/pb.h"

#define NOTE           "restored"  /* "ID KEPT" of the last restore */
#define PENDING        "restoring" /* "ID KEPT", a NUL, and "INODE PATH" */
#define NOTE_MAX_BYTES (512 + PATH_MAX)
#define KEPT_NAME_MAX  160 /* characters of the volume's name, before the suffix */
#define KEPT_INFIX     ".replaced-"

/* Earlier versions wrote a note for a replicated volume too, next to the volumes. It now has a marker. */
static char *note_path(const struct volumes *all, const char *name)
{
    const struct volume *v = volume_find(all, name, VOLUME_FOR_FILES);

    if (v == NULL || v->driver->files == NULL)
        return NULL;
    return v->driver->describe(v).may_freeze ? sw_asprintf("%s/." NOTE "-%s", all->dir, name)
                                             : sw_asprintf("%s/%s/" NOTE, all->dir, name);
}

static const struct volume_marker *marker_of(const struct volume *v)
{
    return v != NULL ? v->driver->describe(v).marker : NULL;
}

/* The marker has "DATE-TIME@HOSTNAME". */
char *volume_kept_by_copy(const struct volumes *all, const struct volume *v)
{
    const char *kept = marker_of(v)->kept, *at = strchr(kept, '@');
    SW_CLEANUP(sw_free_ptr) char *name = NULL;

    if (at == NULL)
        return sw_strdup("");
    name = sw_asprintf("%.*s" KEPT_INFIX "%.*s", KEPT_NAME_MAX, v->name, (int)(at - kept), kept);
    return local_volume_find(all, name) != NULL ? sw_steal(name)
                                                : sw_asprintf("%s/%s", at + 1, name);
}

/* @text: "INODE PATH". */
static bool has_inode(const char *text)
{
    uint64_t inode;
    struct stat st;

    return sw_uint_scan(&text, 10, &inode) == 0 && *text == ' ' && lstat(text + 1, &st) == 0 &&
           st.st_ino == inode;
}

/* Return: as volume_restored_by(). */
static char *read_note(const char *path, const char *id, bool pending)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf note = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *noted = NULL;
    struct sw_err ignored;
    const char *text;
    size_t len;

    if (path == NULL || sw_file_read(path, NOTE_MAX_BYTES, &note, &ignored) != 0)
        return NULL;
    text = sw_buf_str(&note);
    len = strcspn(text, " ");
    noted = sw_strndup(text, len);
    if (text[len] != ' ' || fnmatch(id, noted, 0) != 0)
        return NULL;
    if (pending && (strlen(text) == note.len || !has_inode(text + strlen(text) + 1)))
        return NULL;
    return sw_strdup(text + len + 1);
}

static char *pending_path(const struct volumes *all, const char *name)
{
    return sw_asprintf("%s/%s/" PENDING, all->dir, name);
}

char *volume_restored_by(const struct volumes *all, const char *name, const char *id)
{
    const struct volume *by_copy = volume_replaced_by_copy(all, name);
    const struct volume_marker *marker = marker_of(by_copy);
    SW_CLEANUP(sw_free_ptr) char *path = note_path(all, name);
    SW_CLEANUP(sw_free_ptr) char *pending = path != NULL ? pending_path(all, name) : NULL;
    char *kept;

    if (marker != NULL && fnmatch(id, marker->id, 0) == 0)
        return marker->incomplete ? NULL : volume_kept_by_copy(all, by_copy);
    kept = read_note(path, id, false);
    return kept != NULL ? kept : read_note(pending, id, true);
}

/* ---- step 1 ---------------------------------------------------------------------------------- */

static char *unused_kept_name(struct volumes *all, const char *name)
{
    for (time_t at = time(NULL);; at++) {
        SW_CLEANUP(sw_free_ptr) char *kept = NULL;
        char when[32];
        struct tm tm;

        (void)strftime(when, sizeof(when), "%Y%m%d-%H%M%S", gmtime_r(&at, &tm));
        kept = sw_asprintf("%.*s" KEPT_INFIX "%s", KEPT_NAME_MAX, name, when);
        if (volume_refresh(all, kept) == NULL)
            return sw_steal(kept);
    }
}

static struct volume_wish kept_wish(const char *name)
{
    static char key[] = SW_LABEL_BACKUP, value[] = "off";
    static Swarm__V1__Label label = { PROTOBUF_C_MESSAGE_INIT(&swarm__v1__label__descriptor), key,
                                      value };
    static Swarm__V1__Label *const labels[] = { &label };

    return (struct volume_wish){ .name = name, .labels = labels, .n_labels = 1 };
}

static int move_to_kept(struct volume_staging *s, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = unused_kept_name(s->all, s->name);
    const struct volume_wish wish = kept_wish(name);
    const struct local_volume *kept;

    if (local_volume_create(s->all, &wish, &kept, err) < 0)
        return err->code;
    s->kept = sw_strdup(kept->base.name);
    if (!s->on_own_disk)
        s->kept_data = sw_strdup(kept->path);
    else if (own_disk_link_kept(kept, s, &s->kept_data, err) < 0)
        return err->code;
    return rename(s->data, s->kept_data) < 0 ? sw_err_errno(err, errno, "create '%s'", s->kept_data)
                                             : 0;
}

static int write_new_record(const struct volume_restore *r, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" VOLUME_RECORD, r->staging->dir);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRecord *record = pb_clone(r->record);

    record->created_ns = sw_now_ns();
    record->identity = volume_identity_new(&(struct volume_wish){ 0 }, record->created_ns);
    return volume_write_message(path, record, err);
}

int volume_check_restore_path(const struct volume_staging *s, const char *path, struct sw_err *err)
{
    if (volume_replaced_by_copy(s->all, s->name) != NULL)
        return sw_err_set(err, SW_E_CONFLICT, "a path cannot be restored into a replicated volume");
    return restore_path_check(
        s->data, volume_refresh(s->all, s->name) != NULL ? s->target_data : NULL, path, err);
}

static int keep_present_files(const struct volume_restore *r, struct sw_err *err)
{
    const int present = r->path != NULL ? volume_check_restore_path(r->staging, r->path, err)
                                        : volume_dir_has_entries(r->staging->target_data);

    return present > 0 ? move_to_kept(r->staging, err) : present;
}

static int write_pending(const struct volume_restore *r, struct sw_buf *note, struct sw_err *err)
{
    const struct volume_staging *s = r->staging;
    const char *entry = r->path != NULL ? r->path : ".";
    SW_CLEANUP(sw_free_ptr) char *present = sw_asprintf("%s/%s", s->target_data, entry);
    SW_CLEANUP(sw_free_ptr) char *path = pending_path(s->all, s->name);
    struct sw_err ignored;
    struct stat st;

    /* Without former files, repeating step 2 is harmless. It also removes the marker of a discard. */
    if (s->kept == NULL || volume_check_not_discarded(s->all, s->name, &ignored) < 0)
        return 0;
    if (lstat(present, &st) < 0)
        return sw_err_errno(err, errno, "stat '%s'", present);
    sw_buf_putc(note, '\0');
    sw_buf_printf(note, "%llu %s/%s", (unsigned long long)st.st_ino, s->kept_data, entry);
    if (volume_write_file(path, note, err) < 0)
        return err->code;
    sw_syncer_add(s->all->o.syncer, path);
    sw_syncer_add(s->all->o.syncer, s->target_dir);
    return 0;
}

int volume_prepare_restore(const struct volume_restore *r, const char *id, struct sw_err *err)
{
    struct volume_staging *s = r->staging;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" NOTE, s->dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf note = SW_BUF_INIT;
    const bool exists = volume_refresh(s->all, s->name) != NULL;

    if (volume_staging_check(s, err) < 0 || (!exists && write_new_record(r, err) < 0) ||
        (exists && keep_present_files(r, err) < 0))
        return err->code;
    sw_buf_printf(&note, "%s %s", id, s->kept != NULL ? s->kept : "");
    if (volume_write_file(path, &note, err) < 0)
        return err->code;
    sw_syncer_add(s->all->o.syncer, path);
    return write_pending(r, &note, err);
}

/* ---- step 2 ---------------------------------------------------------------------------------- */

static int exchange_with_kept(struct volume_staging *s, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%s", s->all->dir, s->kept);

    if (renameat2(AT_FDCWD, s->kept_data, AT_FDCWD, s->target_data, RENAME_EXCHANGE) < 0)
        return sw_err_errno(err, errno, "replace '%s'", s->target_data);
    sw_free(sw_steal(s->kept));
    sw_syncer_add(s->all->o.syncer, dir);
    volume_staging_note_new_files(s);
    return 0;
}

/* The volume does not count as imported, because the rest of its files are its own. */
static int exchange_path(struct volume_staging *s, const char *path, struct sw_err *err)
{
    if (restore_path_move(s->kept != NULL ? s->kept_data : s->data, s->target_data, path, err) < 0)
        return err->code;
    if (s->kept != NULL)
        sw_syncer_add(s->all->o.syncer, s->kept_data);
    sw_free(sw_steal(s->kept));
    volume_identity_note_import(s->all, local_volume_get(s->all, s->name), false);
    return 0;
}

static int put_files(const struct volume_restore *r, struct sw_err *err)
{
    struct volume_staging *s = r->staging;

    if (r->path != NULL && local_volume_get(s->all, s->name) != NULL)
        return exchange_path(s, r->path, err);
    return s->kept != NULL ? exchange_with_kept(s, err) : volume_staging_commit(s, err);
}

static int install(const struct volume_restore *r, struct sw_err *err)
{
    struct volume_staging *s = r->staging;
    SW_CLEANUP(sw_free_ptr) char *new_note = sw_asprintf("%s/" NOTE, s->dir);
    SW_CLEANUP(sw_free_ptr) char *note = sw_asprintf("%s/" NOTE, s->target_dir);
    SW_CLEANUP(sw_free_ptr) char *pending = pending_path(s->all, s->name);

    s->replace = false;
    if (put_files(r, err) < 0)
        return err->code;
    if (rename(new_note, note) == 0)
        (void)unlink(pending);
    sw_syncer_add(s->all->o.syncer, s->target_dir);
    return 0;
}

int volumes_restore(const struct volume_restore *list, size_t n, struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < n; i++) /* a move may have begun since step 1 */
        r = volume_staging_check(list[i].staging, err);
    for (size_t i = 0; r == 0 && i < n; i++)
        r = install(&list[i], err);
    return r;
}

/* ---- volumes whose files are copied ---------------------------------------------------------- */

const struct volume *volume_replaced_by_copy(const struct volumes *all, const char *name)
{
    const struct volume *v = volume_find(all, name, VOLUME_FOR_FILES);

    return v != NULL && v->driver->replace_files != NULL ? v : NULL;
}

bool volume_is_incomplete(const struct volume *v)
{
    return marker_of(v) != NULL && marker_of(v)->incomplete && !v->driver->is_busy(v);
}

int volume_bytes_to_keep(const struct volume *v, uint64_t *bytes, struct sw_err *err)
{
    struct statvfs fs = { 0 }; /* ext4 answers from memory */
    const char *path;

    if (!volume_is_incomplete(v)) {
        if (volume_files(v, &path, err) < 0)
            return err->code;
        if (statvfs(path, &fs) < 0)
            return sw_err_errno(err, errno, "statvfs '%s'", path);
    }
    *bytes = (fs.f_blocks - fs.f_bfree) * fs.f_frsize;
    return 0;
}

int volume_check_restore_by_copy(const struct volumes *all, const struct volume *v,
                                 struct sw_err *err)
{
    const struct local_copy_room room = local_copy_room(all->dir);
    uint64_t bytes = 0;

    if (volume_bytes_to_keep(v, &bytes, err) < 0)
        return err->code;
    if (bytes > 0 && bytes + room.reserve_bytes / 2 > room.available_bytes)
        return sw_err_set(err, SW_E_CONFLICT,
                          "the node has no room to keep the present files of volume %s", v->name);
    return 0;
}

struct copy_restore {
    struct volume_staging *kept;
    volume_done *done;
    void *arg;
};

static void on_files_replaced(void *arg, const struct sw_err *failed)
{
    SW_CLEANUP(sw_free_ptr) struct copy_restore *r = arg;

    (void)volume_refresh(r->kept->all, r->kept->name);
    volume_staging_free(r->kept);
    r->done(r->arg, failed);
}

int volume_restore_by_copy(struct volumes *all, const struct volume *v, const char *hostname,
                           struct volume_replacement files, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = unused_kept_name(all, v->name);
    SW_CLEANUP(sw_free_ptr)
    char *kept = sw_asprintf("%s@%s", strrchr(name, '.') + strlen(KEPT_INFIX), hostname);
    SW_CLEANUP(sw_free_ptr) struct copy_restore *r = sw_malloc(sizeof(*r));
    const struct volume_wish wish = kept_wish(name);

    *r = (struct copy_restore){ .done = files.done, .arg = files.arg };
    if (volume_check_restore_by_copy(all, v, err) < 0 ||
        volume_staging_new_converted(&r->kept, all, &wish, err) < 0)
        return err->code;
    for (char *c = kept; *c != '\0'; c++) {
        if (!isalnum((unsigned char)*c) && strchr("_.@-", *c) == NULL)
            *c = '_';
    }
    files.keep = r->kept->dir;
    files.keep_as = r->kept->target_dir;
    files.kept = kept;
    files.done = on_files_replaced;
    files.arg = r;
    if (v->driver->replace_files(v, &files, err) < 0) {
        volume_staging_free(r->kept);
        return err->code;
    }
    r = NULL;
    return 0;
}
