/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/restore_room.h"

#include "agent/storage/backup/helper/files/deliver.h"
#include "agent/storage/backup/helper/item.h"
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

int restore_room_prepare(struct operation *op, const char *restore_path,
                         Swarm__V1__BackupRequestVolume *const *volumes, size_t n, char **discarded,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/room", restore_path);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__RoomRequest *sizes = pb_new(&swarm__v1__room_request__descriptor);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RoomReply *answer = NULL;
    int r;

    for (size_t i = 0; i < n; i++)
        backup_add_entry(&sizes->n_volumes, &sizes->volumes, volumes[i]->name)->bytes =
            manifest_restore_bytes(volumes[i]->item);
    sizes->has_discard = true;
    r = n > 0 ? restore_room_ask(op, path, sizes, &answer, err) : 0;
    if (r < 0)
        return r;
    note_discarded(answer, discarded);
    if (answer == NULL || answer->enough)
        return 0;
    if (!op->request->discard)
        return sw_err_set(err, SW_E_CONFLICT,
                          "%.300s; free some space, or use \"swarm volume restore --discard\" to "
                          "delete the present files first",
                          answer->reason);
    for (size_t i = 0; i < n; i++) {
        if (deliver_check(op, volumes[i]->item, restore_path, err) < 0)
            return sw_err_wrap(err, "nothing was discarded");
        if (item_verify(op, volumes[i]->item, err) < 0)
            return sw_err_wrap(err, "nothing was discarded, because the backup cannot be read");
    }
    return discard_files(op, path, sizes, discarded, err);
}
