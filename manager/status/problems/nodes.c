/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/nodes.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/problems.h"
#include "manager/status/problems/text.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"
#include "proto/pb.h"

/* The leader marks a disconnected node as down after 90 s, but a new leader begins that time again. */
#define DISCONNECTED_MS 300000

static bool has_left(const Swarm__V1__Node *n)
{
    return !node_is_ready(n) && node_reason(n) == NODE_REASON(LEFT);
}

bool nodes_has_problem(const Swarm__V1__Node *n)
{
    return n != NULL && (node_is_down(n) || node_is_disconnected(n) || has_left(n) ||
                         node_problem_at(n, 0) != NULL);
}

bool nodes_spec_differs(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    return a->spec != NULL && b->spec != NULL ? !pb_equal(a->spec, b->spec) : a->spec != b->spec;
}

static json_t *add(json_t *list, const char *code, const struct view_node *n, uint64_t since_ns,
                   const char *error)
{
    const char *name = view_node_name(n);
    json_t *j = problem_add(list, code, n->o->key, name, state_ms(since_ns));

    text_put(j, "error", error, PROBLEMS_ERROR_MAX);
    return j;
}

/* ---- what a node reports, and what the leader observes ---------------------------------------- */

static bool has_own_kind(const Swarm__V1__NodeProblem *p)
{
    const struct sw_problem_kind *k = sw_problem_kind_by_name(p->kind);

    return k != NULL && k->source == SW_PROBLEM_REPORTED;
}

const Swarm__V1__NodeProblem *nodes_worst_general(const Swarm__V1__Node *n)
{
    const Swarm__V1__NodeProblem *first = NULL;
    const Swarm__V1__NodeProblem *p;

    for (size_t i = 0; (p = node_problem_at(n, i)) != NULL; i++) {
        if (has_own_kind(p))
            continue;
        if (node_problem_prevents_tasks(p))
            return p;
        first = first != NULL ? first : p;
    }
    return first;
}

/* One problem has the messages of all, beginning with the worst. */
static void add_general(json_t *list, const struct view_node *n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__NodeProblem *worst = nodes_worst_general(n->n);
    const Swarm__V1__NodeProblem *p;

    if (worst == NULL)
        return;
    sw_buf_puts(&text, worst->message);
    for (size_t i = 0; (p = node_problem_at(n->n, i)) != NULL; i++) {
        if (p != worst && !has_own_kind(p))
            sw_buf_printf(&text, "; also: %s", p->message);
    }
    (void)add(list, node_problem_prevents_tasks(worst) ? "impaired" : "warning", n, worst->since_ns,
              sw_buf_str(&text));
}

static bool is_listed(const json_t *list, const struct view_node *n, const char *code)
{
    for (size_t i = json_array_size(list); i-- > 0;) {
        const json_t *problem = json_array_get(list, i);

        if ((uint64_t)sw_json_int(problem, "key") != n->o->key)
            break;
        if (strcmp(sw_json_text(problem, "kind"), code) == 0)
            return true;
    }
    return false;
}

static void add_reported(json_t *list, const struct view_node *n)
{
    const Swarm__V1__NodeProblem *p;

    add_general(list, n);
    for (size_t i = 0; (p = node_problem_at(n->n, i)) != NULL; i++) {
        if (has_own_kind(p) && !is_listed(list, n, p->kind))
            (void)add(list, p->kind, n, p->since_ns, p->message);
    }
}

/* ---- a node that is not there ----------------------------------------------------------------- */

static json_t *add_left(json_t *list, const struct view_node *n)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_buf_puts(&text, "let it join again, or remove its entry with ");
    if (n->n->manager != NULL)
        sw_buf_printf(&text, "\"swarm node demote %s\" and ", n->o->id);
    sw_buf_printf(&text, "\"swarm node rm %s\"", n->o->id);
    return add(list, "node-left", n, n->n->status->since_ns, sw_buf_str(&text));
}

static bool has_wanted_task(const struct view_node *n)
{
    node_each_task(task, n)
    {
        const Swarm__V1__Task *t = task->t;

        if (task_is_live(t))
            return true;
    }
    return false;
}

json_t *nodes_examine(const struct view_node *n, json_t *list, int64_t now_ms, int64_t *due_ms)
{
    const Swarm__V1__NodeStatus *status = n->n->status;
    bool is_down = node_is_down(n->n);
    bool is_expected;
    json_t *j;

    if (has_left(n->n)) {
        j = add_left(list, n);
        is_expected = n->n->manager == NULL;
    } else if (is_down) {
        j = add(list, "down", n, status->since_ns, status->message);
        is_expected = node_is_drained(n->n) && !has_wanted_task(n);
    } else {
        if (node_is_disconnected(n->n))
            problem_defer(add(list, "node-disconnected", n, status->since_ns, status->message),
                          state_ms(status->since_ns) + DISCONNECTED_MS, now_ms, due_ms);
        add_reported(list, n);
        return NULL;
    }
    if (is_expected)
        problem_defer(j, sw_json_int(j, "since") + PROBLEM_MAINTENANCE_MS, now_ms, due_ms);
    return is_down ? j : NULL;
}
