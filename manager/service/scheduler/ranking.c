/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/ranking.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/policy/policy.h"
#include "manager/service/scheduler/preference.h"
#include "manager/service/scheduler/scheduler.h"
#include "manager/view/node/reboot.h"
#include "manager/view/predicates.h"
#include "manager/view/problems.h"
#include "proto/pb.h"

struct branch {
    struct branch *parent;
    char *value;
    struct branch **kids;
    size_t n_kids;
    struct sw_map by_value; /* of @kids */
    int64_t tasks;          /* of this service, below this branch */
    int64_t n_candidates;   /* below this branch */
    struct candidates heap; /* of a leaf */
};

struct member {          /* a node, whether it is a candidate or not */
    struct branch *leaf; /* NULL: it is not in the tree */
    uint32_t tasks;      /* its part of branch.tasks */
};

struct ranking {
    struct branch root;
    struct member *members; /* by node index */
    uint32_t *position;     /* likewise; see struct candidates */
    size_t cap;
    uint64_t seen;     /* nodes.n_changes at the last update */
    uint32_t *special; /* of the last update */
    size_t n_special;
};

/* ---- one node -------------------------------------------------------------------------------- */

static uint32_t less(uint32_t n, uint32_t by)
{
    return n > by ? n - by : 0;
}

bool ranking_is_last_choice(const struct filter_run *f, uint32_t node)
{
    return (f->nodes->rare[node].prevents & SWARM__V1__NODE_PROBLEM__PREVENTS__AVOID_OVERLAYS) !=
               0 &&
           task_needs_data_path(f->view, f->spec->task, f->spec->ingress);
}

bool ranking_evaluate(const struct ranking_input *in, uint32_t node, struct candidate *out)
{
    const struct filter_run *f = in->f;
    unsigned failures = (unsigned)(uintptr_t)sw_map_get(&in->failures, node);
    uint32_t leaving = filter_leaving(f, node);

    ++*in->evaluated;
    if (f->nodes->rare[node].msg == NULL || filter_refusal(f, node) != FILTERS)
        return false;
    if (f->n_avoided > 0 && sw_map_get(&in->avoided, node) != NULL)
        return false;
    if (ranking_is_last_choice(f, node))
        failures = UINT32_MAX;
    *out = (struct candidate){
        .failures = failures >= SCHED_MAX_FAILURES ? failures : 0,
        .of_service = less(specs_count(f->svc, node), leaving),
        .active = less(f->nodes->active[node], leaving),
        .load = nodes_load_permille(f->nodes, node),
        .node = node,
        .pack = policy_packs(f->svc),
    };
    return true;
}

/* Counts the service's tasks that will stay on @node. Those on a node that is down, drained or about to
 * reboot are being moved. */
static uint32_t staying(const struct filter_run *f, uint32_t node)
{
    const Swarm__V1__Node *n = f->nodes->rare[node].msg;

    if (node_is_down(n) || node_reboot_is_planned(n) || node_is_drained(n))
        return 0;
    return less(specs_count(f->svc, node), filter_leaving(f, node));
}

/* ---- the tree -------------------------------------------------------------------------------- */

static struct branch *kid_of(struct branch *b, const char *value)
{
    struct branch *kid = sw_strmap_get(&b->by_value, value);

    if (kid != NULL)
        return kid;
    kid = sw_calloc(1, sizeof(*kid));
    kid->parent = b;
    kid->heap.position = b->heap.position;
    kid->value = sw_strdup(value);
    pb_add(&b->n_kids, &b->kids, kid);
    sw_strmap_set(&b->by_value, kid->value, kid);
    return kid;
}

static void branch_fini(struct branch *b)
{
    for (size_t i = 0; i < b->n_kids; i++) {
        branch_fini(b->kids[i]);
        sw_free(b->kids[i]);
    }
    sw_free(b->kids);
    sw_free(b->value);
    sw_map_fini(&b->by_value);
    candidates_fini(&b->heap);
}

static struct branch *leaf_of(struct ranking *r, const struct filter_run *f, uint32_t node)
{
    const Swarm__V1__Placement *pl = f->spec->task->placement;
    struct branch *b = &r->root;
    size_t depth = 0;

    for (size_t i = 0; pl != NULL && i < pl->n_spread; i++) {
        const char *value = preference_value(pl->spread[i], f->nodes->rare[node].msg);

        if (value != NULL && depth++ < PLACE_PREFERENCES_MAX)
            b = kid_of(b, value);
    }
    return b;
}

