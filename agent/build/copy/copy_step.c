/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/build/copy/copy_step.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "agent/build/copy/copy_priv.h"
#include "agent/container/copy.h"
#include "agent/image/unpack/unpack.h"
#include "common/base/alloc.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/dockerfile/expand.h"
#include "common/io/work.h"

#define QUEUE_HIGH ((size_t)1 << 20)

static void test_next(struct copy_step *p);
static void copy_next(struct copy_step *p);

/* ---- completion ------------------------------------------------------------------------------ */

static void copy_step_free(struct copy_step *p)
{
    for (size_t i = 0; i < p->n_items; i++)
        copy_step_item_fini(&p->items[i]);
    sw_free(p->items);
    sw_free(p->as);
    sw_close_ptr(&p->to);
    sw_close_ptr(&p->source);
    sw_close_ptr(&p->root);
    sw_strs_fini(&p->lower);
    sw_strs_fini(&p->from);
    sw_strs_fini(&p->remotes);
    instruction_fini(&p->instruction);
    sw_free(p->dir);
    sw_free(p->context);
    sw_free(p->workdir);
    sw_free(p->workdir_owner);
    sw_free(p);
}

static void stop_copies(struct copy_step *p)
{
    if (p->in != NULL)
        copy_cancel(p->in);
    if (p->file_stream != NULL)
        file_stream_cancel(p->file_stream);
    p->in = NULL;
    p->file_stream = NULL;
}

static void finish(struct copy_step *p, const struct sw_err *err)
{
    const struct copy_step_events *events = p->events;
    void *arg = p->arg;
    bool changed = p->changed;
    struct sw_err copy = err != NULL ? *err : (struct sw_err){ 0 };

    stop_copies(p);
    copy_step_free(p); /* unmounts the overlay, so that the layer can be read */
    events->done(arg, changed, err != NULL ? &copy : NULL);
}

void copy_step_cancel(struct copy_step *p)
{
    stop_copies(p);
    p->canceled = true;
    if (p->work != NULL)
        sw_work_cancel(p->work);
    else
        copy_step_free(p);
}

/* ---- streaming an archive to swarm-unpack ---------------------------------------------------- */

static void on_drained(void *arg)
{
    struct copy_step *p = arg;

    if (p->file_stream != NULL)
        file_stream_resume(p->file_stream);
}

static void on_data(void *arg, const void *data, size_t len)
{
    struct copy_step *p = arg;

    if (copy_write(p->in, data, len) <= QUEUE_HIGH)
        file_stream_resume(p->file_stream);
}

static void on_all_read(void *arg, const struct sw_err *err)
{
    struct copy_step *p = arg;

    p->file_stream = NULL;
    if (err == NULL) {
        copy_write_end(p->in);
        return;
    }
    finish(p, err);
}

/* ---- work on a thread ------------------------------------------------------------------------ */

static void on_worked(void *arg)
{
    struct copy_step *p = arg;

    p->work = NULL;
    if (p->canceled)
        copy_step_free(p);
    else if (p->result < 0)
        finish(p, &p->err);
    else
        p->then(p);
}

static void start_work(struct copy_step *p, sw_work_fn *work, void (*then)(struct copy_step *p))
{
    p->then = then;
    p->work = sw_work_queue(p->loop, SW_WORK_BULK, work, on_worked, p);
}

/* ---- ADD: ask swarm-unpack whether a file with a known magic number is really a tar ---------- */

static void on_tested(void *arg, const struct sw_err *err)
{
    struct copy_step *p = arg;

    p->in = NULL;
    stop_copies(p);
    p->items[p->at++].archive = err == NULL;
    test_next(p);
}

static void report_digest(struct copy_step *p)
{
    uint8_t digest[SW_SHA256_BYTES];
    char hex[2 * SW_SHA256_BYTES + 1];

    sw_sha256_final(&p->sum, digest);
    sw_hex(digest, sizeof(digest), hex);
    p->at = 0;
    if (p->events->found(p->arg, hex))
        start_work(p, copy_step_open, copy_next);
    else
        copy_step_free(p);
}

