/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/files/transfer.h"

#include <string.h>

#include "agent/storage/backup/helper/files/scratch.h"
#include "agent/storage/backup/helper/item.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"

#define KEEP_ALIVE_NS (60 * SW_NS_PER_S)

struct run {
    struct operation *op;
    const struct transfer_options *o;
    bool restores;
    int64_t alive_ns; /* monotonic */
};

static int on_tick(void *arg, uint64_t read_bytes, uint64_t written_bytes, struct sw_err *err)
{
    struct run *r = arg;
    const struct transfer_options *o = r->o;
    const uint64_t done = r->restores ? written_bytes : read_bytes;

    if (o->name != NULL)
        operation_progress(r->op, o->name, o->status, (int64_t)SW_MIN(done, (uint64_t)o->bytes),
                           o->bytes);
    if (o->keep_alive != NULL && sw_mono_ns() - r->alive_ns > KEEP_ALIVE_NS) {
        o->keep_alive(o->arg);
        r->alive_ns = sw_mono_ns();
    }
    if (o->to_scratch && scratch_room(r->op) < 0)
        return sw_err_set(err, SW_E_CONFLICT,
                          "the disk of the manager that runs restic is almost full");
    return 0;
}

static int run(struct run *r, const struct sw_strs *args, struct sw_buf *output, struct sw_err *err)
{
    const struct jail_files files = { r->o->mounts, r->o->n_mounts, r->restores };
    SW_CLEANUP(restic_free_ptr) struct restic *restic = NULL;

    r->alive_ns = sw_mono_ns();
    if (restic_start_with_files(&restic, r->op, &files, (const char *const *)args->v, err) < 0)
        return err->code;
    restic_watch(restic, on_tick, r);
    return restic_finish(restic, output, err);
}

static void add_all(struct sw_strs *args, const char *const *words)
{
    for (; *words != NULL; words++)
        sw_strs_add(args, *words);
}

/* Return: what follows @prefix in the last line that begins with it; "" if there is none. */
static const char *last_line(const struct sw_buf *output, const char *prefix)
{
    const char *found = "";

    for (const char *s = sw_buf_str(output); (s = strstr(s, prefix)) != NULL; s++)
        found = s + strlen(prefix);
    return found;
}

/* With --json, restic 0.14 does not say why it could not read a file. */
int transfer_save(struct operation *op, const struct transfer_options *o,
                  struct transfer_result *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    SW_CLEANUP(sw_strs_fini) struct sw_strs args = { 0 };
    const char *id;
    size_t len;

    add_all(&args, RESTIC_ARGS("backup", "--host", "swarm", "--tag", TAG_DATA));
    if (o->parent != NULL && *o->parent != '\0')
        sw_strs_take(&args, sw_asprintf("--parent=%s", o->parent));
    else
        sw_strs_add(&args, "--force");
    for (size_t i = 0; i < o->n_mounts; i++)
        sw_strs_add(&args, o->mounts[i].target);
    if (run(&(struct run){ .op = op, .o = o }, &args, &output, err) < 0)
        return err->code;
    id = last_line(&output, "\nsnapshot ");
    len = strspn(id, "0123456789abcdef");
    out->files = sw_int_or(last_line(&output, "\nprocessed "), -1);
    if (len < MANIFEST_ID_CHARS || len >= sizeof(out->snapshot) ||
        strncmp(id + len, " saved", strlen(" saved")) != 0)
        return sw_err_set(err, SW_E_PROTOCOL,
                          "restic did not confirm that it has stored the files");
    (void)snprintf(out->snapshot, sizeof(out->snapshot), "%.*s", (int)len, id);
    return 0;
}

/* Source: Go, path/filepath.Match. */
static char *include_option(const char *path)
{
    struct sw_buf out = SW_BUF_INIT;

    sw_buf_puts(&out, "--include=");
    for (; *path != '\0'; path++) {
        if (strchr("*?[\\", *path) != NULL)
            sw_buf_putc(&out, '\\');
        sw_buf_putc(&out, *path);
    }
    return sw_allocated(sw_buf_steal(&out));
}

int transfer_restore(struct operation *op, const struct transfer_options *o, const char *snapshot,
                     const struct sw_strs *paths, const char *target, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs args = { 0 };

    add_all(&args, RESTIC_ARGS("restore", "--no-lock", "--quiet", "--target", target, snapshot));
    for (size_t i = 0; i < paths->n; i++)
        sw_strs_take(&args, include_option(paths->v[i]));
    return run(&(struct run){ .op = op, .o = o, .restores = true }, &args, NULL, err);
}
