/* SPDX-License-Identifier: Apache-2.0
 *
 * How the search works: an entry of place_cache.ready is a lower bound for its node and for all nodes
 * below it in that heap. The search's own heap starts with the root, marked as unchecked. While an
 * unchecked entry is the best, it is replaced by its node's real rank and its two children. */
#include "manager/service/scheduler/place.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/service/scheduler/policy/policy.h"
#include "manager/service/scheduler/scheduler.h"

/* The search gives way to a ranking when it has wasted this fraction of what that would cost. */
#define SEARCH_DIVISOR 16

struct place {
    struct place_cache *cache;
    struct ranking_input in;
    struct ranking *ranking; /* borrowed from the cache; NULL during the search */
    struct candidates search;
    size_t checks_left;
};

/* ---- the cache ------------------------------------------------------------------------------- */

static void clear_ready(struct place_cache *c)
{
    candidates_fini(&c->ready);
    sw_free(sw_steal(c->ready.position));
    c->cap = 0;
}

void place_cache_clear(struct place_cache *c)
{
    clear_ready(c);
    for (size_t i = 0; i < PLACE_RANKINGS; i++)
        ranking_free(c->kept[i].ranking);
    memset(c->kept, 0, sizeof(c->kept));
}

static void sort_node(struct place_cache *c, const struct nodes *t, uint32_t node)
{
    const struct candidate bound = { .active = t->active[node],
                                     .load = nodes_load_permille(t, node),
                                     .node = node,
                                     .unchecked = true };
    uint32_t at = c->ready.position[node];

    c->evaluated++;
    if (at == CANDIDATE_ABSENT && t->ready[node])
        candidates_push(&c->ready, bound);
    else if (t->ready[node])
        candidates_replace(&c->ready, at, bound);
    else if (at != CANDIDATE_ABSENT)
        candidates_remove(&c->ready, at);
}

static void update_ready(struct place_cache *c, const struct nodes *t)
{
    uint64_t seen = c->seen;

    c->seen = t->n_changes;
    if (c->cap == t->cap && nodes_can_catch_up(t, seen)) {
        for (; seen < t->n_changes; seen++)
            sort_node(c, t, nodes_changed(t, seen));
        return;
    }
    clear_ready(c);
    c->ready.position = sw_malloc(t->cap * sizeof(*c->ready.position));
    for (; c->cap < t->cap; c->cap++)
        c->ready.position[c->cap] = CANDIDATE_ABSENT;
    for (uint32_t node = 0; node < t->n; node++)
        sort_node(c, t, node);
}

/* Return: PLACE_RANKINGS if none is kept for the specification. */
static size_t find_ranking(const struct place *p)
{
    const struct kept_ranking *kept = p->cache->kept;
    size_t i = 0;

    while (i < PLACE_RANKINGS &&
           (kept[i].service != p->in.f->svc->key || kept[i].version != p->in.f->spec->version))
        i++;
    return i;
}

static void use_ranking(struct place *p)
{
    struct kept_ranking *kept = p->cache->kept;
    struct kept_ranking k = { p->in.f->svc->key, p->in.f->spec->version, NULL };
    size_t i = find_ranking(p);

    k.ranking = i < PLACE_RANKINGS ? kept[i].ranking : ranking_new();
    if (i == PLACE_RANKINGS) {
        ranking_free(kept[--i].ranking);
    } else if (p->in.f->svc->policy != NULL && p->in.f->svc->policy->next_member != NULL) {
        ranking_free(k.ranking); /* a node group depends on more than the nodes that have changed */
        k.ranking = ranking_new();
    }
    memmove(kept + 1, kept, i * sizeof(*kept));
    kept[0] = k;
    p->ranking = k.ranking;
    ranking_update(p->ranking, &p->in);
}

/* ---- the search ------------------------------------------------------------------------------ */

static bool is_failing(const struct place *p, uint32_t node)
{
    return (uintptr_t)sw_map_get(&p->in.failures, node) >= SCHED_MAX_FAILURES;
}

static void check_node(struct place *p, uint32_t node)
{
    struct candidate c;

    if (ranking_evaluate(&p->in, node, &c))
        candidates_push(&p->search, c);
}

