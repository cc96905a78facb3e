/* SPDX-License-Identifier: Apache-2.0
 * move.c - before the tasks are stopped for a swap of the roles, each node checks what would make it fail.
 * It goes on checking while there is an obstacle, so that the leader learns when to try again. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/storage/replication/drbd/holders.h"
#include "agent/storage/replication/replication_priv.h"
#include "common/base/alloc.h"

#define CHECK_TICKS   3
#define HOLDER_WAIT_S 3
#define TASK_BYTES    (1 << 20) /* more than the files that describe a container */

struct move_job {
    struct drbd_device device;
    char state_dir[PATH_MAX];
};

static int check_primary(void *data, struct sw_err *err)
{
    const struct move_job *j = data;

    /* udev and monitoring programs open it for a moment, and a backup takes two seconds to stop. */
    for (int s = 0; s < HOLDER_WAIT_S; s++) {
        if (drbd_check_holders(&j->device, err) == 0)
            return 0;
        (void)sleep(1);
    }
    return drbd_check_holders(&j->device, err);
}

static int check_standby(void *data, struct sw_err *err)
{
    const struct move_job *j = data;
    SW_CLEANUP(sw_close_ptr) int fd = open(j->state_dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);

    if ((fd < 0 || fallocate(fd, 0, 0, TASK_BYTES) < 0) &&
        (errno == ENOSPC || errno == EROFS || errno == EIO))
        return sw_err_errno(err, errno, "it could not start a task: write to %s", j->state_dir);
    return 0;
}

static void on_checked(void *arg, void *data, const struct sw_err *failed)
{
    struct volume_copy *c = arg;

    (void)data;
    c->watch.move.job = NULL;
    c->watch.move.checked = true;
    c->watch.move.obstacle = failed != NULL ? *failed : (struct sw_err){ 0 };
    replication_poll_soon(c->all);
}

void watch_move(struct volume_copy *c, const struct drbd_status *s)
{
    struct move_watch *w = &c->watch.move;
    struct move_job *j;

    if (w->job != NULL)
        return;
    if (c->order == NULL || (!c->order->moving && w->obstacle.code == 0)) {
        *w = (struct move_watch){ 0 };
        return;
    }
    /* The programs of a file system step have the device open. */
    if (copy_is_busy(c) || w->ticks++ % CHECK_TICKS != 0)
        return;
    j = sw_malloc(sizeof(*j));
    j->device = c->device;
    (void)snprintf(j->state_dir, sizeof(j->state_dir), "%s", c->all->o.state_dir);
    watch_start_job(c, &w->job,
                    (struct sw_work_ops){ .work = s->primary ? check_primary : check_standby,
                                          .done = on_checked,
                                          .data = j,
                                          .what = "check the move of a replicated volume" });
}
