/* SPDX-License-Identifier: Apache-2.0
 * restore.c - give volumes the staged files of a backup, and keep their present files as new volumes.
 *
 * A staging directory is deleted after a crash, so the present files never pass through it:
 *
 *   1. Create the volume KEPT, and move the staged files into it. For a new volume, write its record instead.
 *   2. Exchange the files of KEPT and of the volume.
 *
 * Step 1 does everything that needs disk space, and comes first for all the volumes. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h> /* renameat2(2) */
#include <string.h>
#include <time.h>

#include "agent/volume/staging_priv.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/syncer.h"
#include "common/rules/service/backup.h"
#include "proto/pb.h"

#define NOTE           "restored" /* "ID KEPT" of the last restore */
#define NOTE_MAX_BYTES 512
#define KEPT_NAME_MAX  160 /* characters of the volume's name, before the suffix */

char *volume_restored_by(const struct volumes *all, const char *name, const char *id)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s/" NOTE, all->dir, name);
    SW_CLEANUP(sw_buf_fini) struct sw_buf note = SW_BUF_INIT;
    const size_t len = strlen(id);
    struct sw_err ignored;

    if (volume_find(all, name) == NULL ||
        sw_file_read(path, NOTE_MAX_BYTES, &note, &ignored) != 0 || note.len <= len ||
        memcmp(note.data, id, len) != 0 || note.data[len] != ' ')
        return NULL;
    return sw_strdup(sw_buf_str(&note) + len + 1);
}

/* ---- step 1 ---------------------------------------------------------------------------------- */

static char *unused_kept_name(struct volumes *all, const char *name)
{
    for (time_t at = time(NULL);; at++) {
        SW_CLEANUP(sw_free_ptr) char *kept = NULL;
        char when[32];
        struct tm tm;

        (void)strftime(when, sizeof(when), "%Y%m%d-%H%M%S", gmtime_r(&at, &tm));
        kept = sw_asprintf("%.*s.replaced-%s", KEPT_NAME_MAX, name, when);
        if (volume_refresh(all, kept) == NULL)
            return sw_steal(kept);
    }
}

static int create_kept(struct volume_staging *s, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = unused_kept_name(s->all, s->name);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__VolumeRecord *record = pb_new(&swarm__v1__volume_record__descriptor);
    struct volume_wish wish = { .name = name };
    const struct volume *kept;

    volume_add_label(&record->n_labels, &record->labels, SW_LABEL_BACKUP, "off");
    wish.labels = record->labels;
    wish.n_labels = record->n_labels;
    if (volume_create(s->all, &wish, &kept, err) < 0)
        return err->code;
    s->kept = sw_steal(name);
    return rename(s->data, kept->path) < 0 ? sw_err_errno(err, errno, "create '%s'", kept->path)
                                           : 0;
}

static int write_new_record(const struct volume_restore *r, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" VOLUME_RECORD, r->staging->dir);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRecord *record = pb_clone(r->record);
    SW_CLEANUP(sw_buf_fini) struct sw_buf packed = SW_BUF_INIT;

    record->created_ns = sw_now_ns();
    if (record->identity == NULL) {
        record->identity = volume_identity_new();
        record->identity->imported_ns = (uint64_t)record->created_ns;
    }
    if (pb_pack(record, &packed) < 0)
        sw_out_of_memory();
    return volume_write_file(path, &packed, err);
}

static int prepare(const struct volume_restore *r, const char *id, struct sw_err *err)
{
    struct volume_staging *s = r->staging;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" NOTE, s->dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf note = SW_BUF_INIT;
    const bool exists = volume_refresh(s->all, s->name) != NULL;

    if (volume_staging_check(s, err) < 0 || (!exists && write_new_record(r, err) < 0) ||
        (exists && volume_dir_has_entries(s->target_data) && create_kept(s, err) < 0))
        return err->code;
    sw_buf_printf(&note, "%s %s", id, s->kept != NULL ? s->kept : "");
    return volume_write_file(path, &note, err);
}

/* ---- step 2 ---------------------------------------------------------------------------------- */

static int exchange_with_kept(struct volume_staging *s, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%s", s->all->dir, s->kept);
    SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/" VOLUME_DATA, dir);

    if (renameat2(AT_FDCWD, data, AT_FDCWD, s->target_data, RENAME_EXCHANGE) < 0)
        return sw_err_errno(err, errno, "replace '%s'", s->target_data);
    sw_free(sw_steal(s->kept));
    sw_syncer_add(s->all->o.syncer, dir);
    volume_identity_note_import(s->all, volume_get(s->all, s->name));
    return 0;
}

static int install(const struct volume_restore *r, struct sw_err *err)
{
    struct volume_staging *s = r->staging;
    SW_CLEANUP(sw_free_ptr) char *new_note = sw_asprintf("%s/" NOTE, s->dir);
    SW_CLEANUP(sw_free_ptr) char *note = sw_asprintf("%s/" NOTE, s->target_dir);
    const bool existed = volume_find(s->all, s->name) != NULL;

    s->replace = false;
    if ((s->kept != NULL ? exchange_with_kept(s, err) : volume_staging_commit(s, err)) < 0)
        return err->code;
    if (existed && r->record->identity != NULL)
        volume_identity_replace(s->all, volume_get(s->all, s->name), pb_clone(r->record->identity));
    (void)rename(new_note,
                 note); /* without the note, a repeated commit only keeps another volume */
    sw_syncer_add(s->all->o.syncer, note);
    sw_syncer_add(s->all->o.syncer, s->target_dir);
    return 0;
}

int volumes_restore(const struct volume_restore *list, size_t n, const char *id, struct sw_err *err)
{
    struct sw_err ignored;
    int r = 0;

    for (size_t i = 0; r == 0 && i < n; i++)
        r = prepare(&list[i], id, err);
    for (size_t i = 0; r == 0 && i < n; i++)
        r = install(&list[i], err);
    for (size_t i = 0; i < n; i++) {
        SW_CLEANUP(sw_free_ptr) char *unused = sw_steal(list[i].staging->kept);

        if (unused != NULL)
            (void)volume_remove(list[i].staging->all, unused, true, &ignored);
    }
    return r;
}
