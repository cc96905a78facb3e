/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/base/software/software.h"

#include <time.h>

#include "agent/base/software/inventory.h"
#include "common/base/alloc.h"
#include "common/io/timer.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "proto/pb.h"

#define CHECK_MS 5000

struct software_monitor {
    struct uv_loop_s *loop;
    void (*on_change)(void *arg);
    struct software_pids (*get_pids)(void *arg);
    void *arg;
    struct sw_timer timer; /* runs unless @work does */
    struct sw_work *work;
    struct inventory state;
    Swarm__V1__NodeSoftware *record;
};

struct check {
    struct software_pids pids;
    struct inventory state;
    Swarm__V1__NodeSoftware *record; /* NULL: unchanged */
};

static int check_run(void *data, struct sw_err *err)
{
    struct check *c = data;
    struct timespec uptime;

    (void)err;
    (void)clock_gettime(CLOCK_BOOTTIME, &uptime);
    c->record = inventory_check(&c->state, "", time(NULL) - uptime.tv_sec, c->pids);
    return 0;
}

static void check_free(void *data)
{
    pb_free(((struct check *)data)->record);
    sw_free(data);
}

static void on_checked(void *arg, void *data, const struct sw_err *failed)
{
    struct software_monitor *m = arg;
    struct check *c = data;

    (void)failed; /* the job has no deadline and does not fail */
    m->work = NULL;
    m->state = c->state;
    sw_timer_start(&m->timer, CHECK_MS);
    if (c->record == NULL || pb_equal(c->record, m->record))
        return;
    pb_free(m->record);
    m->record = sw_steal(c->record);
    m->on_change(m->arg);
}

static void start_check(void *arg)
{
    struct software_monitor *m = arg;
    struct check *c = sw_calloc(1, sizeof(*c));
    const struct sw_work_ops ops = { .work = check_run,
                                     .done = on_checked,
                                     .free = check_free,
                                     .data = c,
                                     .arg = m,
                                     .what = "check the installed software" };
    struct sw_err err;

    c->state = m->state;
    c->pids = m->get_pids(m->arg);
    if (sw_work_start(&m->work, m->loop, &ops, &err) == 0)
        return;
    log_debug("%s", err.msg);
    check_free(c);
    sw_timer_start(&m->timer, CHECK_MS);
}

struct software_monitor *software_monitor_new(struct uv_loop_s *loop, void (*on_change)(void *arg),
                                              struct software_pids (*get_pids)(void *arg),
                                              void *arg)
{
    struct software_monitor *m = sw_calloc(1, sizeof(*m));

    *m = (struct software_monitor){
        .loop = loop, .on_change = on_change, .get_pids = get_pids, .arg = arg
    };
    sw_timer_init(&m->timer, loop, start_check, m);
    start_check(m);
    return m;
}

void software_monitor_free(struct software_monitor *m)
{
    if (m == NULL)
        return;
    sw_timer_fini(&m->timer);
    sw_work_abandon(m->work);
    pb_free(m->record);
    sw_free(m);
}

const Swarm__V1__NodeSoftware *software_monitor_record(const struct software_monitor *m)
{
    return m->record;
}
