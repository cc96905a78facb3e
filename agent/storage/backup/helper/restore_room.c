/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/restore_room.h"

#include "agent/storage/backup/helper/files/deliver.h"
#include "agent/storage/backup/helper/item.h"
#include "common/json/member.h"

#define ROOM_S 7500 /* longer than a node takes to stop its containers and to remove the files */

/* @answer: returned. */
static int ask(struct operation *op, const char *path, json_t *volumes, bool discard,
               json_t **answer, struct sw_err *err)
{
    json_auto_t *body = json_pack("{s:O,s:b}", "Volumes", volumes, "Discard", discard);
    const struct engine_request req = {
        .method = "POST", .path = path, .body = body, .idle_s = ROOM_S
    };

    return engine_send(op, &req, answer, err);
}

static void note_discarded(const json_t *answer, char **discarded)
{
    const char *names = sw_json_text(answer, "Discarded");

    sw_free(*discarded);
    *discarded = *names != '\0' ? sw_strdup(names) : NULL;
}

/* A refusal of the node names what it has discarded. After other errors, that is unknown. */
static int discard_files(struct operation *op, const char *path, json_t *volumes, char **discarded,
                         struct sw_err *err)
{
    json_auto_t *answer = NULL;
    int r;

    operation_status(op, "", "stopping the containers and discarding the present files");
    r = ask(op, path, volumes, true, &answer, err);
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
    json_auto_t *sizes = json_array();
    json_auto_t *answer = NULL;
    int r;

    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(
            sizes, json_pack("{s:s,s:I}", "Name", volumes[i]->name, "Bytes",
                             (json_int_t)manifest_restore_bytes(volumes[i]->item)));
    r = n > 0 ? ask(op, path, sizes, false, &answer, err) : 0;
    if (r == SW_E_NOT_FOUND && op->request->discard)
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "--discard needs an upgrade of the volume's node and of the managers");
    if (r < 0)
        return r == SW_E_NOT_FOUND ? 0 : r;
    note_discarded(answer, discarded);
    if (!json_is_false(json_object_get(answer, "Enough")))
        return 0;
    if (!op->request->discard)
        return sw_err_set(err, SW_E_CONFLICT,
                          "%.300s; free some space, or use \"swarm volume restore --discard\" to "
                          "delete the present files first",
                          sw_json_text(answer, "Reason"));
    for (size_t i = 0; i < n; i++) {
        if (deliver_check(op, volumes[i]->item, restore_path, err) < 0)
            return sw_err_wrap(err, "nothing was discarded");
        if (item_verify(op, volumes[i]->item, err) < 0)
            return sw_err_wrap(err, "nothing was discarded, because the backup cannot be read");
    }
    return discard_files(op, path, sizes, discarded, err);
}
