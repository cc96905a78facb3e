/* SPDX-License-Identifier: Apache-2.0
 * check.c - a breadth-first search of all states of state.h, so a counterexample is a shortest one.
 *
 * Visited states are kept as 64-bit hashes. With 10^8 states, the chance that one is skipped is below
 * 1 in 3000. */
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "tests/sim/replication/state.h"

#define RECOVERY_EVENTS_MAX 400

struct hashes { /* open addressing; 0 is a free slot */
    uint64_t *slots;
    size_t n, cap;
};

struct origin {
    uint32_t parent;
    uint32_t event;
};

struct level {
    struct state *states;
    size_t n;
};

struct search {
    struct state initial;
    struct hashes visited;
    struct hashes recovering; /* states from which the volume becomes healthy */
    struct origin *origins;   /* of each visited state, in the order of discovery */
    struct level next;
};

static uint64_t hash_of(const struct state *s)
{
    uint64_t words[(sizeof(*s) + 7) / 8] = { 0 };
    uint64_t h = 0;

    memcpy(words, s, sizeof(*s));
    for (size_t i = 0; i < sizeof(words) / 8; i++) {
        h = (h ^ words[i]) * 0x9e3779b97f4a7c15;
        h = (h ^ h >> 32) * 0xbf58476d1ce4e5b9;
        h = (h ^ h >> 29) + 1;
    }
    return h != 0 ? h : 1;
}

static uint64_t *slot_of(const struct hashes *set, uint64_t h)
{
    size_t i = h & (set->cap - 1);

    while (set->slots[i] != 0 && set->slots[i] != h)
        i = (i + 1) & (set->cap - 1);
    return &set->slots[i];
}

/* Return: false if it was there already. */
static bool insert(struct hashes *set, uint64_t h)
{
    if (4 * set->n >= 3 * set->cap) {
        struct hashes old = *set;

        set->cap = old.cap > 0 ? 2 * old.cap : 1024;
        set->slots = sw_calloc(set->cap, sizeof(h));
        for (size_t i = 0; i < old.cap; i++) {
            if (old.slots[i] != 0)
                *slot_of(set, old.slots[i]) = old.slots[i];
        }
        sw_free(old.slots);
    }
    if (*slot_of(set, h) == h)
        return false;
    *slot_of(set, h) = h;
    set->n++;
    return true;
}

/* Makes room for one more element. The capacity is the next power of two. */
static void *grow(void *array, size_t n, size_t size)
{
    return (n & (n - 1)) == 0 ? sw_realloc(array, (n > 0 ? 2 * n : 1) * size) : array;
}

static bool recovers(struct search *search, struct state s)
{
    uint64_t path[RECOVERY_EVENTS_MAX];
    size_t n = 0;

    s.faults_left = 0;
    while (!state_is_healthy(&s)) {
        path[n] = hash_of(&s);
        if (search->recovering.n > 0 && *slot_of(&search->recovering, path[n]) != 0)
            break;
        if (++n == RECOVERY_EVENTS_MAX || !state_recover(&s))
            return false;
    }
    while (n > 0)
        (void)insert(&search->recovering, path[--n]);
    return true;
}

static struct state print_path(const struct search *search, struct origin last)
{
    struct state s =
        last.parent != 0 ? print_path(search, search->origins[last.parent]) : search->initial;
    const char *violation;

    (void)state_apply(&s, last.event, &violation);
    state_print(&s, last.event);
    return s;
}

static bool visit(struct search *search, const struct state *s, struct origin origin)
{
    size_t number = search->visited.n;

    if (!insert(&search->visited, hash_of(s)))
        return false;
    search->origins = grow(search->origins, number, sizeof(origin));
    search->origins[number] = origin;
    search->next.states = grow(search->next.states, search->next.n, sizeof(*s));
    search->next.states[search->next.n++] = *s;
    return true;
}

/* Return: false after printing a counterexample. */
static bool expand(struct search *search, const struct state *from, uint32_t number, bool liveness)
{
    for (unsigned event = 0; event < state_events(); event++) {
        const struct origin origin = { number, event };
        const char *violation = NULL;
        struct state s = *from;

        if (!state_apply(&s, event, &violation))
            continue;
        if (violation == NULL && (!visit(search, &s, origin) || !liveness || recovers(search, s)))
            continue;
        (void)print_path(search, origin);
        for (int i = 0; violation == NULL && i < RECOVERY_EVENTS_MAX / 8 && state_recover(&s); i++)
            state_print(&s, state_events());
        printf("violation: %s\n", violation != NULL ? violation : "the volume does not recover");
        return false;
    }
    return true;
}

static bool explore(struct search *search, bool liveness)
{
    uint32_t number = 0;
    bool ok = visit(search, &search->initial, (struct origin){ 0 });

    while (ok && search->next.n > 0) {
        struct level level = search->next;

        search->next = (struct level){ 0 };
        for (size_t i = 0; ok && i < level.n; i++)
            ok = expand(search, &level.states[i], number++, liveness);
        sw_free(level.states);
    }
    return ok;
}

int main(int argc, char **argv)
{
    struct search search = { 0 };
    bool restores = false;
    bool liveness = true;
    uint64_t faults = 2;
    bool ok;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--restore") == 0) {
            restores = true;
        } else if (strcmp(argv[i], "--safety") == 0) {
            liveness = false;
        } else if (strcmp(argv[i], "--faults") != 0 || sw_uint_parse(argv[++i], 99, &faults) < 0) {
            fprintf(stderr, "usage: check_replication [--faults N] [--restore] [--safety]\n");
            return 2;
        }
    }
    search.initial = state_initial((unsigned)faults, restores);
    ok = explore(&search, liveness);
    printf("%zu states\n", search.visited.n);
    sw_free(search.visited.slots);
    sw_free(search.recovering.slots);
    sw_free(search.origins);
    sw_free(search.next.states);
    return ok ? 0 : 1;
}
