/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/monitor.h"

#include "common/base/alloc.h"

#define ABANDONED_MS 1000 /* a round that has had no slice for this long has lost its reader */

struct problem_monitor {
    struct view_observer observer;
    struct failures failures;
    struct unconfirmed unconfirmed;
    struct problems *problems;
    json_t *list;
    int64_t leaderless_ms; /* since when there has been no leader; 0 if there is one */
    int64_t slice_ms;      /* of the last slice of an unfinished round; 0 if there is none */
    bool is_outdated;      /* that round was abandoned once, so another must follow it */
};

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct problem_monitor *m = arg;

    failures_add(&m->failures, v, c);
    problems_note(m->problems, c);
}

static void on_commit(void *arg, const struct view *v)
{
    (void)v;
    problems_note_commit(((struct problem_monitor *)arg)->problems);
}

static void on_reset(void *arg, const struct view *v)
{
    struct problem_monitor *m = arg;

    failures_reset(&m->failures, v);
    problems_reset(m->problems);
}

struct problem_monitor *problem_monitor_new(struct view *v)
{
    struct problem_monitor *m = sw_calloc(1, sizeof(*m));

    m->problems = problems_new(v, &m->failures);
    m->list = json_array();
    m->observer = (struct view_observer){
        .on_change = on_change, .on_commit = on_commit, .on_reset = on_reset, .arg = m
    };
    failures_reset(&m->failures, v);
    view_observe(v, &m->observer);
    return m;
}

void problem_monitor_free(struct problem_monitor *m)
{
    if (m == NULL)
        return;
    view_unobserve(&m->observer);
    problems_free(m->problems);
    failures_fini(&m->failures);
    unconfirmed_fini(&m->unconfirmed);
    json_decref(m->list);
    sw_free(m);
}

void problem_monitor_set_leader(struct problem_monitor *m, bool has_leader, int64_t now_ms)
{
    if (has_leader)
        m->leaderless_ms = 0;
    else if (m->leaderless_ms == 0)
        m->leaderless_ms = now_ms;
}

void problem_monitor_set_unwritable(struct problem_monitor *m, int64_t since_ms, const char *error)
{
    problems_set_unwritable(m->problems, since_ms, error);
}

bool problem_monitor_recount(struct problem_monitor *m)
{
    return failures_recount(&m->failures, PROBLEMS_SLICE_STEPS);
}

int problem_monitor_update(struct problem_monitor *m, int64_t now_ms)
{
    json_t *list;

    if (problem_monitor_recount(m))
        return PROBLEMS_MORE;
    m->is_outdated |= m->slice_ms != 0 && now_ms - m->slice_ms > ABANDONED_MS;
    m->slice_ms = now_ms;
    if (problems_find(m->problems, now_ms, m->leaderless_ms, &list) == PROBLEMS_MORE)
        return PROBLEMS_MORE;
    m->slice_ms = 0;
    if (list != NULL) {
        json_decref(m->list);
        m->list = list;
    }
    if (!m->is_outdated)
        return 0;
    m->is_outdated = false;
    return PROBLEMS_MORE;
}

json_t *problem_monitor_list(const struct problem_monitor *m)
{
    return m->list;
}

const struct problems *problem_monitor_search(const struct problem_monitor *m)
{
    return m->problems;
}

const struct failures *problem_monitor_failures(const struct problem_monitor *m)
{
    return &m->failures;
}

struct unconfirmed *problem_monitor_unconfirmed(struct problem_monitor *m)
{
    return &m->unconfirmed;
}
