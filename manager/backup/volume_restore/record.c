/* SPDX-License-Identifier: Apache-2.0
 * record.c - create the record of a restore, and take it through the stages after planning. */
#include <errno.h>
#include <string.h>

#include "common/backup/messages.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "manager/backup/volume_restore/restore.h"
#include "manager/storage/use/use.h"
#include "manager/volume/host_name/host_name.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"

#define ALPHANUMERIC   "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define NAME_MAX_CHARS 200
#define TEXT_MAX_CHARS 512

const Swarm__V1__VolumeRestore *volume_restore_of(const struct view *v,
                                                  const Swarm__V1__Resource *r)
{
    static Swarm__V1__VolumeRestore malformed = SWARM__V1__VOLUME_RESTORE__INIT;
    const Swarm__V1__VolumeRestore *restore =
        resource_payload(v, r, &swarm__v1__volume_restore__descriptor);

    if (restore != NULL && restore->n_references > 0 &&
        (unsigned)restore->stage <= RESTORE_STAGE(FAILED))
        return restore;
    malformed.stage = RESTORE_STAGE(FAILED);
    return &malformed;
}

static bool is_active(const struct view *v, const Swarm__V1__Resource *r)
{
    return volume_restore_of(v, r)->stage < RESTORE_STAGE(COMPLETE);
}

const Swarm__V1__Resource *volume_restore_next(const struct view *v)
{
    resource_each(r, v, RESOURCE_VOLUME_RESTORE)
    {
        if (is_active(v, r))
            return r;
    }
    return NULL;
}

/* ---- a new restore --------------------------------------------------------------------------- */

static bool is_volume_name(const char *s)
{
    return strspn(s, ALPHANUMERIC) > 0 && s[strspn(s, ALPHANUMERIC "_.-")] == '\0' &&
           strlen(s) <= NAME_MAX_CHARS;
}

const char *volume_restore_name_in(const char *reference)
{
    const char *slash = strrchr(reference, '/');

    return slash != NULL ? slash + 1 : reference;
}

static int check_request(const Swarm__V1__VolumeRestore *r, struct sw_err *err)
{
    if (r->n_references == 0 || r->n_references > VOLUME_RESTORE_VOLUMES_MAX)
        return sw_err_set(err, SW_E_INVALID, "a restore takes 1 to %d volumes",
                          VOLUME_RESTORE_VOLUMES_MAX);
    for (size_t i = 0; i < r->n_references; i++) {
        if (strlen(r->references[i]) > TEXT_MAX_CHARS ||
            !is_volume_name(volume_restore_name_in(r->references[i])))
            return sw_err_set(err, SW_E_INVALID, "invalid volume \"%.200s\": expected [NODE/]NAME",
                              r->references[i]);
    }
    if (r->new_name[0] != '\0' && !is_volume_name(r->new_name))
        return sw_err_set(err, SW_E_INVALID, "invalid volume name \"%.200s\"", r->new_name);
    if (r->new_name[0] != '\0' && r->n_references > 1)
        return sw_err_set(err, SW_E_INVALID, "only one volume can be restored under a new name");
    if (r->path[0] != '\0' && r->n_references > 1)
        return sw_err_set(err, SW_E_INVALID,
                          "a path can be restored for only one volume at a time");
    if (r->path[0] != '\0' && r->discard)
        return sw_err_set(err, SW_E_INVALID, "--discard cannot be combined with --path");
    if (strlen(r->backup_id) > TEXT_MAX_CHARS)
        return sw_err_set(err, SW_E_INVALID, "invalid backup ID");
    return 0;
}

/* A user who repeats an interrupted command does not want the data to be rolled back twice. */
static bool repeats(const Swarm__V1__VolumeRestore *a, const Swarm__V1__VolumeRestore *b)
{
    return b->n_references > 0 && strcmp(a->references[0], b->references[0]) == 0 &&
           strcmp(a->new_name, b->new_name) == 0 && strcmp(a->path, b->path) == 0;
}

int volume_restore_create(const struct view *v, const char *id,
                          const Swarm__V1__VolumeRestore *request, struct txn *x,
                          struct sw_err *err)
{
    size_t n_active = 0;

    if (check_request(request, err) < 0)
        return err->code;
    if (resource_after(v, RESOURCE_BACKUP_SCHEDULE, 0) == NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "the cluster has no backups: see \"swarm snapshot schedule --help\"");
    resource_each(r, v, RESOURCE_VOLUME_RESTORE)
    {
        n_active += is_active(v, r);
        if (is_active(v, r) && repeats(request, volume_restore_of(v, r)))
            return sw_err_set(err, SW_E_CONFLICT,
                              "%s is already being restored: see \"swarm volume restores\"",
                              request->references[0]);
    }
    if (n_active >= VOLUME_RESTORES_ACTIVE_MAX)
        return sw_err_set(err, SW_E_CONFLICT, "%d restores are waiting already",
                          VOLUME_RESTORES_ACTIVE_MAX);
    (void)resource_create(x, RESOURCE_VOLUME_RESTORE, id, request);
    return 0;
}

