/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/repository/password.h"

#include <string.h>
#include <sys/file.h>

#include "agent/storage/backup/helper/repository/state.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/json/member.h"

static int list_keys(struct operation *op, Swarm__V1__BackupRequest *into, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *keys = NULL;

    if (restic_run_unlocking(op, RESTIC_ARGS("key", "list", "--json", "--quiet"), &text, err) < 0)
        return err->code;
    keys = json_loads(sw_buf_str(&text), 0, NULL);
    for (size_t i = 0; i < json_array_size(keys); i++)
        pb_add(&into->n_key_ids, &into->key_ids,
               sw_strdup(sw_json_text(json_array_get(keys, i), "id")));
    return into->n_key_ids > 0
               ? 0
               : sw_err_set(err, SW_E_PROTOCOL, "restic did not print a list of keys");
}

/* restic reads the new password from its standard input, as that is no terminal. */
int password_add(struct operation *op, json_t **result, struct sw_err *err)
{
    const char *password = op->request->new_password;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupRequest *next = pb_new(&swarm__v1__backup_request__descriptor);
    SW_CLEANUP(catalog_fini) struct catalog c = { 0 };
    SW_CLEANUP(restic_free_ptr) struct restic *r = NULL;

    if (list_keys(op, next, err) < 0 || catalog_load(&c, op, err) < 0 ||
        state_store_key(op, &c, err) < 0 ||
        restic_start(&r, op, RESTIC_ARGS("key", "add", "--quiet"), err) < 0 ||
        restic_write(r, password, strlen(password), err) < 0 || restic_finish(r, NULL, err) < 0)
        return err->code;
    *result = codec_write(&backup_request_codec, next);
    return 0;
}

/* The readers that are still running have the old password. */
int password_remove(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int lock = operation_lock(op, LOCK_PRUNE, LOCK_EX, err);

    (void)result;
    if (lock < 0)
        return lock;
    for (size_t i = 0; i < op->request->n_key_ids; i++) {
        if (restic_run_unlocking(
                op, RESTIC_ARGS("key", "remove", "--quiet", "--", op->request->key_ids[i]), NULL,
                err) < 0)
            return err->code;
    }
    return 0;
}
