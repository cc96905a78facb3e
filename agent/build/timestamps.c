/* SPDX-License-Identifier: Apache-2.0
 * timestamps.c - rewrite-timestamp=true: limit the file times in new layers to SOURCE_DATE_EPOCH.
 *
 * Each layer is changed before it is committed, so the step images and the result share their
 * layers. Stages that are only copied from keep their times, on which tools such as make depend. */
#include <errno.h>
#include <fcntl.h>
#include <uv.h>

#include "agent/build/copy/tree_walk.h"
#include "agent/build/priv.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/io/work.h"

struct clamping {
    struct stage_work *w;
    timestamps_done *done;
    char *upper;
    int64_t epoch_s;
    int result;
    struct sw_err err;
};

bool timestamps_are_clamped(const struct stage_work *w)
{
    const struct build *b = w->b;
    size_t stage = b->stages.target;

    if (!b->o.rewrite_timestamps || b->epoch_s < 0)
        return false;
    while (stage != STAGE_NONE && stage != w->stage)
        stage = b->stages.v[stage].parent;
    return stage != STAGE_NONE;
}

static int on_entry(void *arg, const struct tree_walk_entry *e, struct sw_err *err)
{
    const struct clamping *c = arg;
    const struct timespec times[2] = { { .tv_sec = c->epoch_s }, { .tv_sec = c->epoch_s } };

    if (e->st->st_mtim.tv_sec >= c->epoch_s &&
        utimensat(e->dir, e->name, times, AT_SYMLINK_NOFOLLOW) < 0)
        return sw_err_errno(err, errno, "set the time of %.300s", e->path);
    return 0;
}

static void on_thread(void *arg)
{
    struct clamping *c = arg;
    const struct tree_walker how = { .entry = on_entry, .arg = c };
    SW_CLEANUP(sw_close_ptr) int dir = open(c->upper, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    c->result =
        dir >= 0 ? tree_walk(dir, "", &how, &c->err) : sw_err_errno(&c->err, errno, "open a layer");
}

static void on_clamped(void *arg)
{
    struct clamping *c = arg;

    if (build_waited(c->w->b))
        c->done(c->w, c->upper, c->result < 0 ? &c->err : NULL);
    sw_free(c->upper);
    sw_free(c);
}

void timestamps_clamp(struct stage_work *w, const char *upper, timestamps_done *done)
{
    struct clamping *c = sw_calloc(1, sizeof(*c));

    *c = (struct clamping){
        .w = w, .done = done, .upper = sw_strdup(upper), .epoch_s = w->b->epoch_s
    };
    w->b->waiting++;
    sw_work_queue(w->b->all->o.loop, SW_WORK_BULK, on_thread, on_clamped, c);
}