/* ---- the later stages ------------------------------------------------------------------------ */

/* Makes room for one more restore that has ended. */
static void delete_oldest(const struct view *v, struct txn *x)
{
    size_t n_ended = 0;

    resource_each(r, v, RESOURCE_VOLUME_RESTORE)
    {
        n_ended += !is_active(v, r);
    }
    resource_each(r, v, RESOURCE_VOLUME_RESTORE)
    {
        if (!is_active(v, r) && n_ended-- >= VOLUME_RESTORES_KEPT)
            resource_delete(x, r);
    }
}

const struct view_node *volume_restore_new_primary(const struct view *v,
                                                   const Swarm__V1__VolumeRestore *r)
{
    uint64_t primary = 0;

    for (size_t i = 0; r->stage == RESTORE_STAGE(RESTORING) && i < r->n_volumes; i++) {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, r->volumes[i]->name);

        if (!r->volumes[i]->replicated || record == NULL ||
            (i > 0 && record->config->primary != primary))
            return NULL;
        primary = record->config->primary;
    }
    return primary != r->node ? view_node(v, primary) : NULL;
}

/* "HOSTNAME/NAME" is on a former primary. Clients take RestoredVolume.kept to be on the target. */
static void set_kept(Swarm__V1__VolumeRestore *r, Swarm__V1__RestoredVolume *volume,
                     const char *kept)
{
    const size_t host_len = strspn(kept, ALPHANUMERIC "_.-");

    if (is_volume_name(kept))
        pb_set_string(&volume->kept, kept);
    else if (host_len <= NAME_MAX_CHARS && kept[host_len] == '/' &&
             is_volume_name(kept + host_len + 1))
        pb_add(&r->n_notes, &r->notes,
               sw_asprintf("the former files of %s are kept until you run: swarm volume rm %s",
                           volume->name, kept));
}

void volume_restore_committed(Swarm__V1__VolumeRestore *r, const json_t *reply)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RestoreReply *state = NULL;
    struct sw_err ignored; /* only the names of the kept volumes are then unknown */

    (void)codec_decode(&restore_reply_codec, reply, &state, &ignored);
    for (size_t i = 0; i < r->n_volumes; i++) {
        const Swarm__V1__CommittedVolume *v = restore_reply_find(state, r->volumes[i]->name);

        pb_set_string(&r->volumes[i]->entry, "");
        if (v != NULL)
            set_kept(r, r->volumes[i], v->kept);
    }
    r->stage = RESTORE_STAGE(ACTIVATING);
}

void volume_restore_import_host_names(const struct view *v, Swarm__V1__VolumeRestore *r,
                                      struct txn *x)
{
    for (size_t i = 0; i < r->n_volumes; i++) {
        Swarm__V1__RestoredVolume *volume = r->volumes[i];

        host_names_import(v, x, volume->name, r->node, volume->host_names, volume->n_host_names);
        while (volume->n_host_names > 0)
            pb_free(volume->host_names[--volume->n_host_names]);
    }
}

static int make_current(const struct view *v, Swarm__V1__VolumeRestore *r,
                        Swarm__V1__RestoredVolume *volume, int64_t now_ns, struct txn *x,
                        struct sw_err *err)
{
    const Swarm__V1__Volume *record = volume_record(v, volume->name);
    struct volume_use_request request = { .volume = volume->name,
                                          .node = r->node,
                                          .now_ns = now_ns };
    SW_CLEANUP(sw_strs_fini) struct sw_strs notes = { 0 };
    size_t n_current = 0;

    for (size_t i = 0; record != NULL && i < record->n_copies; i++)
        n_current += record->copies[i]->n_users > 0;
    /* With one copy, its users follow even if they have failed over since the plan was made. */
    if (n_current > 1)
        request.from = volume->replaces;
    if (volume_use(v, &request, x, &notes, err) < 0)
        return sw_err_wrap(err, "%s/%s was restored, but is not in use", r->hostname, volume->name);
    for (size_t i = 0; i < notes.n; i++)
        pb_add(&r->n_notes, &r->notes, sw_strdup(notes.v[i]));
    pb_set_string(&volume->replaces, "");
    return 0;
}

