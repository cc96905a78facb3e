/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/why/tasks.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "manager/status/problems/diverged.h"
#include "manager/status/problems/redact.h"
#include "manager/status/problems/text.h"
#include "manager/status/why/text.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"
#include "manager/view/status.h"
#include "manager/volume/replicated/tasks.h"

#define STATE(x) SWARM__V1__TASK_STATE__TASK_##x

static const Swarm__V1__TaskStatus *status_of(const Swarm__V1__Task *t)
{
    static const Swarm__V1__TaskStatus none = SWARM__V1__TASK_STATUS__INIT;

    return t->status != NULL ? t->status : &none;
}

/* Prefers the leader's clock, so that the times of different nodes can be compared. */
static uint64_t since_ns(const Swarm__V1__Task *t)
{
    const Swarm__V1__TaskStatus *s = status_of(t);

    if (s->applied_ns != 0)
        return s->applied_ns;
    return s->timestamp_ns != 0 ? s->timestamp_ns : t->meta->created_ns;
}

static bool is_delayed(const Swarm__V1__Task *t, int64_t now_ns)
{
    return t->desired == STATE(READY) && (int64_t)t->start_after_ns > now_ns;
}

/* ---- reasons --------------------------------------------------------------------------------- */

static const char *why_not_running(const struct view *v, const Swarm__V1__Task *t, int64_t now_ns)
{
    const struct view_task *old = view_task(v, t->replaces);
    Swarm__V1__TaskState state = status_current_state(t);

    if (state == STATE(NEW))
        return "waiting for its network addresses";
    if (state == STATE(PENDING))
        return "waiting for the scheduler";
    if (is_delayed(t, now_ns))
        return "waiting for the restart delay";
    if (state <= STATE(ACCEPTED))
        return "waiting for its node to prepare it";
    if (state == STATE(PREPARING))
        return "its node is getting the image and creating the container";
    if (state == STATE(STARTING))
        return status_of(t)->probe != NULL ? "its health check has not succeeded yet"
                                           : "waiting for its process or its health check";
    if (t->desired == STATE(READY) && old != NULL && !status_ended(old->t))
        return "waiting for the task that it replaces to stop";
    return "waiting to be started";
}

/* Return: borrowed from @t or @text, or static; NULL if the task needs no explanation. */
static const char *reason_of(const struct view *v, const struct view_task *t, int64_t now_ns,
                             struct sw_buf *text)
{
    const Swarm__V1__TaskStatus *s = status_of(t->t);
    uint64_t primary;

    if (task_has_failed(t->t))
        return s->err;
    if (!task_is_live(t->t))
        return NULL;
    if (s->state >= STATE(ASSIGNED) && view_task_is_away(t))
        return "its node is down";
    if (s->err[0] != '\0')
        return s->err;
    /* A task waits on its node for its replicated volumes: a new one as READY, and after a reboot as STARTING. */
    if ((status_current_state(t->t) == STATE(STARTING) ||
         (status_current_state(t->t) == STATE(READY) && t->t->desired > STATE(READY))) &&
        s->pid == 0 && !replicated_task_node(v, t, &primary, text))
        return sw_buf_str(text);
    if (status_current_state(t->t) != STATE(RUNNING))
        return why_not_running(v, t->t, now_ns);
    if (s->stopping)
        return "its node is stopping it";
    if (s->probe != NULL)
        return "its health check is failing";
    return diverged_task_note(v, t, text);
}

/* ---- groups ---------------------------------------------------------------------------------- */

/* Adds a group of one task. Return: the number of tasks that are left out as a result. */
static size_t groups_add(struct why_groups *g, struct why_group one)
{
    size_t omitted = 0;
    size_t i = 0;

    while (i < g->n && g->v[i].hash != one.hash)
        i++;
    if (i < g->n) {
        one.n_tasks = ++g->v[i].n_tasks;
        if (one.since_ns <= g->v[i].since_ns)
            return 0;
    } else if (g->n < WHY_GROUPS_MAX) {
        g->n++;
    } else if (one.since_ns <= g->v[--i].since_ns) {
        return 1;
    } else {
        omitted = g->v[i].n_tasks;
    }
    for (; i > 0 && g->v[i - 1].since_ns < one.since_ns; i--)
        g->v[i] = g->v[i - 1];
    g->v[i] = one;
    return omitted;
}

