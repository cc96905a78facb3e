/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/visualizer/problems.h"

#include "common/base/alloc.h"
#include "manager/view/problems.h"
#include "manager/view/status.h"
#include "manager/visualizer/state.h"
#include "manager/visualizer/text.h"

#define STATE(x) SWARM__V1__TASK_STATE__TASK_##x

struct search {
    const struct problems_input *in;
    json_t *found;
    int64_t due_ms;
};

/* Replicas of one service that have the same kind of problem. */
struct group {
    json_t *replicas;
    int64_t count;
    int64_t failures;
    int64_t since_ms;
    int64_t last_ms;
    const char *error; /* from the latest failure */
    int exit_code;
};

/* Return: true if @at_ms has been reached. Otherwise it is noted as a time to search again. */
static bool has_come(struct search *s, int64_t at_ms)
{
    if (at_ms <= s->in->now_ms)
        return true;
    if (s->due_ms == 0 || at_ms < s->due_ms)
        s->due_ms = at_ms;
    return false;
}

/* Return: the new problem, borrowed from the list; NULL if the list is full. jansson's setters
 * accept NULL. */
static json_t *add(struct search *s, const char *kind, uint64_t key, const char *name,
                   int64_t since_ms)
{
    json_t *p;

    if (json_array_size(s->found) >= PROBLEMS_MAX)
        return NULL;
    p = json_pack("{s:s,s:I,s:I}", "kind", kind, "key", (json_int_t)key, "since",
                  (json_int_t)since_ms);
    text_put(p, "name", name, STATE_NAME_MAX);
    return json_array_append_new(s->found, p) == 0 ? p : NULL;
}

/* ---- nodes ----------------------------------------------------------------------------------- */

static void increment(json_t *p, const char *field)
{
    state_put_int(p, field, json_integer_value(json_object_get(p, field)) + 1);
}

/* Adds the problem, and maps each replica that was on the node to it in @stranded. */
static void node_down(struct search *s, const struct view_node *n, struct sw_map *stranded)
{
    const char *name = n->n->description != NULL ? n->n->description->hostname : n->o->id;
    json_t *p = add(s, "down", n->o->key, name, state_ms(n->n->status->since_ns));

    if (p == NULL)
        return;
    text_put(p, "error", n->n->status->message, STATE_ERROR_MAX);
    sw_list_each(l, &n->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_node)->t;

        if (t->slot != 0 && !status_ended(t) && t->desired < STATE(REMOVE))
            /* on failure the replica is not counted */
            (void)sw_map_put(stranded, failures_replica(t), p);
    }
}

static void node_impaired(struct search *s, const struct view_node *n)
{
    const char *name = n->n->description != NULL ? n->n->description->hostname : n->o->id;
    const Swarm__V1__NodeProblem *worst = node_problem_worst(n->n);

    if (worst != NULL)
        text_put(add(s, worst->prevents != 0 ? "impaired" : "warning", n->o->key, name,
                     state_ms(worst->since_ns)),
                 "error", worst->message, STATE_ERROR_MAX);
}

static void find_in_nodes(struct search *s)
{
    SW_CLEANUP(sw_map_fini) struct sw_map stranded = { 0 };
    const struct sw_list *tasks = view_list(s->in->view, VIEW_TASK);

    sw_list_each(l, view_list(s->in->view, VIEW_NODE))
    {
        const struct view_node *n = view_as_node(sw_list_entry(l, struct view_object, link));

        if (n->n->status != NULL && n->n->status->state == SWARM__V1__NODE_STATE__NODE_DOWN)
            node_down(s, n, &stranded);
        else
            node_impaired(s, n);
    }
    /* Iterate backwards, because only the newest task of each replica matters. */
    for (struct sw_list *l = tasks->prev; l != tasks && stranded.len > 0; l = l->prev) {
        const struct view_task *t = view_as_task(sw_list_entry(l, struct view_object, link));
        json_t *p = sw_map_del(&stranded, failures_replica(t->t));

        if (p == NULL || view_task_is_away(t))
            continue;
        increment(p, "moved");
        if (status_state(t->t) == STATE(RUNNING))
            increment(p, "running");
    }
}

/* ---- services -------------------------------------------------------------------------------- */

