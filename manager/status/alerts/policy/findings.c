/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/alerts/policy/findings.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/json/member.h"
#include "manager/status/alerts/policy/deleted_copies.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/failed_drain.h"
#include "manager/status/problems/nodes.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/problems.h"
#include "manager/status/problems/runs.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"
#include "manager/view/status.h"
#include "proto/pb.h"

/* While there is no leader, a failed node is not marked as down, so the others warn that its overlay
 * packets are missing. A new leader gives such warnings time to go away. */
#define WARNINGS_AFTER_MS 30000
/* After a partition, the nodes on both sides still report the missing packets for a while. */
#define PATHS_AFTER_MS     60000
#define PATHS_DELAY_MAX_MS 180000 /* if nodes keep returning */

#define STABLE_MS        10000 /* a task has recovered when it has been running for this long, */
#define STABLE_FAILED_MS 60000 /* or for this long if its replica has failed recently */
#define STABLE_POLL_MS   1000  /* the start of a healthy task causes no step */
#define STABLE_TASKS_MAX 1024  /* only the newest tasks of a service are examined */

struct alert_findings {
    struct view *view;
    struct view_observer observer;
    void (*changed)(void *arg);
    void *arg;
    struct problem_monitor *monitor;
    const struct failures *failures; /* the monitor's, like the following */
    const struct problems *problems;
    int64_t counting_since_ms; /* all failures since then are known; 0 before the first update */
    json_t *result;            /* the monitor's list that @found was made from */
    Swarm__V1__AlertProblem *found[PROBLEMS_MAX];
    size_t n_found;
    size_t n_errors;                                 /* in @result */
    Swarm__V1__AlertProblem *reported[PROBLEMS_MAX]; /* those of @found that are not delayed */
    int64_t now_ms;                                  /* of the last update */
    bool node_returned;                              /* since the last update */
    int64_t node_returned_ms; /* when a node that was down or disconnected last became ready */
    int64_t first_return_ms;  /* the first such time after a pause */
    struct deleted_copies deleted;
};

/* Return: 0 if there is no specification, or out of memory. */
static uint64_t task_spec_hash(const struct view_service *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    if (s == NULL || s->s->spec == NULL || s->s->spec->task == NULL ||
        pb_pack(s->s->spec->task, &b) < 0)
        return 0;
    return sw_hash_bytes(b.data, b.len);
}

/* ---- problems that are held open ------------------------------------------------------------- */

/* True if the result has no room for a problem with the code @kind. */
static bool is_full(const struct alert_findings *f, const char *kind)
{
    const struct sw_problem_kind *k = sw_problem_kind_by_code(kind);

    if (k != NULL && k->severity == SW_PROBLEM_ERROR)
        return f->n_errors >= PROBLEMS_MAX;
    return json_array_size(f->result) >= PROBLEMS_MAX;
}

static bool is_pending(const struct alert_findings *f, const Swarm__V1__AlertProblem *p)
{
    for (size_t i = 0; i < json_array_size(f->result); i++) {
        const json_t *j = json_array_get(f->result, i);

        if ((uint64_t)sw_json_int(j, "key") == p->key && problem_is_pending(j) &&
            strcmp(sw_json_text(j, "kind"), p->kind) == 0)
            return true;
    }
    return false;
}

static int64_t hold_node(const struct alert_findings *f, const struct view_node *n,
                         const char *kind)
{
    const Swarm__V1__NodeProblem *worst = nodes_worst_general(n->n);

    if (node_is_down(n->n))
        return ALERT_NEVER;
    if (strcmp(kind, "warning") == 0)
        return worst != NULL ? ALERT_NEVER : 0;
    if (strcmp(kind, "impaired") == 0)
        return worst != NULL && node_problem_prevents_tasks(worst) ? ALERT_NEVER : 0;
    if (!is_full(f, kind) || strcmp(kind, "down") == 0)
        return 0;
    if (strcmp(kind, "drain") == 0)
        return failed_drain_find(f->view, n, NULL) != NULL ? ALERT_NEVER : 0;
    return nodes_has_problem(n->n) ? ALERT_NEVER : 0;
}

/* The store keeps only a few failed tasks, or none. A crash loop is therefore over only when this
 * manager has itself observed a whole window without a failure, or the tasks have a new
 * specification that does not fail. */
static int64_t hold_loop(const struct alert_findings *f, const struct view_service *s,
                         const Swarm__V1__AlertProblem *p)
{
    int64_t last_ms = task_spec_hash(s) == p->task_spec ? f->counting_since_ms : 0;
    const struct failed_replica *r;

    for (size_t it = 0; (r = sw_map_next(&f->failures->replicas, &it)) != NULL;) {
        if (r->service == p->key)
            last_ms = SW_MAX(last_ms, r->at_ms[0]);
    }
    return last_ms != 0 ? last_ms + FAILURES_WINDOW_MS : 0;
}

