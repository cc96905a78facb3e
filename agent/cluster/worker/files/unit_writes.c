/* SPDX-License-Identifier: Apache-2.0
 * unit_writes.c - find out whether a task of a project has written to its data, for TaskStatus.writes.
 *
 * The leader needs that only for a release that fails. So the files are searched while the task stays STARTING, and when it ends by
 * itself soon after its start. A task that starts quickly causes no search. Nothing is stored: after a restart of swarmd, it is unknown. */
#include <time.h>

#include "agent/cluster/worker/files/last_write.h"
#include "agent/cluster/worker/unit.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/work.h"
#include "common/rules/service/project_labels.h"

#define WRITES(x) SWARM__V1__TASK_STATUS__WRITES__##x

constexpr uint64_t FIRST_MS = 2000;
constexpr uint64_t PAUSE_MS = 5000;
constexpr uint64_t PAUSE_PER_DURATION = 10;
constexpr uint64_t SEARCH_MS = 10000;
constexpr uint64_t LAST_SEARCH_MS = 1000; /* it delays the status that ends the task */
constexpr int64_t RECENT_NS = 30 * SW_NS_PER_S;
constexpr int64_t YOUNG_NS = 600 * SW_NS_PER_S;

struct search {
    struct sw_strs paths;
    int64_t enough_ns, newest_ns;
    bool is_complete; /* @paths are all of its data */
};

struct unit_writes {
    struct sw_timer timer;
    struct sw_work *work;
    int64_t started_ns; /* by the clock from which the kernel takes an mtime */
    int64_t began_ms;   /* of @work; monotonic */
    bool has_written, is_last;
};

static int run_search(void *data, struct sw_err *)
{
    struct search *s = data;

    s->newest_ns = last_write_find(&s->paths, s->enough_ns);
    return 0;
}

static void free_search(void *data)
{
    sw_strs_fini(&((struct search *)data)->paths);
    sw_free(data);
}

static bool is_starting(const struct unit *u)
{
    return task_status(u->task)->state == SWARM__V1__TASK_STATE__TASK_STARTING;
}

static void on_searched(void *arg, void *data, const struct sw_err *)
{
    struct unit *u = arg;
    struct unit_writes *w = u->writes;
    const struct search *s = data;
    const bool has_found = s != nullptr && s->newest_ns >= s->enough_ns;
    const bool is_known = s != nullptr && s->is_complete && s->newest_ns != LAST_WRITE_UNKNOWN;

    w->work = nullptr;
    w->has_written |= s != nullptr && s->newest_ns >= w->started_ns;
    if (has_found && !w->is_last)
        task_set_writes(u->task, WRITES(ONGOING));
    else if (has_found || is_known)
        task_set_writes(u->task, w->has_written ? WRITES(SOME) : WRITES(NOTHING));
    else
        task_set_writes(u->task, WRITES(UNKNOWN));
    if (!w->is_last && s != nullptr) /* a search that hangs gets no second thread */
        sw_timer_start(&w->timer, SW_MAX(PAUSE_MS, (uint64_t)(sw_mono_ms() - w->began_ms) *
                                                       PAUSE_PER_DURATION));
    unit_run(u);
}

struct listing {
    const struct worker_options *o;
    struct search *search;
};

static void list_data(void *arg, const struct worker_task *t)
{
    const struct listing *l = arg;

    l->search->is_complete = l->o->list_data(l->o->arg, t, &l->search->paths);
}

/* Without a search, as for a task without data, the status stays UNKNOWN. */
static void begin_search(struct unit *u)
{
    struct unit_writes *w = u->writes;
    struct search *s = sw_calloc(1, sizeof(*s));
    const struct sw_work_ops ops = { .work = run_search,
                                     .done = on_searched,
                                     .free = free_search,
                                     .data = s,
                                     .arg = u,
                                     .deadline_ms = w->is_last ? LAST_SEARCH_MS : SEARCH_MS,
                                     .what = "search the data of a task" };
    struct sw_err ignored;

    s->enough_ns = w->is_last ? w->started_ns : SW_MAX(w->started_ns, sw_now_ns() - RECENT_NS);
    w->began_ms = sw_mono_ms();
    unit_visit(u, list_data, &(struct listing){ &u->w->o, s });
    if (s->paths.n > 0 && sw_work_start(&w->work, u->w->o.loop, &ops, &ignored) == 0)
        return;
    free_search(s);
    task_set_writes(u->task, WRITES(UNKNOWN));
}

static void on_timer(void *arg)
{
    if (is_starting(arg))
        begin_search(arg);
}

void unit_writes_begin(struct unit *u)
{
    struct timespec now;

    unit_writes_free(u);
    if (u->w->o.list_data == nullptr || unit_info(u).started_ns != 0 ||
        task_assigned(u->task)->one_off ||
        translate_setting(task_assigned(u->task), SW_LABEL_COMPOSE) == 0 ||
        clock_gettime(CLOCK_REALTIME_COARSE, &now) < 0)
        return;
    u->writes = sw_calloc(1, sizeof(*u->writes));
    u->writes->started_ns = now.tv_sec * SW_NS_PER_S + now.tv_nsec;
    sw_timer_init(&u->writes->timer, u->w->o.loop, on_timer, u);
    sw_timer_start(&u->writes->timer, FIRST_MS);
}

void unit_writes_update(struct unit *u)
{
    if (u->writes == nullptr)
        task_set_writes(u->task, WRITES(UNKNOWN));
}

bool unit_writes_end(struct unit *u)
{
    struct unit_writes *w = u->writes;

    if (w == nullptr) {
        unit_writes_update(u);
    } else if (!w->is_last) {
        w->is_last = true;
        sw_timer_stop(&w->timer);
        sw_work_abandon(sw_steal(w->work));
        task_set_writes(u->task, w->has_written ? WRITES(SOME) : WRITES(UNKNOWN));
        if (!w->has_written && sw_now_ns() - w->started_ns < YOUNG_NS &&
            task_assigned(u->task)->desired < SWARM__V1__TASK_STATE__TASK_SHUTDOWN)
            begin_search(u);
    }
    return w == nullptr || w->work == nullptr;
}

void unit_writes_free(struct unit *u)
{
    if (u->writes == nullptr)
        return;
    sw_work_abandon(u->writes->work);
    sw_timer_fini(&u->writes->timer);
    sw_free(sw_steal(u->writes));
}
