/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/restore_volumes.h"

#include <string.h>

#include "agent/storage/backup/helper/files/deliver.h"
#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/list_files.h"
#include "common/backup/line.h"
#include "common/backup/messages.h"

#define ROOM_S 7500 /* longer than a node takes to stop its containers and to remove the files */

int restore_room_ask(struct operation *op, const char *path, Swarm__V1__RoomRequest *request,
                     Swarm__V1__RoomReply **answer, struct sw_err *err)
{
    json_auto_t *body = codec_write(&room_request_codec, request);
    json_auto_t *reply = NULL;
    const struct engine_request req = {
        .method = "POST", .path = path, .body = body, .idle_s = ROOM_S
    };

    return engine_send(op, &req, &reply, err) < 0
               ? err->code
               : codec_decode(&room_reply_codec, reply, answer, err);
}

static void note_discarded(const Swarm__V1__RoomReply *answer, char **discarded)
{
    const char *names = answer != NULL ? answer->discarded : "";

    sw_free(*discarded);
    *discarded = *names != '\0' ? sw_strdup(names) : NULL;
}

/* A refusal of the node names what it has discarded. After other errors, that is unknown. */
static int discard_files(struct operation *op, const char *path, Swarm__V1__RoomRequest *request,
                         char **discarded, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RoomReply *answer = NULL;
    int r;

    operation_status(op, "", "stopping the containers and discarding the present files");
    request->discard = true;
    r = restore_room_ask(op, path, request, &answer, err);
    note_discarded(answer, discarded);
    if (r < 0 && r != SW_E_CONFLICT && r != SW_E_PRECONDITION && r != SW_E_INVALID)
        return sw_err_wrap(err, "the present files may have been discarded");
    return r;
}

/* Has the node compare an unchecked archive with the present files, before any are discarded. */
static int check_archive(struct operation *op, const Swarm__V1__BackupRequestVolume *v,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *node = engine_escape(op->request->target);
    SW_CLEANUP(sw_free_ptr) char *name = engine_escape(v->name);
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("/nodes/%s/volumes/%s/check-archive", node, name);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__BackupFiles *list = NULL;
    json_auto_t *body = NULL;
    int r;

    if (!manifest_has_unchecked_archive(v->item) || strcmp(v->name, v->item->name) != 0)
        return 0;
    if (list_files_of_tar(op, v->item, "", true, &list, err) < 0)
        return err->code;
    list->has_backup = true;
    pb_set_string(&list->saved_at, v->item->captured_at);
    body = codec_write(&backup_files_codec, list);
    r = engine_call(op, "POST", path, body, NULL, err);
    if (r == SW_E_CONFLICT)
        return sw_err_wrap(err,
                           "volume %s was not replaced (restore it with --name, and move "
                           "the files to the program's directory)",
                           v->name);
    return r;
}

/* Ask the node, and let it discard the present files if the request allows that
 * @restore_path: the route /nodes/{id}/restores/{restore}
 * @discarded:    returned, also on failure: the names of those whose files are discarded, for a message; or NULL
 *
 * Nothing is discarded until each volume has been read from the repository without an error.
 * Return: 0; SW_E_CONFLICT for lack of room; the errors of engine_send() and item_verify().
 */
