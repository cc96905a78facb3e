/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/repository/packs.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "agent/storage/backup/helper/repository/backend.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/parse.h"
#include "common/io/file.h"

static int has_repair_commands(struct operation *op, bool *out, struct sw_err *err)
{
    static const char prefix[] = "restic 0.";
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (restic_run(op, RESTIC_ARGS("version"), &text, err) < 0)
        return err->code;
    *out = strncmp(sw_buf_str(&text), prefix, strlen(prefix)) != 0 ||
           sw_int_or(sw_buf_str(&text) + strlen(prefix), 0) >= 17;
    return 0;
}

static int keep_copy(struct operation *op, const char *id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/damaged/%s", op->work_dir, id);
    SW_CLEANUP(sw_buf_fini) struct sw_buf pack = SW_BUF_INIT;

    if (restic_run(op, RESTIC_ARGS("cat", "--no-lock", "pack", id), &pack, err) < 0 ||
        sw_dir_make_for(path, 0700, err) < 0 ||
        sw_file_write(path, sw_buf_str(&pack), pack.len, 0600, err) < 0)
        return sw_err_wrap(err, "keep a copy of pack %.8s", id);
    return 0;
}

/* restic writes a copy of its own into its working directory, and refuses to overwrite one. */
static int rescue(struct operation *op, const char *id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_asprintf("%s/tmp/pack-%s", op->work_dir, id);
    int r;

    (void)unlink(copy);
    r = restic_run_unlocking(op, RESTIC_ARGS("repair", "packs", "--quiet", id), NULL, err);
    (void)unlink(copy);
    return r;
}

/* An S3 server also confirms the deletion of a file that it does not have. */
static int rebuild_index(struct operation *op, const struct sw_strs *deleted, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf messages = SW_BUF_INIT;
    int r;

    op->messages = &messages;
    r = restic_run_unlocking(op, RESTIC_ARGS("rebuild-index", "--quiet"), NULL, err);
    op->messages = NULL;
    for (size_t i = 0; r == 0 && i < deleted->n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *line = sw_asprintf("removing not found pack file %s", deleted->v[i]);

        if (strstr(sw_buf_str(&messages), line) == NULL)
            return sw_err_set(err, -EIO, "the server still has pack %s", deleted->v[i]);
    }
    return r;
}

int packs_remove(struct operation *op, const struct sw_strs *ids, struct sw_err *err)
{
    bool can_repair = false;

    if (has_repair_commands(op, &can_repair, err) < 0)
        return err->code;
    for (size_t i = 0; i < ids->n; i++) {
        if (keep_copy(op, ids->v[i], err) < 0 ||
            (can_repair ? rescue(op, ids->v[i], err) : backend_delete_pack(op, ids->v[i], err)) < 0)
            return err->code;
    }
    return can_repair
               ? restic_run_unlocking(op, RESTIC_ARGS("repair", "index", "--quiet"), NULL, err)
               : rebuild_index(op, ids, err);
}