/* Adds a replica to the group. The error is taken from @r, or from the task if @r is NULL. */
static void group_add(struct group *g, const Swarm__V1__Task *t, const struct failed_replica *r,
                      int64_t since_ms, int64_t last_ms)
{
    if (g->count++ == 0) {
        g->replicas = json_array();
        g->since_ms = since_ms;
    }
    if (g->count <= PROBLEMS_REPLICAS_MAX)
        (void)json_array_append_new(g->replicas,
                                    json_integer((json_int_t)(t->slot != 0 ? t->slot : t->node)));
    g->since_ms = SW_MIN(g->since_ms, since_ms);
    if (last_ms < g->last_ms)
        return;
    g->last_ms = last_ms;
    g->error = r != NULL ? r->error : state_task_error(t);
    g->exit_code = r != NULL ? r->exit_code : 0;
}

static void add_group(struct search *s, const char *kind, const struct view_service *v,
                      const struct group *g)
{
    json_t *p;

    if (g->count == 0)
        return;
    p = add(s, kind, v->o->key, state_service_name(v->s), g->since_ms);
    (void)json_object_set_new(p, "replicas", g->replicas);
    state_put_int(p, "count", g->count);
    state_put_int(p, "failures", g->failures);
    state_put_int(p, "last", g->last_ms);
    state_put_int(p, "exit", g->exit_code);
    text_put(p, "error", g->error, STATE_ERROR_MAX);
}

/* The update's own message only names a task, which is soon deleted, so the error is taken from
 * @latest. */
static void add_paused(struct search *s, const struct view_service *v,
                       const struct failed_replica *latest)
{
    const Swarm__V1__UpdateStatus *u = v->s->update_status;
    json_t *p;

    if (u == NULL || (u->state != SWARM__V1__UPDATE_STATUS__STATE__PAUSED &&
                      u->state != SWARM__V1__UPDATE_STATUS__STATE__ROLLBACK_PAUSED))
        return;
    if (latest != NULL && latest->at_ms[0] == 0)
        latest = NULL; /* that failure predates this update */
    p = add(s, "paused", v->o->key, state_service_name(v->s), state_ms(v->s->meta->updated_ns));
    text_put(p, "error", latest != NULL ? latest->error : u->message, STATE_ERROR_MAX);
    state_put_int(p, "exit", latest != NULL ? latest->exit_code : 0);
}

static bool is_stuck(const Swarm__V1__Task *t)
{
    return status_wanted(t) && status_state(t) < STATE(RUNNING) && state_task_error(t)[0] != '\0';
}

static void find_in_service(struct search *s, const struct view_service *v)
{
    const struct failed_replica *latest = NULL;
    struct group loop = { 0 };
    struct group failed = { 0 };
    struct group waiting = { 0 };

    sw_list_each(l, &v->tasks)
    {
        const Swarm__V1__Task *t = sw_list_entry(l, struct view_task, of_service)->t;
        const struct failed_replica *r = failures_of(s->in->failures, t);
        int64_t created_ms = state_ms(t->meta->created_ns);

        /* In a crash loop each new attempt may wait on its node. Do not report that as a second
         * problem. */
        if (is_stuck(t) && (t->node == 0 || r == NULL || r->in_loop == 0) &&
            has_come(s, created_ms + PROBLEMS_GRACE_MS))
            group_add(&waiting, t, NULL, created_ms, created_ms);
        if (r == NULL || r->newest != t->meta->key)
            continue;
        if (latest == NULL || r->at_ms[0] > latest->at_ms[0])
            latest = r;
        if (r->task == r->newest && has_come(s, state_task_ms(t) + PROBLEMS_GRACE_MS) &&
            !status_wanted(t)) {
            group_add(&failed, t, r, state_task_ms(t), state_task_ms(t));
        } else if (r->in_loop > 0 && status_state(t) != STATE(COMPLETE) &&
                   !has_come(s, r->at_ms[0] + FAILURES_WINDOW_MS)) {
            group_add(&loop, t, r, r->loop_ms, r->at_ms[0]);
            loop.failures += r->in_loop;
        }
    }
    add_paused(s, v, latest);
    add_group(s, "loop", v, &loop);
    add_group(s, "failed", v, &failed);
    add_group(s, "waiting", v, &waiting);
}

json_t *problems_find(const struct problems_input *in, int64_t *due_ms)
{
    struct search s = { .in = in, .found = json_array() };

    if (in->cut_ms != 0 && has_come(&s, in->cut_ms + PROBLEMS_GRACE_MS))
        (void)add(&s, "cut", 0, NULL, in->cut_ms);
    find_in_nodes(&s);
    sw_list_each(l, view_list(in->view, VIEW_SERVICE))
    {
        find_in_service(&s, view_as_service(sw_list_entry(l, struct view_object, link)));
    }
    *due_ms = s.due_ms;
    return s.found;
}