/* A job has recovered only when it has no task left to run. */
static bool is_recovering(const struct alert_findings *f, const struct view_task *t)
{
    const struct failed_replica *r = failures_of(f->failures, t->t);
    bool has_failed = r != NULL && f->now_ms - r->at_ms[0] < FAILURES_WINDOW_MS;
    int64_t running_ms;

    if (!task_is_live(t->t) || view_task_is_away(t))
        return false;
    if (t->service->s->job_status != NULL)
        return true;
    /* A service that runs periodically spends most of its time in the restart delay. */
    if (status_current_state(t->t) != SWARM__V1__TASK_STATE__TASK_RUNNING)
        return has_failed || state_ms(t->t->start_after_ns) <= f->now_ms;
    running_ms = f->now_ms - state_ms(t->t->status->running_ns);
    return running_ms >= 0 && running_ms < (has_failed ? STABLE_FAILED_MS : STABLE_MS);
}

static bool has_recovered(const struct alert_findings *f, const struct view_service *s)
{
    size_t n = 0;

    for (struct sw_list *l = s->tasks.prev; l != &s->tasks && n < STABLE_TASKS_MAX;
         l = l->prev, n++) {
        if (is_recovering(f, sw_list_entry(l, struct view_task, of_service)))
            return false;
    }
    return true;
}

/* The other problems of a service are independent of the state of its tasks, and may last for days. */
static bool is_about_tasks(const char *kind)
{
    static const char *const kinds[] = { "paused",  "loop",         "failed",          "skipped",
                                         "waiting", "service-down", "service-degraded" };

    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        if (strcmp(kind, kinds[i]) == 0)
            return true;
    }
    return false;
}

static int64_t hold_service(const struct alert_findings *f, const struct view_service *s,
                            const Swarm__V1__AlertProblem *p)
{
    const Swarm__V1__JobStatus *job = s->s->job_status;

    for (size_t i = 0; i < f->n_found; i++) {
        if (f->found[i]->key == p->key && is_about_tasks(f->found[i]->kind))
            return ALERT_NEVER;
    }
    /* An earlier release has announced a canary that awaits promotion as a paused update. */
    if (strcmp(p->kind, "paused") == 0 && s->s->update_status != NULL &&
        s->s->update_status->awaits_promotion)
        return ALERT_NEVER;
    if (s->s->cron == NULL && !has_recovered(f, s))
        return f->now_ms + STABLE_POLL_MS;
    if (strcmp(p->kind, "loop") != 0 || (job != NULL && !runs_is_active(s->s, job->iteration)))
        return 0;
    return hold_loop(f, s, p);
}

static int64_t hold_until(const void *arg, const Swarm__V1__AlertProblem *p)
{
    const struct alert_findings *f = arg;
    const struct view_node *n = view_node(f->view, p->key);
    const struct view_service *s = view_service(f->view, p->key);
    const struct view_object *o = view_object(f->view, p->key);

    /* That kind no longer exists, but an alert that 1.9 has stored must still be resolved. */
    if (o == NULL || strcmp(p->kind, "volume-anonymous") == 0)
        return 0;
    if (sw_problem_kind_by_code(p->kind) == NULL || is_pending(f, p))
        return ALERT_NEVER;
    if (n != NULL)
        return hold_node(f, n, p->kind);
    if (is_full(f, p->kind) || (o->kind == VIEW_RESOURCE && problems_may_omit(f->problems, o->msg)))
        return ALERT_NEVER;
    if (s == NULL)
        return 0;
    return s->s->stopped_ns == 0 && is_about_tasks(p->kind) ? hold_service(f, s, p) : 0;
}

static const char *describe_loss(const void *arg, const Swarm__V1__AlertProblem *p)
{
    const struct alert_findings *f = arg;

    return strcmp(p->kind, "volume") == 0
               ? deleted_copies_describe(&f->deleted, p->key, p->since_ms)
               : NULL;
}

/* ---- the search ------------------------------------------------------------------------------ */

static Swarm__V1__AlertProblem *convert(const struct view *v, const json_t *j)
{
    Swarm__V1__AlertProblem *p = pb_new(&swarm__v1__alert_problem__descriptor);
    uint64_t key = (uint64_t)sw_json_int(j, "key");
    const struct view_object *o = view_object(v, key);

    pb_set_string(&p->kind, sw_json_text(j, "kind"));
    pb_set_string(&p->id, o != NULL ? o->id : "");
    pb_set_string(&p->name, sw_json_text(j, "name"));
    pb_set_string(&p->error, sw_json_text(j, "error"));
    p->key = key;
    p->since_ms = sw_json_int(j, "since");
    p->exit_code = (int32_t)sw_json_int(j, "exit");
    p->replicas = (uint32_t)sw_json_int(j, "count");
    p->of_run = sw_json_int(j, "run") != 0;
    if (strcmp(p->kind, "loop") == 0)
        p->task_spec = task_spec_hash(view_service(v, key));
    return p;
}

