/* SPDX-License-Identifier: Apache-2.0
 * build.c - the lifecycle of a build: creation, receiving the context, and cleanup. */
#include "agent/build/build.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "agent/build/file_stream.h"
#include "agent/build/priv.h"
#include "agent/build/run.h"
#include "agent/container/copy.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/remove.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "proto/pb.h"

/* ---- removing work directories --------------------------------------------------------------- */

#define REMOVE_TRIES 10 /* a killed command may still write for a moment */

static void remove_dir(void *arg)
{
    const struct timespec pause = { 0, 100 * SW_NS_PER_MS };
    const char *dir = arg;
    struct sw_err err;
    int failed = sw_remove_tree(dir, &err);

    for (unsigned i = 1; failed == -ENOTEMPTY && i < REMOVE_TRIES; i++) {
        (void)nanosleep(&pause, NULL);
        failed = sw_remove_tree(dir, &err);
    }
    if (failed < 0)
        log_warn("cannot remove a build directory: %s", err.msg);
}

/* Canceled workers may still be writing in @dir. Whatever they leave is removed at the next
 * start. */
void builds_remove_dir(const struct builds *all, char *dir)
{
    sw_work_queue(all->o.loop, SW_WORK_BULK, remove_dir, sw_free, dir);
}

/* ---- the node's builds ----------------------------------------------------------------------- */

/* Removes the work directories of the previous swarmd. One of its commands may still be writing
 * there; what cannot be removed now is removed at the next start. */
static void remove_old(struct builds *all)
{
    DIR *d = opendir(all->dir);
    const struct dirent *e;

    while (d != NULL && (e = readdir(d)) != NULL) {
        const char *number = strpbrk(e->d_name, "0123456789");
        unsigned n = (unsigned)sw_uint_or(number, 0);

        all->next = SW_MAX(all->next, n); /* never reuse its number */
        if (e->d_name[0] != '.')
            builds_remove_dir(all, sw_asprintf("%s/%s", all->dir, e->d_name));
    }
    if (d != NULL)
        (void)closedir(d);
}

struct builds *builds_new(const struct builds_options *o)
{
    struct builds *all = sw_calloc(1, sizeof(*all));

    all->o = *o;
    /* Most commands also wait for the network or the disk. The limit protects the memory of a small node. */
    all->runs_max = uv_available_parallelism() + 2;
    sw_list_init(&all->list);
    sw_list_init(&all->runs);
    sw_list_init(&all->holds);
    all->dir = sw_asprintf("%s/work", o->dir);
    all->caches = sw_asprintf("%s/caches", o->dir);
    sw_turn_init(&all->turn, o->loop, builds_schedule, all);
    all->usage = usage_new(all);
    remove_old(all);
    return all;
}

void builds_free(struct builds *all)
{
    if (all == NULL)
        return;
    sw_list_each_safe(l, &all->list) build_cancel(sw_list_entry(l, struct build, link));
    runs_free(&all->runs);
    usage_free(all->usage);
    sw_turn_fini(&all->turn);
    sw_free(all->dir);
    sw_free(all->caches);
    sw_free(all);
}

/* ---- ending a build -------------------------------------------------------------------------- */

static void build_forget(struct build *b)
{
    sw_free(b->works);
    sw_free(b);
}

void build_options_fini(struct build_options *o)
{
    sw_strs_fini(&o->args);
    sw_strs_fini(&o->labels);
    sw_strs_fini(&o->contexts);
    sw_strs_fini(&o->no_cache_stages);
    sw_strs_fini(&o->cache_from);
    json_decref(sw_steal(o->host_config));
}

static void options_fini(struct build_options *o)
{
    const char *const texts[] = { o->dockerfile, o->text,     o->remote, o->target,
                                  o->platform,   o->hostname, o->epoch };

    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++)
        sw_free((char *)(uintptr_t)texts[i]);
    build_options_fini(o);
}

void build_cancel(struct build *b)
{
    sw_list_del(&b->link);
    if (b->context != NULL)
        copy_cancel(b->context);
    for (size_t i = 0; b->works != NULL && i < b->stages.n; i++)
        stage_work_fini(&b->works[i]);
    stages_fini(&b->stages);
    dockerfile_fini(&b->file);
    for (size_t i = 0; i < b->n_labels; i++)
        instruction_fini(&b->labels[i]);
    sw_free(b->labels);
    pb_free(b->run_base);
    json_decref(b->warnings);
    json_decref(b->cache_from.layers);
    questions_fini(b);
    remotes_fini(b);
    if (b->file_stream != NULL)
        file_stream_cancel(b->file_stream);
    options_fini(&b->o);
    sw_free(b->tags);
    builds_remove_dir(b->all, b->dir);
    sw_free(b->context_dir);
    usage_limit(b->all->usage, false);
    sw_turn_ask(&b->all->turn); /* other builds may be waiting for its resources */
    b->ended = true;
    if (b->waiting == 0)
        build_forget(b);
}

bool build_waited(struct build *b)
{
    b->waiting--;
    if (b->ended && b->waiting == 0)
        build_forget(b);
    else if (!b->ended)
        return true;
    return false;
}

void build_fail(struct build *b, const struct sw_err *err, int code)
{
    const struct build_events *events = b->events;
    struct sw_err copy = *err;
    void *arg = b->arg;

    build_cancel(b);
    events->done(arg, NULL, &copy, code);
}