void why_tasks_add(struct why_tasks *all, const struct view *v, const struct view_task *t,
                   int64_t now_ns)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *reason = reason_of(v, t, now_ns, &text);
    Swarm__V1__TaskState state = status_current_state(t->t);
    struct why_group one = { 0, t->o->key, since_ns(t->t), 1 };

    all->n_running += state == STATE(RUNNING) && !view_task_is_away(t);
    all->n_waiting += state < STATE(RUNNING) && status_wanted(t->t);
    if (all->unplaced == 0 && state == STATE(PENDING) && status_wanted(t->t))
        all->unplaced = t->o->key;
    if (t->node != NULL && task_is_live(t->t))
        all->placed = t->o->key;
    if (reason == NULL)
        return;
    one.hash = sw_hash_bytes(reason, strlen(reason)) ^ (uint64_t)state;
    all->n_omitted += groups_add(task_has_failed(t->t) ? &all->failed : &all->live, one);
}

/* ---- JSON ------------------------------------------------------------------------------------ */

/* As in "service ps". */
static json_t *name_json(const struct view_task *t)
{
    const Swarm__V1__Annotations *service = view_task_service(t);
    const char *name = service != NULL ? service->name : "";

    if (t->t->slot != 0)
        return json_sprintf("%s.%llu", name, (unsigned long long)t->t->slot);
    return json_sprintf("%s.%s", name, t->node != NULL ? t->node->o->id : "");
}

static json_t *probe_json(const Swarm__V1__TaskProbe *p, bool output)
{
    return json_pack("{s:o,s:i,s:o*}", "End", text_time_json((int64_t)p->end_ns), "ExitCode",
                     (int)p->exit_code, "Output", output ? why_text(p->output) : NULL);
}

/* Members with "o*" are left out if their value is NULL. */
static json_t *task_json(const struct view *v, const struct view_task *t, size_t n_similar,
                         bool output, int64_t now_ns)
{
    const Swarm__V1__TaskStatus *s = status_of(t->t);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf redacted = SW_BUF_INIT;
    const char *reason = reason_of(v, t, now_ns, &text);
    bool exited = s->has_exit_code && !s->interrupted; /* otherwise the code is made up */

    if (reason != NULL && !output)
        reason = redact_error(reason, &redacted);
    return json_pack(
        "{s:s,s:o,s:o*,s:s,s:o,s:o,s:I,s:o*,s:o*,s:o*,s:o*}", "ID", t->o->id, "Name", name_json(t),
        "Hostname", t->node != NULL ? why_hostname(t->node) : NULL, "State",
        task_state_name(s->state), "Timestamp", text_time_json((int64_t)since_ns(t->t)), "Reason",
        why_text(reason != NULL ? reason : ""), "Similar", (json_int_t)n_similar, "StartAfter",
        is_delayed(t->t, now_ns) ? text_time_json((int64_t)t->t->start_after_ns) : NULL, "ExitCode",
        exited ? json_integer(s->exit_code) : NULL, "Output",
        output && s->output[0] != '\0' ? why_text(s->output) : NULL, "Probe",
        s->probe != NULL ? probe_json(s->probe, output) : NULL);
}

json_t *why_tasks_json(const struct why_tasks *all, const struct view *v, bool output,
                       int64_t now_ns)
{
    json_t *list = json_array();

    for (size_t i = 0; i < all->live.n + all->failed.n; i++) {
        const struct why_group *g =
            i < all->live.n ? &all->live.v[i] : &all->failed.v[i - all->live.n];
        const struct view_task *t = view_task(v, g->task);

        if (t != NULL)
            (void)json_array_append_new(list, task_json(v, t, g->n_tasks - 1, output, now_ns));
    }
    return list;
}