static void test_next(struct copy_step *p)
{
    const struct copy_events in = { .drained = on_drained, .done = on_tested, .arg = p };
    const struct copy_events ev = { .data = on_data, .done = on_all_read, .arg = p };
    struct copy_options o = { .loop = p->loop, .unpackers = p->unpackers, .in = true };
    SW_CLEANUP(source_fini) struct source file = { .dir = -1 };
    struct sw_err err;

    while (p->at < p->n_items && !p->items[p->at].archive)
        p->at++;
    if (p->at == p->n_items) {
        report_digest(p);
        return;
    }
    if (copy_step_item_open(p, &p->items[p->at], &file, &err) < 0) {
        finish(p, &err);
        return;
    }
    o.flags = UNPACK_LOOK;
    o.dir = fcntl(file.dir, F_DUPFD_CLOEXEC, 3);
    o.root = fcntl(file.dir, F_DUPFD_CLOEXEC, 3);
    if (copy_start(&p->in, &o, &in, &err) < 0 ||
        file_stream_start(&p->file_stream, p->loop, file.dir, file.name, &ev, &err) < 0)
        finish(p, &err);
}

/* ---- writing the new layer ------------------------------------------------------------------- */

static void on_extracted(void *arg, const struct sw_err *err)
{
    struct copy_step *p = arg;

    p->in = NULL;
    if (err != NULL) {
        finish(p, err);
        return;
    }
    stop_copies(p); /* the file may continue after the end of the archive */
    p->at++;
    copy_next(p);
}

static int unpack_in(struct copy_step *p, struct sw_err *err)
{
    const struct copy_events ev = { .drained = on_drained, .done = on_extracted, .arg = p };
    struct copy_options o = { .loop = p->loop,
                              .unpackers = p->unpackers,
                              .in = true,
                              .dir = fcntl(p->to, F_DUPFD_CLOEXEC, 3),
                              .root = fcntl(p->root, F_DUPFD_CLOEXEC, 3),
                              .flags = p->chmod != NULL ? UNPACK_CHMOD : 0u,
                              .mode = p->mode,
                              .as = p->chmod };

    if (o.dir >= 0 && o.root >= 0)
        return copy_start(&p->in, &o, &ev, err);
    sw_close_ptr(&o.dir);
    sw_close_ptr(&o.root);
    return sw_err_errno(err, errno, "copy files");
}

static void copy_next(struct copy_step *p)
{
    const struct copy_events ev = { .data = on_data, .done = on_all_read, .arg = p };
    SW_CLEANUP(source_fini) struct source file = { .dir = -1 };
    struct sw_err err;

    if (p->at == p->n_items) {
        finish(p, NULL);
        return;
    }
    p->changed = true;
    if (!p->items[p->at].archive) {
        start_work(p, copy_step_write, copy_next);
    } else if (copy_step_item_open(p, &p->items[p->at], &file, &err) < 0 ||
               unpack_in(p, &err) < 0 ||
               file_stream_start(&p->file_stream, p->loop, file.dir, file.name, &ev, &err) < 0) {
        finish(p, &err);
    }
}

/* ---- starting a step ------------------------------------------------------------------------- */

static void add_all(struct sw_strs *out, const char *const *v, size_t n)
{
    for (size_t i = 0; i < n; i++)
        sw_strs_add(out, v[i]);
}

struct copy_step *copy_step_start(const struct copy_step_options *o,
                                  const struct copy_step_events *events, void *arg)
{
    struct copy_step *p = sw_calloc(1, sizeof(*p));

    *p = (struct copy_step){ .loop = o->loop,
                             .unpackers = o->unpackers,
                             .events = events,
                             .arg = arg,
                             .source = -1,
                             .root = -1,
                             .to = -1,
                             .dir = sw_strdup(o->dir),
                             .context = sw_strdup(o->context),
                             .workdir = sw_strdup(o->workdir),
                             .workdir_owner =
                                 sw_strdup(o->workdir_owner != NULL ? o->workdir_owner : ""),
                             .workdir_only =
                                 o->in->kind != INSTRUCTION_ADD && o->in->kind != INSTRUCTION_COPY,
                             .buildkit_rules = o->buildkit_rules };
    add_all(&p->lower, o->lower, o->n_lower);
    add_all(&p->from, o->from, o->n_from);
    if (o->remotes != NULL)
        add_all(&p->remotes, (const char *const *)o->remotes->v, o->remotes->n);
    sw_sha256_init(&p->sum);
    instruction_copy(o->in, &p->instruction);
    if (p->workdir_only)
        start_work(p, copy_step_open, copy_next);
    else
        start_work(p, copy_step_look, test_next);
    return p;
}
