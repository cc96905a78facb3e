/* SPDX-License-Identifier: Apache-2.0
 * run.c - the lifecycle of the container of a RUN.
 *
 *   PREPARE -> START -> process exited and output drained -> done() -> run_end() -> REMOVE
 *
 * After a restart of swarmd no owner claims the container, so it is removed. */
#include "agent/build/run.h"

#include <errno.h>
#include <stdint.h>
#include <string.h>

#include "agent/container/ctr.h"
#include "agent/container/standalone.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/crypto/secret.h"
#include "common/io/turn.h"
#include "common/log/log.h"
#include "proto/pb.h"

struct run {
    struct sw_list link;
    struct ctr *ctr;
    struct ctr_client client;
    bool waits; /* @client is waiting to be attached */
    struct container_stream *stream;
    const struct run_events *events;
    void *arg;
    struct run_files files;
    struct sw_turn turn; /* defers ctr_files_ready() to the next loop iteration */
    int code;
    bool exited, oom_killed, reported, ending, removing;
};

int run_files_add(struct run_files *f, const struct container_file *file, struct sw_err *err)
{
    void *data = sw_secret_alloc(file->len + 1);

    if (data == NULL)
        return sw_err_set(err, -ENOMEM, "run a command");
    memcpy(data, file->data, file->len);
    f->v = sw_realloc(f->v, (f->n + 1) * sizeof(*f->v));
    f->v[f->n] = *file;
    f->v[f->n].target = sw_strdup(file->target);
    f->v[f->n++].data = data;
    return 0;
}

void run_files_fini(struct run_files *f)
{
    for (size_t i = 0; i < f->n; i++) {
        sw_free((char *)(uintptr_t)f->v[i].target);
        sw_secret_free((void *)(uintptr_t)f->v[i].data);
    }
    sw_free(f->v);
    *f = (struct run_files){ 0 };
}

/* Calls done() once: on an error, or when the process has exited and its output has ended. */
static void report_done(struct run *r, const struct sw_err *err)
{
    if (r->reported || r->ending || (err == NULL && (!r->exited || r->stream != NULL)))
        return;
    r->reported = true;
    r->events->done(r->arg, r->code, err);
}

/* ---- output ---------------------------------------------------------------------------------- */

static void on_output(struct container_stream *s, enum container_stdio which, const uint8_t *p,
                      size_t len, void *data)
{
    struct run *r = data;

    (void)s;
    if (!r->ending)
        r->events->output(r->arg, which == CONTAINER_STDERR ? 2 : 1, p, len);
}

static void on_drained(struct container_stream *s, void *data)
{
    (void)s;
    (void)data; /* nothing is written to stdin */
}

static void on_end(struct container_stream *s, int status, void *data)
{
    struct run *r = data;

    (void)status;
    container_stream_close(s);
    r->stream = NULL;
    report_done(r, NULL);
}

static void on_joined(struct ctr_client *w, struct container *c)
{
    struct run *r = sw_container_of(w, struct run, client);
    const struct container_attach_options o = { .out = true, .err = true };
    const struct container_stream_events ev = { on_output, on_drained, on_end, r };
    struct sw_err ignored;

    r->waits = false;
    if (c != NULL && container_attach(&r->stream, c, &o, &ev, &ignored) < 0)
        r->stream = NULL;
}

void run_pause(struct run *r, bool pause)
{
    if (r->stream != NULL)
        container_stream_pause(r->stream, pause);
}

/* ---- the container --------------------------------------------------------------------------- */

static void run_free(struct run *r)
{
    sw_list_del(&r->link);
    run_files_fini(&r->files);
    sw_turn_fini(&r->turn);
    if (r->waits)
        ctr_client_end(&r->client);
    container_stream_close(r->stream);
    sw_free(r);
}

static void remove_now(struct run *r)
{
    if (r->removing)
        return;
    r->removing = true;
    ctr_remove(r->ctr);
}

static void on_done(void *arg, enum ctr_op op, const struct sw_err *err)
{
    struct run *r = arg;
    struct ctr_info info;

    if (op == CTR_REMOVE) {
        run_free(r);
    } else if (r->ending) {
        remove_now(r);
    } else if (err != NULL) {
        if (r->stream != NULL)
            container_stream_close(r->stream);
        r->stream = NULL;
        report_done(r, err);
    } else if (op == CTR_PREPARE) {
        ctr_get_info(r->ctr, &info);
        r->events->started(r->arg, info.id);
        r->client.joined = on_joined;
        r->waits = true;
        ctr_client_wait(r->ctr, &r->client);
        ctr_start(r->ctr);
    }
}

static void on_container_exit(void *arg, const struct container_exit *exit)
{
    struct run *r = arg;

    r->exited = true;
    r->code = exit->code;
    r->oom_killed = exit->oom_killed;
    report_done(r, NULL);
}

static void on_files(void *arg)
{
    const struct sw_err fine = { 0 };

    ctr_files_ready(((struct run *)arg)->ctr, &fine);
}

static int ask_files(void *arg, struct sw_err *err)
{
    struct run *r = arg;

    (void)err;
    if (r->files.n == 0)
        return CTR_NO_FILES;
    sw_turn_ask(&r->turn);
    return 0;
}

static const struct container_file *files(void *arg, size_t *n)
{
    const struct run *r = arg;

    *n = r->files.n;
    return r->files.v;
}

static void drop_files(void *arg)
{
    struct run *r = arg;

    run_files_fini(&r->files);
    sw_turn_fini(&r->turn);
}

void run_start(struct run **out, const struct run_options *o, const struct run_events *events,
               void *arg)
{
    static const struct ctr_ops ops = { .done = on_done,
                                        .ended = on_container_exit,
                                        .ask_files = ask_files,
                                        .files = files,
                                        .drop_files = drop_files };
    struct run *r = sw_calloc(1, sizeof(*r));

    sw_turn_init(&r->turn, o->loop, on_files, r);
    r->events = events;
    r->arg = arg;
    r->files = *o->files;
    *o->files = (struct run_files){ 0 };
    r->ctr = ctr_new(o->ctr_table, o->spec, &ops, r);
    sw_list_push_back(o->all, &r->link);
    *out = r;
    ctr_prepare(r->ctr);
}

char *run_layer(const struct run *r)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(r->ctr);

    return sw_asprintf("%s/upper", bundle);
}

bool run_has_oom_kill(const struct run *r)
{
    return r->oom_killed;
}

void run_end(struct run *r)
{
    struct ctr_info info;

    r->ending = true;
    ctr_get_info(r->ctr, &info);
    if (r->reported || info.stage == CTR_DEAD || info.stage == CTR_BROKEN)
        remove_now(r);
    else
        ctr_stop(r->ctr, 0); /* on_done() then removes it */
}

bool run_keep(struct run *r, struct standalone_table *table)
{
    struct sw_err err;

    if (standalone_adopt(table, r->ctr, &err) < 0) {
        log_warn("cannot keep the container of a build step: %s", err.msg);
        return false;
    }
    run_free(r);
    return true;
}

void runs_free(struct sw_list *all)
{
    sw_list_each_safe(l, all)
    {
        struct run *r = sw_list_entry(l, struct run, link);

        ctr_claim(r->ctr, NULL, NULL);
        run_free(r);
    }
}