static void count(struct branch *b, int64_t tasks, int64_t candidates)
{
    for (; b != NULL; b = b->parent) {
        b->tasks += tasks;
        b->n_candidates += candidates;
    }
}

static void update_node(struct ranking *r, const struct ranking_input *in, uint32_t node)
{
    struct member *m = &r->members[node];
    struct member was = *m;
    uint32_t at = r->position[node];
    struct candidate c;
    bool fits = ranking_evaluate(in, node, &c);

    *m = (struct member){ 0 };
    if (in->f->nodes->rare[node].msg != NULL) {
        m->leaf = leaf_of(r, in->f, node);
        m->tasks = m->leaf != &r->root ? staying(in->f, node) : 0;
    }
    count(was.leaf, -(int64_t)was.tasks, at != CANDIDATE_ABSENT ? -1 : 0);
    count(m->leaf, m->tasks, fits);
    if (at != CANDIDATE_ABSENT && fits && m->leaf == was.leaf) {
        candidates_replace(&m->leaf->heap, at, c);
        return;
    }
    if (at != CANDIDATE_ABSENT)
        candidates_remove(&was.leaf->heap, at);
    if (fits)
        candidates_push(&m->leaf->heap, c);
}

/* ---- the whole ------------------------------------------------------------------------------- */

static void clear(struct ranking *r)
{
    branch_fini(&r->root);
    sw_free(r->members);
    sw_free(r->position);
    sw_free(r->special);
    *r = (struct ranking){ 0 };
}

struct ranking *ranking_new(void)
{
    return sw_calloc(1, sizeof(struct ranking));
}

void ranking_free(struct ranking *r)
{
    if (r == NULL)
        return;
    clear(r);
    sw_free(r);
}

static void rebuild(struct ranking *r, const struct ranking_input *in)
{
    const struct nodes *t = in->f->nodes;

    clear(r);
    r->cap = t->cap;
    r->members = sw_calloc(r->cap, sizeof(*r->members));
    r->position = sw_malloc(r->cap * sizeof(*r->position));
    for (size_t i = 0; i < r->cap; i++)
        r->position[i] = CANDIDATE_ABSENT;
    r->root.heap.position = r->position;
    for (uint32_t node = 0; node < t->n; node++)
        update_node(r, in, node);
}

static void catch_up(struct ranking *r, const struct ranking_input *in)
{
    const struct nodes *t = in->f->nodes;

    for (uint64_t i = r->seen; i < t->n_changes; i++)
        update_node(r, in, nodes_changed(t, i));
    for (size_t i = 0; i < r->n_special; i++)
        update_node(r, in, r->special[i]);
    for (size_t i = 0; i < in->n_special; i++)
        update_node(r, in, in->special[i]);
}

static bool can_catch_up(const struct ranking *r, const struct nodes *t)
{
    return r->cap == t->cap && nodes_can_catch_up(t, r->seen);
}

size_t ranking_update_cost(const struct ranking *r, const struct nodes *t)
{
    return can_catch_up(r, t) ? (size_t)(t->n_changes - r->seen) : t->n;
}

void ranking_update(struct ranking *r, const struct ranking_input *in)
{
    const struct nodes *t = in->f->nodes;

    if (can_catch_up(r, t))
        catch_up(r, in);
    else
        rebuild(r, in);
    r->seen = t->n_changes;
    sw_free(r->special);
    r->special = sw_memdup(in->special, in->n_special * sizeof(*in->special));
    r->n_special = in->n_special;
}

const struct candidate *ranking_best(const struct ranking *r)
{
    const struct branch *b = &r->root;

    while (b != NULL && b->n_kids > 0) {
        const struct branch *best = NULL;

        for (size_t i = 0; i < b->n_kids; i++) {
            if (b->kids[i]->n_candidates > 0 && (best == NULL || b->kids[i]->tasks < best->tasks))
                best = b->kids[i];
        }
        b = best;
    }
    return b != NULL && b->heap.n > 0 ? &b->heap.v[0] : NULL;
}

void ranking_charged(struct ranking *r, const struct ranking_input *in, uint32_t node)
{
    r->seen = in->f->nodes->n_changes;
    update_node(r, in, node);
}
