/* SPDX-License-Identifier: Apache-2.0
 * gc.c - decide when an automatic run starts, and how much it must free. */
#include "agent/image/gc/gc.h"

#include <errno.h>
#include <string.h>
#include <sys/statvfs.h>

#include "agent/image/gc/run.h"
#include "agent/image/store.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/log/log.h"

#define TICK_MS         5000
#define PAUSE_TICKS_MAX 60u /* between two requests about the same candidates */

/* A node asks less and less often, until its candidates change. */
struct backoff {
    uint64_t candidates_hash;
    unsigned pause_ticks;
    unsigned ticks_left;
};

struct image_gc {
    struct image_gc_options o;
    struct sw_timer tick;
    struct sw_err stopped; /* has a code after image_gc_stop() */
    struct sw_list runs;
    struct image_gc_run *run; /* the automatic run in progress, or NULL */
    struct backoff for_space, for_superseded;
};

const struct image_gc_options *gc_options(const struct image_gc *gc, struct sw_err *err)
{
    if (gc->stopped.code == 0)
        return &gc->o;
    *err = gc->stopped;
    return NULL;
}

int image_gc_disk(const struct image_gc *gc, struct image_disk *out, struct sw_err *err)
{
    struct statvfs fs;

    if (gc->stopped.code != 0)
        return sw_err_set(err, gc->stopped.code, "%s", gc->stopped.msg);
    if (statvfs(gc->o.swarm->images->dir, &fs) < 0)
        return sw_err_errno(err, errno, "measure the file system of the images");
    out->used_bytes = (uint64_t)(fs.f_blocks - fs.f_bfree) * fs.f_frsize;
    out->bytes = out->used_bytes + (uint64_t)fs.f_bavail * fs.f_frsize;
    return 0;
}

/* Return: the bytes to free; 0 if the disk is not above the threshold or cannot be measured. */
static uint64_t excess_bytes(const struct image_gc *gc)
{
    unsigned threshold = gc->o.threshold_percent;
    unsigned target = threshold - SW_MIN(threshold, (unsigned)IMAGE_GC_MARGIN_PERCENT);
    struct image_disk disk = { 0 };
    struct sw_err ignored; /* the health check reports a state directory that is gone */

    if (image_gc_disk(gc, &disk, &ignored) < 0 || disk.used_bytes * 100 <= disk.bytes * threshold)
        return 0;
    return disk.used_bytes - disk.bytes * target / 100;
}

/* A container uses its image for as long as it exists, not only when it is created. */
static void touch_images_in_use(struct image_store *s)
{
    for (size_t i = 0; i < s->n_images; i++)
        if ((s->images[i]->automatic || s->images[i]->result) && image_is_used(s, s->images[i]))
            image_touch(s, s->images[i]->id);
}

/* Return: 0 if there are no candidates. */
static uint64_t hash_candidates(const struct image_store *s, const struct gc_goal *goal)
{
    uint64_t hash = 0;

    for (size_t i = 0; i < s->n_images; i++)
        if (gc_is_candidate(s, s->images[i], goal))
            hash += sw_hash_bytes(s->images[i]->id, IMAGE_DIGEST_LEN);
    return hash;
}

static bool is_run_due(struct backoff *b, const struct image_store *s, const struct gc_goal *goal)
{
    uint64_t hash = hash_candidates(s, goal);

    if (hash != b->candidates_hash)
        b->pause_ticks = b->ticks_left = 0;
    b->candidates_hash = hash;
    if (hash == 0)
        return false;
    if (b->ticks_left > 0) {
        b->ticks_left--;
        return false;
    }
    b->ticks_left = b->pause_ticks;
    b->pause_ticks = SW_MIN(2 * b->pause_ticks + 1, PAUSE_TICKS_MAX);
    return true;
}

static void on_run_done(void *arg, const struct image_gc_result *result, const struct sw_err *err)
{
    struct image_gc *gc = arg;

    (void)result; /* each removal has been logged */
    gc->run = NULL;
    if (err != NULL && gc->stopped.code == 0)
        log_warn("the disk is above the threshold, but unused images are kept: %s", err->msg);
}

static void on_superseded_done(void *arg, const struct image_gc_result *result,
                               const struct sw_err *err)
{
    if (err != NULL) /* normal on a node that has left its cluster */
        log_debug("superseded builds are kept: %s", err->msg);
    on_run_done(arg, result, NULL);
}

static void on_tick(void *arg)
{
    struct image_gc *gc = arg;
    struct image_store *s = gc->o.swarm->images;
    struct gc_goal goal = { .used_before_ns = sw_now_ns() - gc->o.min_age_ns,
                            .done = on_run_done,
                            .arg = gc };
    const struct gc_goal superseded = { .bytes = UINT64_MAX,
                                        .used_before_ns = sw_now_ns() - gc->o.superseded_min_age_ns,
                                        .done = on_superseded_done,
                                        .arg = gc,
                                        .only_superseded = true };

    sw_timer_start(&gc->tick, TICK_MS);
    touch_images_in_use(s);
    /* Until the sweep has ended, the disk still holds the images that were removed last. */
    if (gc->run != NULL || s->sweep_wanted || s->sweeping)
        return;
    goal.bytes = excess_bytes(gc);
    if (goal.bytes > 0 && is_run_due(&gc->for_space, s, &goal))
        gc->run = gc_run_start(&gc->o, &gc->runs, &goal);
    else if (gc->o.threshold_percent < 100 && is_run_due(&gc->for_superseded, s, &superseded))
        gc->run = gc_run_start(&gc->o, &gc->runs, &superseded);
}

struct image_gc *image_gc_new(const struct image_gc_options *o)
{
    struct image_gc *gc = sw_calloc(1, sizeof(*gc));

    gc->o = *o;
    sw_list_init(&gc->runs);
    sw_timer_init(&gc->tick, o->swarm->loop, on_tick, gc);
    sw_timer_start(&gc->tick, TICK_MS);
    return gc;
}

void image_gc_stop(struct image_gc *gc)
{
    (void)sw_err_set(&gc->stopped, SW_E_CANCELED, "the node is shutting down");
    sw_timer_fini(&gc->tick);
    gc_run_stop_all(&gc->runs, &gc->stopped);
}

void image_gc_free(struct image_gc *gc)
{
    sw_free(gc);
}

int image_gc_collect(struct image_gc *gc, bool only_fetched, struct image_gc_run **out,
                     image_gc_done *done, void *arg, struct sw_err *err)
{
    const struct gc_goal goal = { UINT64_MAX, INT64_MAX, done, arg, true, only_fetched, false };

    if (gc->stopped.code != 0)
        return sw_err_set(err, gc->stopped.code, "%s", gc->stopped.msg);
    *out = gc_run_start(&gc->o, &gc->runs, &goal);
    return 0;
}