static int prepare_room(struct operation *op, const char *restore_path,
                        const Swarm__V1__RestoreReply *state, char **discarded, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/room", restore_path);
    SW_CLEANUP(sw_free_ptr)
    const Swarm__V1__ManifestEntry **due = sw_calloc(op->request->n_volumes + 1, sizeof(void *));
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__RoomRequest *sizes = pb_new(&swarm__v1__room_request__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RoomReply *answer = NULL;
    size_t n = 0;

    if (op->request->file[0] != '\0') /* the size of one path is unknown */
        return 0;
    for (size_t i = 0; i < op->request->n_volumes; i++) {
        const Swarm__V1__BackupRequestVolume *v = op->request->volumes[i];

        if (v->empty || v->item == NULL || restore_reply_find(state, v->name) != NULL)
            continue;
        if (check_archive(op, v, err) < 0)
            return err->code;
        due[n++] = v->item;
        backup_add_entry(&sizes->n_volumes, &sizes->volumes, v->name)->bytes =
            manifest_restore_bytes(v->item);
    }
    sizes->has_discard = true;
    if (n > 0 && restore_room_ask(op, path, sizes, &answer, err) < 0)
        return err->code;
    note_discarded(answer, discarded);
    if (answer == NULL || answer->enough)
        return 0;
    if (!op->request->discard)
        return sw_err_set(err, SW_E_CONFLICT,
                          "%.300s; free some space, or use \"swarm volume restore --discard\" to "
                          "delete the present files first",
                          answer->reason);
    for (size_t i = 0; i < n; i++) {
        if (deliver_check(op, due[i], restore_path, err) < 0)
            return sw_err_wrap(err, "nothing was discarded");
        if (item_verify(op, due[i], err) < 0)
            return sw_err_wrap(err, "nothing was discarded, because the backup cannot be read");
    }
    return discard_files(op, path, sizes, discarded, err);
}

static int stage_all(struct operation *op, const char *node, const char *id,
                     const Swarm__V1__RestoreReply *state, json_t *body, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__RestoreCommit *commit = pb_new(&swarm__v1__restore_commit__descriptor);

    for (size_t i = 0; i < op->request->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *item = op->request->volumes[i]->item;
        const char *name = op->request->volumes[i]->name;
        const bool empty = op->request->volumes[i]->empty;
        Swarm__V1__RestoreCommitVolume *v = restore_commit_add(commit, name, item);
        SW_CLEANUP(sw_free_ptr) char *escaped = engine_escape(name);
        SW_CLEANUP(sw_free_ptr) char *resolved = list_files_resolve(item, op->request->file);
        SW_CLEANUP(sw_free_ptr) char *file = engine_escape(resolved);
        SW_CLEANUP(sw_free_ptr)
        char *path = sw_asprintf("/nodes/%s/volumes/%s/stage?restore=%s%s%s", node, escaped, id,
                                 *file != '\0' ? "&path=" : "", file);

        if (!empty && item == NULL)
            return sw_err_set(err, SW_E_INVALID, "the request has no item for volume %s", name);
        if (!empty && restore_reply_find(state, name) == NULL &&
            (list_files_check_path(op, item, op->request->file, err) < 0 ||
             item_restore(op, item, path, NULL, err) < 0))
            return err->code;
        v->has_selection = true;
        v->empty = empty;
        pb_set_string(&v->path, resolved);
    }
    (void)codec_write_into(&restore_commit_codec, commit, body);
    return operation_tick(op, err);
}

static int name_discarded(const char *discarded, struct sw_err *err)
{
    if (discarded == NULL)
        return err->code;
    return sw_err_wrap(err, "the former files of %.200s are discarded, so repeat the restore",
                       discarded);
}

/* With "--name", no volume has the name that it has in the backup. */
static const char *commit_status(const Swarm__V1__BackupRequest *request)
{
    for (size_t i = 0; i < request->n_volumes; i++) {
        const Swarm__V1__BackupRequestVolume *v = request->volumes[i];

        if (v->item == NULL || strcmp(v->name, v->item->name) == 0)
            return "stopping the containers and replacing the files";
    }
    return "creating the volume";
}

int restore_volumes(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *node = engine_escape(op->request->target);
    SW_CLEANUP(sw_free_ptr) char *id = engine_escape(op->request->restore);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/restores/%s", node, id);
    SW_CLEANUP(sw_free_ptr) char *commit_path = sw_asprintf("%s/commit", path);
    json_auto_t *body = json_object();
    const struct engine_request commit = {
        .method = "POST", .path = commit_path, .body = body, .idle_s = RESTORE_COMMIT_S
    };
    const struct engine_request inspect = { .method = "GET",
                                            .path = path,
                                            .idle_s = RESTORE_COMMIT_S };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RestoreReply *state = NULL;
    json_auto_t *reply = NULL;
    SW_CLEANUP(sw_free_ptr) char *discarded = NULL;
    struct sw_err ignored; /* the node also removes staged files after a timeout */

    if (engine_send(op, &inspect, &reply, err) < 0 ||
        codec_decode(&restore_reply_codec, reply, &state, err) < 0)
        return err->code;
    if (prepare_room(op, path, state, &discarded, err) < 0 ||
        stage_all(op, node, id, state, body, err) < 0) {
        if (err->code != SW_E_CANCELED) /* the next leader may be at work already */
            (void)engine_call(op, "DELETE", path, NULL, NULL, &ignored);
        return name_discarded(discarded, err);
    }
    operation_emit(op, BACKUP_LINE(.status = commit_status(op->request), .commit = true));
    return engine_send(op, &commit, result, err) < 0 ? name_discarded(discarded, err) : 0;
}
