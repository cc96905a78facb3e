/* SPDX-License-Identifier: Apache-2.0
 * volumes.c - load a node's volumes, and ask for their users.
 *
 * The directory is read into the table at startup. A volume name cannot begin with a dot, so the
 * other entries are never mistaken for volumes.
 *
 *   NAME/_data             the files that containers see
 *   NAME/volume.pb         the record (VolumeRecord)
 *   NAME/identity.pb       the identity of a volume that has no readable record
 *   NAME/revoked-ID        _data was created again, and the record may still have the former id
 *   NAME/standalone        no service has needed the volume (need.c)
 *   NAME/need.pb           the service that needs it
 *   NAME/discarded         the files were deleted to make room for a restore (staging.h)
 *   NAME/restored          the ID of the last restore (restore.c)
 *   NAME/restoring         the same while the files are being exchanged, with an inode number
 *   NAME/.new-.RANDOM      as .new-.RANDOM, if NAME is on a disk of its own (own_disk.c)
 *   NAME/.kept-KEPT        there, the files that a restore has replaced; KEPT/_data links to them
 *   .plugins/              the records of the plugins' volumes
 *   .removed               the ids of the last 64 volumes that a user has removed (removed.c)
 *   .unsynced              exists while an identity may be only in the page cache (save.c)
 *   .new-NAME              a volume that is being created
 *   .new-.RANDOM           the files of an import or restore, or the local copy for a backup
 *   .move-ID/state.pb      the stage of a move (VolumeMoveState)
 *   .move-ID/volumes/NAME  on the target of a move, the hidden copy
 *   .moved-NAME            a move has deleted the volume (moved.c)
 *   .restored-NAME         from earlier versions: the last restore of a replicated volume
 *   .gone-...              a volume that is being deleted in the background (common/io/trash.h) */
#include <dirent.h>
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/base/event/event.h"
#include "agent/volume/request.h"
#include "agent/volume/volume_priv.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/trash.h"
#include "common/log/log.h"
#include "proto/pb.h"

/* ---- one volume ------------------------------------------------------------------------------ */

static void volume_free(struct volumes *all, struct local_volume *v)
{
    volume_table_remove(all, &v->base);
    pb_free(v->record);
    pb_free(v->identity);
    pb_free(v->durable);
    pb_free(v->need);
    sw_free(v->path);
    sw_free(v);
}

/* @out is left alone if the record is missing or unreadable. The latter is logged. Return: 0;
 * -ENOMEM. */
static int read_record(const char *dir, Swarm__V1__VolumeRecord **out)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/" VOLUME_RECORD, dir);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct sw_err err;
    int r = sw_file_read(path, VOLUME_RECORD_MAX, &text, &err);

    if (r == SW_FILE_ABSENT || (r == 0 && text.len == 0))
        return 0;
    if (r == 0)
        r = pb_unpack_exact(&swarm__v1__volume_record__descriptor, text.data, text.len, out, &err);
    if (r == -ENOMEM)
        return r;
    if (r < 0)
        log_error("labels and options of a volume are lost: %s: %s", dir, err.msg);
    return 0;
}

int volume_load(struct volumes *all, const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/%s", all->dir, name);
    struct local_volume *v;
    Swarm__V1__VolumeRecord *record = NULL;
    struct stat st;

    if (stat(dir, &st) < 0 || !S_ISDIR(st.st_mode))
        return sw_err_set(err, -ENOTDIR, "'%s' is not a volume directory", dir);
    if (read_record(dir, &record) < 0)
        return sw_err_set(err, -ENOMEM, "out of memory");
    v = sw_calloc(1, sizeof(*v));
    v->recorded = record != NULL;
    v->record = v->recorded ? record : pb_new(&swarm__v1__volume_record__descriptor);
    /* The directory of a volume that never had a record contains only "_data", so its modification time is
     * the volume's creation time. */
    if (!v->recorded)
        v->record->created_ns = (int64_t)st.st_mtim.tv_sec * SW_NS_PER_S + st.st_mtim.tv_nsec;
    v->path = sw_asprintf("%s/" VOLUME_DATA, dir);
    v->missing = volume_path_is_missing(v->path);
    sw_list_init(&v->save.link);
    /* An entry whose directory has vanished may still have the name. */
    volume_forget(all, name);
    volume_table_add(all, &v->base, &volume_driver_local, name);
    volume_identity_load(all, v);
    volume_need_load(all, v);
    volume_unmark_moved(all, name);
    return 0;
}

