/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/parallel.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdint.h>
#include <unistd.h>
#include <uv.h>

#include "agent/image/remote.h"

struct shared {
    const struct parallel_job *job;
    atomic_size_t next;
    atomic_bool failed;
    struct sw_err err; /* the first error */
};

struct lane {
    struct shared *all;
    unsigned number;
    uv_thread_t thread;
};

static void lane_run(void *arg)
{
    const struct lane *l = arg;
    struct shared *all = l->all;
    const struct parallel_job *j = all->job;
    uint64_t one = 1;
    struct sw_err err;

    for (size_t i; (i = atomic_fetch_add(&all->next, 1)) < j->n && !atomic_load(&all->failed);) {
        err.code = 0;
        if (j->run(j->arg, l->number, i, &err) == 0 || atomic_exchange(&all->failed, true))
            continue;
        all->err = err;
        (void)!write(j->cancel_fd, &one, sizeof(one));
    }
    if (j->end != NULL)
        j->end(j->arg, l->number);
}

int parallel_run(const struct parallel_job *job, struct sw_err *err)
{
    struct shared all = { .job = job };
    struct lane lanes[IMAGE_LANES];
    unsigned n = 0;

    for (; n < IMAGE_LANES && n < job->n; n++) {
        lanes[n] = (struct lane){ .all = &all, .number = n };
        if (uv_thread_create(&lanes[n].thread, lane_run, &lanes[n]) != 0)
            break;
    }
    if (n == 0 && job->n > 0)
        return sw_err_set(err, -EAGAIN, "start a thread");
    for (unsigned i = 0; i < n; i++)
        (void)uv_thread_join(&lanes[i].thread);
    if (!atomic_load(&all.failed))
        return 0;
    *err = all.err;
    return err->code;
}