static void clear_found(struct alert_findings *f)
{
    while (f->n_found > 0)
        pb_free(f->found[--f->n_found]);
}

static void take_result(struct alert_findings *f, json_t *result)
{
    clear_found(f);
    json_decref(f->result);
    f->result = json_incref(result);
    f->n_errors = 0;
    for (size_t i = 0; i < json_array_size(result) && i < PROBLEMS_MAX; i++) {
        const json_t *j = json_array_get(result, i);

        f->n_errors += problem_is_error(j);
        if (!problem_is_pending(j) && problem_kind(j)->source != SW_PROBLEM_LOCAL)
            f->found[f->n_found++] = convert(f->view, j);
    }
}

static bool is_within(const struct alert_findings *f, int64_t from_ms, int64_t length_ms,
                      int64_t *due_ms)
{
    return from_ms != 0 && from_ms <= f->now_ms &&
           !alert_is_due(from_ms + length_ms, f->now_ms, due_ms);
}

static bool is_delayed(const struct alert_findings *f, const Swarm__V1__AlertProblem *p,
                       int64_t *due_ms)
{
    const struct view_node *n = strcmp(p->kind, "warning") == 0 ? view_node(f->view, p->key) : NULL;
    const Swarm__V1__NodeProblem *worst = n != NULL ? nodes_worst_general(n->n) : NULL;

    return worst != NULL && (is_within(f, f->counting_since_ms, WARNINGS_AFTER_MS, due_ms) ||
                             (strncmp(worst->kind, "data-path", strlen("data-path")) == 0 &&
                              is_within(f, f->first_return_ms, PATHS_DELAY_MAX_MS, due_ms) &&
                              is_within(f, f->node_returned_ms, PATHS_AFTER_MS, due_ms)));
}

int alert_findings_update(struct alert_findings *f, int64_t now_ms, struct alert_input *out,
                          int64_t *due_ms)
{
    f->now_ms = now_ms;
    /* The pause must be long enough for a delayed warning to be confirmed. */
    if (f->node_returned && now_ms - f->node_returned_ms > PATHS_AFTER_MS + 2 * ALERT_BEGIN_MS)
        f->first_return_ms = now_ms;
    if (f->node_returned)
        f->node_returned_ms = now_ms;
    f->node_returned = false;
    if (f->counting_since_ms == 0)
        f->counting_since_ms = now_ms;
    if (problem_monitor_update(f->monitor, now_ms) == PROBLEMS_MORE)
        return ALERT_FINDINGS_MORE;
    if (problem_monitor_list(f->monitor) != f->result)
        take_result(f, problem_monitor_list(f->monitor));
    alert_note_due(due_ms, problems_due_ms(f->problems));
    *out = (struct alert_input){ now_ms, f->reported, 0, hold_until, f, describe_loss };
    for (size_t i = 0; i < f->n_found; i++) {
        if (!is_delayed(f, f->found[i], due_ms))
            f->reported[out->n_found++] = f->found[i];
    }
    return 0;
}

/* ---- observing the view ---------------------------------------------------------------------- */

static bool is_away(const Swarm__V1__Node *n)
{
    return node_is_down(n) || node_is_disconnected(n);
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct alert_findings *f = arg;

    if (c->kind == VIEW_VOLUME)
        deleted_copies_note(&f->deleted, v, c);
    f->node_returned |= c->kind == VIEW_NODE && is_away(c->before) && !is_away(c->after);
    if (c->kind == VIEW_SERVICE || f->node_returned) /* a service's change may end a hold */
        f->changed(f->arg);
}

static void on_commit(void *arg, const struct view *v)
{
    struct alert_findings *f = arg;

    (void)v;
    if (problems_is_dirty(f->problems))
        f->changed(f->arg);
}

static void on_reset(void *arg, const struct view *v)
{
    struct alert_findings *f = arg;

    (void)v;
    f->counting_since_ms = 0;
    f->changed(f->arg);
}

struct alert_findings *alert_findings_new(struct view *v, struct problem_monitor *monitor,
                                          void (*changed)(void *arg), void *arg)
{
    struct alert_findings *f = sw_calloc(1, sizeof(*f));

    f->monitor = monitor;
    f->failures = problem_monitor_failures(monitor);
    f->problems = problem_monitor_search(monitor);
    f->view = v;
    f->changed = changed;
    f->arg = arg;
    f->observer = (struct view_observer){
        .on_change = on_change, .on_commit = on_commit, .on_reset = on_reset, .arg = f
    };
    view_observe(v, &f->observer);
    return f;
}

void alert_findings_free(struct alert_findings *f)
{
    if (f == NULL)
        return;
    view_unobserve(&f->observer);
    json_decref(f->result);
    clear_found(f);
    deleted_copies_fini(&f->deleted);
    sw_free(f);
}