static bool has_replica(const struct view *v, uint64_t node, const char *name)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, name);

    return record != NULL && replicated_volume_is_member(record, node);
}

/* A volume that works again has newer data than the backup, so it is not replaced. */
static int rebuild_replicated(const struct view *v, Swarm__V1__VolumeRestore *r, const char *name,
                              struct txn *x, struct sw_err *err)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(v, name);

    if (record == NULL || record->from_local || has_replica(v, r->node, name))
        return 0;
    if (!replicated_volume_is_lost(record))
        return sw_err_set(err, SW_E_CONFLICT,
                          "volume %s has become available again and was not replaced; the restored "
                          "files are in %s/%s",
                          name, r->hostname, name);
    replicated_volume_rebuild(v, name, x);
    pb_add(&r->n_notes, &r->notes,
           sw_asprintf("volume %s is now being replicated again; former copies that return are "
                       "kept until you run: swarm volume rm %s",
                       name, record->id));
    return 0;
}

static bool awaits_switch(const struct view *v, const Swarm__V1__VolumeRestore *r,
                          const Swarm__V1__RestoredVolume *volume)
{
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(volume_record(v, volume->name), r->node);

    return volume->replaces[0] != '\0' && (copy == NULL || copy->n_users == 0);
}

/* Rule 10. Tasks may have written to a home that has returned since the plan was made. */
static int check_still_lost(const struct view *v, const Swarm__V1__VolumeRestore *r,
                            struct sw_err *err)
{
    for (size_t i = 0; r->lost_node[0] != '\0' && i < r->n_volumes; i++) {
        const char *name = r->volumes[i]->name;

        if (awaits_switch(v, r, r->volumes[i]) &&
            volume_restore_lost_home(v, volume_record(v, name), r->lost_node) == NULL)
            return sw_err_set(err, SW_E_CONFLICT,
                              "%s has returned or is no longer the home, so nothing was replaced; "
                              "the restored files are in %s/%s: choose a copy with "
                              "\"swarm volume use NODE/%s\"",
                              r->lost_node, r->hostname, name, name);
    }
    return 0;
}

int volume_restore_activate(const struct view *v, Swarm__V1__VolumeRestore *r, int64_t now_ns,
                            struct txn *x, struct sw_err *err)
{
    const struct view_node *node = view_node(v, r->node);

    if (node == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "node %s was removed", r->hostname);
    for (size_t i = 0; i < r->n_volumes; i++) {
        if (local_volume_on(node, r->volumes[i]->name) == NULL &&
            local_volume_list_is_complete(node) && !has_replica(v, r->node, r->volumes[i]->name))
            return sw_err_set(err, SW_E_UNAVAILABLE,
                              "node %s does not report the restored volume %s", r->hostname,
                              r->volumes[i]->name);
    }
    if (check_still_lost(v, r, err) < 0)
        return err->code;
    for (size_t i = 0; i < r->n_volumes; i++) {
        if (awaits_switch(v, r, r->volumes[i]))
            return make_current(v, r, r->volumes[i], now_ns, x, err);
    }
    for (size_t i = 0; i < r->n_volumes; i++) {
        if (rebuild_replicated(v, r, r->volumes[i]->name, x, err) < 0)
            return err->code;
    }
    r->stage = RESTORE_STAGE(COMPLETE);
    delete_oldest(v, x);
    return 0;
}

/* A lost connection can have many codes, so the list is that of the permanent errors. A node's status 500
 * is SW_E_INTERNAL; one that cannot be reached causes status 503. */
bool volume_restore_may_retry(int code)
{
    static const int permanent[] = {
        SW_E_INVALID,    SW_E_NOT_FOUND,   SW_E_CONFLICT, SW_E_PRECONDITION, SW_E_FORBIDDEN,
        SW_E_PERMISSION, SW_E_UNSUPPORTED, SW_E_CORRUPT,  SW_E_INTERNAL,     -EACCES,
        -EDQUOT,         -EFBIG,           -ENOENT,       -ENOSPC,           -ENOTDIR,
        -EPERM,          -EROFS,           -EXDEV,
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(permanent); i++) {
        if (code == permanent[i])
            return false;
    }
    return true;
}

void volume_restore_fail(const struct view *v, const Swarm__V1__Resource *stored, const char *why,
                         struct txn *x)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeRestore *r = pb_clone(volume_restore_of(v, stored));

    for (size_t i = 0; i < r->n_volumes; i++)
        pb_set_string(&r->volumes[i]->entry, "");
    r->stage = RESTORE_STAGE(FAILED);
    pb_set_string(&r->error, why);
    sw_text_repair(r->error);
    resource_update(x, stored, r);
    delete_oldest(v, x);
}
