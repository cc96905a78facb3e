/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/alerts/policy/findings.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/problems/failed_drain.h"
#include "manager/problems/problems.h"
#include "manager/view/problems.h"
#include "proto/pb.h"

/* While there is no leader, a failed node is not marked as down, so the others warn that its overlay
 * packets are missing. A new leader gives such warnings time to go away. */
#define WARNINGS_AFTER_MS 30000

struct alert_findings {
    struct view *view;
    struct view_observer observer;
    void (*changed)(void *arg);
    void *arg;
    struct failures failures;
    struct problems *problems;
    int64_t counting_since_ms; /* all failures since then are known; 0 before the first update */
    json_t *result;            /* of the last search, until it is converted to @found */
    Swarm__V1__AlertProblem *found[PROBLEMS_MAX];
    size_t n_found;
    size_t n_severe; /* the first problems in @found; the others are warnings */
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

static int64_t hold_node(const Swarm__V1__Node *n, const char *kind)
{
    const Swarm__V1__NodeProblem *worst = node_problem_worst(n);

    if (n->status != NULL && n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN)
        return ALERT_NEVER;
    if (worst == NULL || strcmp(kind, "down") == 0 || strcmp(kind, "drain") == 0)
        return 0;
    return strcmp(kind, "warning") == 0 || node_problem_prevents_tasks(worst) ? ALERT_NEVER : 0;
}

/* The store keeps only a few failed tasks, or none. A crash loop is therefore over only when this
 * manager has itself observed a whole window without a failure, or the tasks have a new
 * specification that does not fail. */
static int64_t hold_loop(const struct alert_findings *f, const struct view_service *s,
                         const Swarm__V1__AlertProblem *p)
{
    int64_t last_ms = task_spec_hash(s) == p->task_spec ? f->counting_since_ms : 0;
    const struct failed_replica *r;

    if (s->s->stopped_ns != 0)
        return 0;
    for (size_t it = 0; (r = sw_map_next(&f->failures.replicas, &it)) != NULL;) {
        if (r->service == p->key)
            last_ms = SW_MAX(last_ms, r->at_ms[0]);
    }
    return last_ms != 0 ? last_ms + FAILURES_WINDOW_MS : 0;
}

static int64_t hold_until(const void *arg, const Swarm__V1__AlertProblem *p)
{
    const struct alert_findings *f = arg;
    const struct view_node *n = view_node(f->view, p->key);
    const struct view_service *s = view_service(f->view, p->key);

    if (n != NULL && f->n_found == PROBLEMS_MAX && failed_drain_find(f->view, n, NULL) != NULL &&
        strcmp(p->kind, "drain") == 0)
        return ALERT_NEVER;
    if (n != NULL)
        return hold_node(n->n, p->kind);
    if (s == NULL)
        return 0;
    if (f->n_found == PROBLEMS_MAX)
        return ALERT_NEVER;
    return strcmp(p->kind, "loop") == 0 ? hold_loop(f, s, p) : 0;
}

/* ---- the search ------------------------------------------------------------------------------ */

static const char *text_of(const json_t *problem, const char *member)
{
    const char *s = json_string_value(json_object_get(problem, member));

    return s != NULL ? s : "";
}

static json_int_t number_of(const json_t *problem, const char *member)
{
    return json_integer_value(json_object_get(problem, member));
}

static Swarm__V1__AlertProblem *convert(const struct view *v, const json_t *j)
{
    Swarm__V1__AlertProblem *p = pb_new(&swarm__v1__alert_problem__descriptor);
    uint64_t key = (uint64_t)number_of(j, "key");
    const struct view_object *o = view_object(v, key);

    pb_set_string(&p->kind, text_of(j, "kind"));
    pb_set_string(&p->id, o != NULL ? o->id : "");
    pb_set_string(&p->name, text_of(j, "name"));
    pb_set_string(&p->error, text_of(j, "error"));
    p->key = key;
    p->since_ms = number_of(j, "since");
    p->exit_code = (int32_t)number_of(j, "exit");
    p->replicas = (uint32_t)number_of(j, "count");
    if (strcmp(p->kind, "loop") == 0)
        p->task_spec = task_spec_hash(view_service(v, key));
    return p;
}

static void clear_found(struct alert_findings *f)
{
    while (f->n_found > 0)
        pb_free(f->found[--f->n_found]);
}

static void take_result(struct alert_findings *f)
{
    clear_found(f);
    f->n_severe = 0;
    for (size_t i = 0; i < json_array_size(f->result) && i < PROBLEMS_MAX; i++) {
        Swarm__V1__AlertProblem *p = convert(f->view, json_array_get(f->result, i));

        f->found[f->n_found++] = p;
        if (strcmp(p->kind, "warning") != 0) {
            f->found[i] = f->found[f->n_severe];
            f->found[f->n_severe++] = p;
        }
    }
    json_decref(sw_steal(f->result));
}

int alert_findings_update(struct alert_findings *f, int64_t now_ms, struct alert_input *out,
                          int64_t *due_ms)
{
    if (f->counting_since_ms == 0)
        f->counting_since_ms = now_ms;
    if (failures_recount(&f->failures, PROBLEMS_SLICE_STEPS))
        return ALERT_FINDINGS_MORE;
    if (f->result == NULL && problems_find(f->problems, now_ms, 0, &f->result) == PROBLEMS_MORE)
        return ALERT_FINDINGS_MORE;
    if (f->result != NULL)
        take_result(f);
    alert_note_due(due_ms, problems_due_ms(f->problems));
    *out = (struct alert_input){ now_ms, f->found, f->n_found, hold_until, f };
    if (f->n_severe < f->n_found && f->counting_since_ms <= now_ms &&
        !alert_is_due(f->counting_since_ms + WARNINGS_AFTER_MS, now_ms, due_ms))
        out->n_found = f->n_severe;
    return 0;
}

/* ---- observing the view ---------------------------------------------------------------------- */

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct alert_findings *f = arg;

    failures_add(&f->failures, v, c);
    problems_note(f->problems, c);
    if (c->kind == VIEW_SERVICE) /* it may end a hold */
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

    failures_reset(&f->failures, v);
    problems_reset(f->problems);
    f->counting_since_ms = 0;
    f->changed(f->arg);
}

struct alert_findings *alert_findings_new(struct view *v, void (*changed)(void *arg), void *arg)
{
    struct alert_findings *f = sw_calloc(1, sizeof(*f));

    f->problems = problems_new(v, &f->failures);
    f->view = v;
    f->changed = changed;
    f->arg = arg;
    f->observer = (struct view_observer){
        .on_change = on_change, .on_commit = on_commit, .on_reset = on_reset, .arg = f
    };
    failures_reset(&f->failures, v);
    view_observe(v, &f->observer);
    return f;
}

void alert_findings_free(struct alert_findings *f)
{
    if (f == NULL)
        return;
    view_unobserve(&f->observer);
    problems_free(f->problems);
    failures_fini(&f->failures);
    json_decref(f->result);
    clear_found(f);
    sw_free(f);
}