void volume_forget(struct volumes *all, const char *name)
{
    struct local_volume *v = local_volume_get(all, name);

    if (v == NULL)
        return;
    volume_save_cancel(all, v);
    volume_free(all, v);
}

void volumes_notify(const struct volumes *all)
{
    if (all->o.on_change != NULL)
        all->o.on_change(all->o.arg);
}

void volume_emit(const struct volumes *all, const char *action, const char *name, const char *key,
                 const char *value)
{
    const struct event_attribute attribute = { key, value };
    const struct event e = {
        .type = "volume", .action = action, .id = name, .attributes = &attribute, .n_attributes = 1
    };

    if (all->o.events != NULL)
        event_emit(all->o.events, &e);
}

/* ---- the table ------------------------------------------------------------------------------- */

/* A power failure before a new volume was synced can leave it with an empty record. That creation
 * was not acknowledged, and repeating it must apply its labels and options. rmdir(2) makes sure that
 * the volume has no files. */
static bool is_incomplete(const struct volumes *all, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *record = sw_asprintf("%s/%s/" VOLUME_RECORD, all->dir, name);
    SW_CLEANUP(sw_free_ptr) char *data = sw_asprintf("%s/%s/" VOLUME_DATA, all->dir, name);
    struct stat st;

    return lstat(record, &st) == 0 && st.st_size == 0 && (rmdir(data) == 0 || errno == ENOENT);
}

/* Discards a volume whose creation a crash interrupted. The trash deals with interrupted
 * removals. */
static int load_one(struct volumes *all, const char *name, struct sw_err *err)
{
    struct sw_err ignored;
    int r;

    if (strncmp(name, VOLUME_NEW, strlen(VOLUME_NEW)) == 0)
        return volume_discard(all, name, err);
    if (strncmp(name, VOLUME_MOVE, strlen(VOLUME_MOVE)) == 0)
        return volume_move_load(all, name, err);
    if (sw_name_volume(name, &ignored) < 0)
        return 0;
    if (is_incomplete(all, name))
        return volume_discard(all, name, err);
    r = volume_load(all, name, err);
    own_disk_clean(all, name);
    return r == -ENOTDIR ? 0 : r;
}

static int load_all(struct volumes *all, struct sw_err *err)
{
    DIR *d = opendir(all->dir);
    const struct dirent *e;
    int r = 0;

    if (d == NULL)
        return sw_err_errno(err, errno, "read '%s'", all->dir);
    while (r == 0 && (e = readdir(d)) != NULL)
        r = load_one(all, e->d_name, err);
    (void)closedir(d);
    return r;
}

int volumes_new(struct volumes **out, const struct volumes_options *o, struct sw_err *err)
{
    struct volumes *all = sw_calloc(1, sizeof(*all));

    all->o = *o;
    sw_list_init(&all->jobs);
    sw_list_init(&all->moves);
    sw_list_init(&all->requests);
    sw_list_init(&all->replica_users);
    all->dir = sw_strdup(o->dir);
    all->loading = true;
    volume_saves_init(all);
    volume_removed_load(all);
    if (plugin_volumes_init(all, err) < 0 || sw_dir_make(all->dir, 0700, err) < 0 ||
        sw_trash_new(&all->trash, all->dir, VOLUME_GONE, 0, err) < 0 || load_all(all, err) < 0) {
        volumes_free(all);
        return err->code;
    }
    all->loading = false;
    volume_saves_resume(all);
    *out = all;
    return 0;
}

void volumes_free(struct volumes *all)
{
    if (all == NULL)
        return;
    volume_replicas_fini(all);
    plugin_volumes_fini(all);
    volume_requests_abort(all);
    sw_trash_unref(all->trash);
    volume_jobs_forget(all);
    volume_moves_forget(all);
    volume_saves_fini(all);
    volumes_set_needs(all, NULL);
    sw_strs_fini(&all->vanished);
    for (size_t i = local_volumes_count(all); i-- > 0;)
        volume_free(all, local_volume_get_at(all, i));
    sw_free(all->v);
    sw_free(all->dir);
    sw_free(all);
}

static void count(void *arg, const char *id)
{
    (void)id;
    ++*(size_t *)arg;
}

size_t volume_users(const struct volumes *all, const char *name, bool *known)
{
    size_t n = 0;

    *known = all->o.users(all->o.arg, name, count, &n);
    return n;
}