void build_done(struct build *b, const char *image)
{
    const struct build_events *events = b->events;
    char id[IMAGE_DIGEST_LEN + 1];
    void *arg = b->arg;

    memcpy(id, image, sizeof(id));
    if (events->base != nullptr)
        events->base(arg, b->works[b->stages.target].first);
    build_cancel(b);
    events->done(arg, id, NULL, 0);
}

/* ---- the context ----------------------------------------------------------------------------- */

static void on_context(void *arg, const struct sw_err *err)
{
    struct build *b = arg;
    struct sw_err failed;

    b->context = NULL;
    if (b->file_stream != NULL)
        file_stream_cancel(b->file_stream);
    b->file_stream = NULL;
    if (err != NULL) {
        failed = *err;
        (void)sw_err_wrap(&failed, "read the build context");
        build_fail(b, &failed, 0);
        return;
    }
    sw_turn_ask(&b->all->turn);
}

static void on_drained(void *arg)
{
    const struct build *b = arg;

    if (b->file_stream != NULL)
        file_stream_resume(b->file_stream);
    else if (b->o.remote == NULL)
        b->events->drained(b->arg);
}

size_t build_context(struct build *b, const void *p, size_t len)
{
    return b->context != NULL && b->o.remote == NULL ? copy_write(b->context, p, len) : 0;
}

void build_context_end(struct build *b)
{
    if (b->context != NULL && b->o.remote == NULL)
        copy_write_end(b->context);
}

void build_pause(struct build *b, bool pause)
{
    for (size_t i = 0; b->works != NULL && i < b->stages.n; i++) {
        if (b->works[i].run != NULL)
            run_pause(b->works[i].run, pause);
    }
}

int build_begin_context(struct build *b, struct sw_err *err)
{
    const struct copy_events ev = { .drained = on_drained, .done = on_context, .arg = b };
    struct copy_options o = { .loop = b->all->o.loop,
                              .unpackers = image_unpackers(b->all->o.images),
                              .in = true };
    int r = sw_dir_make(b->context_dir, 0755, err);

    if (r < 0)
        return r;
    o.dir = open(b->context_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    o.root = open(b->context_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (o.dir >= 0 && o.root >= 0)
        return copy_start(&b->context, &o, &ev, err);
    sw_close_ptr(&o.dir);
    sw_close_ptr(&o.root);
    return sw_err_errno(err, errno, "read the build context");
}

/* ---- starting a build ------------------------------------------------------------------------ */

/* An empty string becomes NULL. */
static const char *copy_text(const char *s)
{
    return s != NULL && *s != '\0' ? sw_strdup(s) : NULL;
}

static struct sw_strs copy_list(const struct sw_strs *from)
{
    struct sw_strs to = { 0 };

    for (size_t i = 0; i < from->n; i++)
        sw_strs_add(&to, from->v[i]);
    return to;
}

static void copy_options(struct build_options *to, const struct build_options *o)
{
    *to = *o;
    to->dockerfile = copy_text(o->dockerfile);
    /* The text is not a C string: the reader must see a zero byte to refuse it. */
    to->text = o->text != NULL ? sw_memdup(o->text, o->text_len) : NULL;
    to->remote = copy_text(o->remote);
    to->target = copy_text(o->target);
    to->platform = copy_text(o->platform);
    to->hostname = copy_text(o->hostname);
    to->epoch = copy_text(o->epoch);
    to->args = copy_list(&o->args);
    to->labels = copy_list(&o->labels);
    to->contexts = copy_list(&o->contexts);
    to->no_cache_stages = copy_list(&o->no_cache_stages);
    to->cache_from = copy_list(&o->cache_from);
    to->host_config = json_deep_copy(o->host_config);
}

static int read_platform(struct build *b, struct sw_err *err)
{
    platform_here(&b->platform);
    if (b->o.platform != NULL && platform_parse(&b->platform, b->o.platform, err) < 0)
        return err->code;
    return strcmp(b->platform.os, "linux") == 0
               ? 0
               : sw_err_set(err, SW_E_UNSUPPORTED,
                            "building for platform %s is not supported by swarmd", b->o.platform);
}

static int read_host_config(struct build *b, struct sw_err *err)
{
    const struct builds_options *o = &b->all->o;

    if (b->o.host_config == NULL)
        return 0;
    b->warnings = json_array();
    return o->decode_host_config(o->arg, b->o.host_config, b->warnings, &b->run_base, err);
}

int build_start(struct build **out, struct builds *all, const struct build_options *o,
                const struct build_events *events, void *arg, struct sw_err *err)
{
    struct build *b = sw_calloc(1, sizeof(*b));
    bool sent;
    int r;

    b->all = all;
    b->events = events;
    b->arg = arg;
    b->number = ++all->next;
    b->epoch_s = -1;
    sw_list_push_back(&all->list, &b->link);
    sw_list_init(&b->questions);
    sw_list_init(&b->remotes);
    copy_options(&b->o, o);
    b->tags = sw_memdup(o->tags, o->n_tags * sizeof(*o->tags));
    b->dir = sw_asprintf("%s/%u", all->dir, b->number);
    sent = !o->ask_for_files && b->o.remote == NULL;
    b->context_dir = !sent ? NULL : sw_asprintf("%s/%u/context", all->dir, b->number);
    r = read_platform(b, err);
    if (r == 0)
        r = read_host_config(b, err);
    if (r == 0 && sent)
        r = build_begin_context(b, err);
    if (r < 0) {
        build_cancel(b);
        return r;
    }
    sw_turn_ask(&all->turn);
    *out = b;
    return 0;
}