/* Special nodes are checked first, because one with leaving tasks is better than its bound. */
static void start_search(struct place *p)
{
    const struct candidates *ready = &p->cache->ready;
    const struct nodes *t = p->in.f->nodes;
    size_t kept = find_ranking(p);
    size_t cost =
        kept < PLACE_RANKINGS ? ranking_update_cost(p->cache->kept[kept].ranking, t) : t->n;

    update_ready(p->cache, t);
    p->checks_left = 1 + cost / SEARCH_DIVISOR;
    for (size_t i = 0; i < p->in.n_special; i++)
        check_node(p, p->in.special[i]);
    if (ready->n > 0)
        candidates_push(&p->search, ready->v[0]);
}

static void check_best(struct place *p)
{
    const struct candidates *ready = &p->cache->ready;
    uint32_t node = p->search.v[0].node;
    size_t child = 2 * (size_t)ready->position[node] + 1;

    candidates_remove(&p->search, 0);
    for (size_t i = child; i < child + 2 && i < ready->n; i++)
        candidates_push(&p->search, ready->v[i]);
    if (!is_failing(p, node) && filter_leaving(p->in.f, node) == 0)
        check_node(p, node);
}

/* ---- one group ------------------------------------------------------------------------------- */

static void find_special(struct place *p, int64_t since_ns)
{
    const struct filter_run *f = p->in.f;
    struct ranking_input *in = &p->in;

    in->special = sw_calloc(f->svc->n_failures / SCHED_MAX_FAILURES + f->leaving.len + f->n_avoided,
                            sizeof(*in->special));
    for (size_t i = 0; i < f->n_avoided; i++) {
        if (sw_map_get(&in->avoided, f->avoided[i]) == NULL)
            in->special[in->n_special++] = f->avoided[i];
        sw_map_set(&in->avoided, f->avoided[i], in);
    }
    for (size_t i = 0; i < f->svc->n_failures; i++) {
        const struct spec_failure *failure = &f->svc->failures[i];
        uintptr_t n = (uintptr_t)sw_map_get(&in->failures, failure->node) + 1;

        if (failure->version != f->spec->version || failure->at_ns <= since_ns)
            continue;
        sw_map_set(&in->failures, failure->node, (void *)n);
        if (n == SCHED_MAX_FAILURES)
            in->special[in->n_special++] = failure->node;
    }
    for (size_t i = 0; i < f->leaving.len; i++) {
        if (!is_failing(p, f->leaving_nodes[i]))
            in->special[in->n_special++] = f->leaving_nodes[i];
    }
}

struct place *place_new(struct place_cache *c, const struct filter_run *f, int64_t now_ns)
{
    const Swarm__V1__Placement *placement = f->spec->task->placement;
    struct place *p = sw_calloc(1, sizeof(*p));
    bool ranked = (placement != NULL && placement->n_spread > 0) || policy_packs(f->svc);

    p->cache = c;
    p->in = (struct ranking_input){ .f = f, .evaluated = &c->evaluated };
    find_special(p, now_ns - SCHED_FAILURE_WINDOW_NS);
    if (ranked)
        use_ranking(p);
    else
        start_search(p);
    return p;
}

void place_free(struct place *p)
{
    if (p == NULL)
        return;
    candidates_fini(&p->search);
    sw_map_fini(&p->in.failures);
    sw_map_fini(&p->in.avoided);
    sw_free(p->in.special);
    sw_free(p);
}

int place_choose(struct place *p, struct candidate *out)
{
    const struct candidate *best;

    while (p->ranking == NULL && p->search.n > 0 && p->search.v[0].unchecked) {
        if (p->checks_left-- > 0)
            check_best(p);
        else
            use_ranking(p);
    }
    if (p->ranking != NULL)
        best = ranking_best(p->ranking);
    else
        best = p->search.n > 0 ? &p->search.v[0] : NULL;
    if (best == NULL)
        return PLACE_NONE;
    *out = *best;
    return 0;
}

void place_charged(struct place *p, uint32_t node)
{
    if (p->ranking != NULL) {
        ranking_charged(p->ranking, &p->in, node);
        return;
    }
    p->checks_left++; /* this one was not in vain */
    candidates_remove(&p->search, 0);
    check_node(p, node);
}

uint32_t place_best(struct place_cache *c, const struct filter_run *f, int64_t now_ns)
{
    struct place *p = place_new(c, f, now_ns);
    struct candidate best;
    int r = place_choose(p, &best);

    place_free(p);
    return r == 0 ? best.node : NODES_NONE;
}
