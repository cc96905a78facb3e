/* SPDX-License-Identifier: Apache-2.0
 * unit_listen.c - watches the ports of a task whose service has SW_LABEL_LISTEN_TIMEOUT.
 *
 * Without a health check, the awaited ports take the place of the first probe. Afterwards the ports are listed at
 * growing intervals, about 80 times on the first day and 50 times in the rest of a year, and only a change is
 * reported. Nothing is stored: the status says whether the task still waits. */
#include <stdio.h>

#include "agent/cluster/worker/listen/awaited_ports.h"
#include "agent/cluster/worker/unit.h"
#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/log/log.h"
#include "common/rules/service/project_labels.h"

#define WAITING_MIN_MS   20
#define WAITING_MAX_MS   100
#define RUNNING_MIN_MS   250
#define AGE_PER_INTERVAL 6

struct unit_listen {
    struct sw_timer next;
    struct ctr_listening_query *query; /* or NULL */
    int64_t started_ns;                /* of the process, by sw_mono_ns() */
    bool timed_out;
    bool has_check; /* the health check decides when the task runs */
};

static int64_t timeout_ns(const Swarm__V1__AssignedTask *t)
{
    return translate_setting(t, SW_LABEL_LISTEN_TIMEOUT);
}

bool unit_listen_must_wait(const Swarm__V1__AssignedTask *t, const Swarm__V1__TaskStatus *s)
{
    return awaited_ports_missing(t, s, &(struct ctr_listening){ 0 }) != 0 && timeout_ns(t) > 0;
}

static bool is_running(const struct unit *u)
{
    return task_status(u->task)->state == SWARM__V1__TASK_STATE__TASK_RUNNING &&
           !task_is_restarting(u->task);
}

/* @missing: 0 if the task need not wait any longer. */
static void continue_wait(struct unit *u, uint32_t missing, int64_t age_ns)
{
    const int64_t limit_ns = timeout_ns(task_assigned(u->task));
    char limit[SW_DURATION_MAX];
    char text[SW_DURATION_MAX + 64];

    sw_duration_format(limit_ns, limit);
    if (missing != 0 && age_ns < limit_ns) {
        (void)snprintf(text, sizeof(text), "waiting up to %s for it to listen on port %u", limit,
                       missing);
        task_on_not_listening(u->task, text);
        return;
    }
    if (missing != 0 && limit_ns > 0) {
        (void)snprintf(text, sizeof(text), "; it did not listen on port %u within %s", missing,
                       limit);
        task_add_notice(u->task, text);
        u->listen->timed_out = true;
        log_info("task counts as running without its port task=%s port=%u",
                 task_assigned(u->task)->id, missing);
    }
    task_on_health(u->task, TASK_HEALTHY);
}

/* @found: NULL if the task has no ports of its own. */
static void on_found(void *arg, const struct ctr_listening *found)
{
    struct unit *u = arg;
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);
    const int64_t age_ns = sw_mono_ns() - u->listen->started_ns;
    const bool waits = !is_running(u) && !u->listen->has_check;
    const uint32_t missing =
        !is_running(u) && found != NULL ? awaited_ports_missing(t, task_status(u->task), found) : 0;
    const uint64_t pause_ms = (uint64_t)(age_ns / SW_NS_PER_MS / AGE_PER_INTERVAL);
    struct ctr_listening selected = { 0 };

    u->listen->query = NULL;
    if (found != NULL && missing == 0)
        awaited_ports_select(t, u->listen->timed_out, found, &selected);
    /* A server that is about to exit or reloads has closed its ports, but its replacement will have them. */
    if (selected.n > 0)
        task_set_listening(u->task, selected.ports, selected.n);
    if (waits)
        continue_wait(u, missing, age_ns);
    sw_timer_start(&u->listen->next, waits
                                         ? SW_MIN(SW_MAX(pause_ms, WAITING_MIN_MS), WAITING_MAX_MS)
                                         : SW_MAX(pause_ms, RUNNING_MIN_MS));
    unit_run(u);
}

static void on_next(void *arg)
{
    struct unit *u = arg;

    u->listen->query = ctr_listening_query(u->ctr, false, on_found, u);
    if (u->listen->query == NULL)
        on_found(u, NULL);
}

/* A task of a project that listens but fails its check may be waiting for a peer; see NetworkEndpoint.listens. */
static bool must_watch(const struct unit *u, const struct ctr_info *i)
{
    const Swarm__V1__AssignedTask *t = task_assigned(u->task);

    if (is_running(u))
        return timeout_ns(t) != 0;
    /* A wait is also ended by the watch if the label has been removed since it began. */
    return i->health == NULL ||
           (task_probe_has_failed(u->task) && translate_setting(t, SW_LABEL_COMPOSE));
}

void unit_listen_update(struct unit *u)
{
    struct ctr_info i = { .stage = CTR_IDLE };

    if (u->ctr != NULL && !task_is_ending(u->task) && !unit_is_proxy(u))
        ctr_get_info(u->ctr, &i);
    if (i.stage != CTR_RUNNING || !must_watch(u, &i)) {
        unit_listen_free(u);
    } else if (u->listen == NULL) {
        u->listen = sw_calloc(1, sizeof(*u->listen));
        u->listen->has_check = i.health != NULL;
        u->listen->started_ns = sw_mono_ns() - SW_MAX(sw_now_ns() - i.started_ns, 0);
        sw_timer_init(&u->listen->next, u->w->o.loop, on_next, u);
        sw_timer_start(&u->listen->next, is_running(u) ? WAITING_MAX_MS : WAITING_MIN_MS);
    }
}

void unit_listen_free(struct unit *u)
{
    if (u->listen == NULL)
        return;
    ctr_listening_cancel(u->listen->query);
    sw_timer_fini(&u->listen->next);
    sw_free(sw_steal(u->listen));
}
