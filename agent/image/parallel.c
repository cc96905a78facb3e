/* SPDX-License-Identifier: Apache-2.0
 * parallel.c - run the parts of one operation on up to IMAGE_LANES threads, called lanes. */

#include <errno.h>
#include <stdatomic.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>
#include <uv.h>

#include "agent/image/remote.h"
#include "agent/image/stage.h"
#include "common/base/alloc.h"
#include "common/base/strs.h"

struct shared {
    size_t n;
    stage_part_fn *run;
    void *arg;
    atomic_size_t next;
    atomic_bool failed;
    struct sw_err err; /* the first error */
};

struct lane {
    struct shared *all;
    unsigned number;
    uv_thread_t thread;
    struct stage stage;
};

static void lane_run(void *arg)
{
    struct lane *l = arg;
    struct shared *all = l->all;
    uint64_t one = 1;
    struct sw_err err;

    for (size_t i; (i = atomic_fetch_add(&all->next, 1)) < all->n && !atomic_load(&all->failed);) {
        err.code = 0;
        if (all->run(all->arg, &l->stage, l->number, i, &err) == 0 ||
            atomic_exchange(&all->failed, true))
            continue;
        all->err = err;
        (void)!write(l->stage.cancel_fd, &one, sizeof(one));
    }
    child_close(&l->stage.child); /* it would die with this thread anyway */
}

int stage_parallel(struct stage *s, size_t n, stage_part_fn *run, void *arg, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct lane *lanes = sw_calloc(IMAGE_LANES, sizeof(*lanes));
    struct shared all = { .n = n, .run = run, .arg = arg };
    unsigned started = 0;

    for (; started < IMAGE_LANES && started < n; started++) {
        struct lane *l = &lanes[started];

        l->all = &all;
        l->number = started;
        l->stage.dir = s->dir;
        l->stage.program = s->program;
        memcpy(l->stage.tmp, s->tmp, sizeof(s->tmp));
        l->stage.limits = s->limits;
        l->stage.cancel_fd = s->cancel_fd;
        l->stage.child = (struct child)CHILD_INIT;
        if (uv_thread_create(&l->thread, lane_run, l) != 0)
            break;
    }
    if (started == 0 && n > 0)
        return sw_err_set(err, -EAGAIN, "start a thread");
    for (struct lane *l = lanes; l < lanes + started; l++) {
        (void)uv_thread_join(&l->thread);
        for (size_t i = 0; i < l->stage.layers.n; i++)
            sw_strs_add(&s->layers, l->stage.layers.v[i]);
        sw_strs_fini(&l->stage.layers);
    }
    if (!atomic_load(&all.failed))
        return 0;
    *err = all.err;
    return err->code;
}
