/* SPDX-License-Identifier: Apache-2.0
 * check.c - a breadth-first search of all states of state.h, so a counterexample is a shortest one. Random
 * walks reach more faults than that search can.
 *
 * Visited states are kept as 64-bit hashes. With 10^8 states, the chance that one is skipped is below
 * 1 in 3000. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "tests/sim/replication/state.h"

#define RECOVERY_EVENTS_MAX 400
#define WALK_EVENTS         400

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
    struct hashes recovering; /* states from which the volume becomes healthy or rightly waits */
    struct origin *origins;   /* of each visited state, in the order of discovery */
    struct level next;
    size_t walked; /* events of all random walks */
};

static uint64_t mix(uint64_t h, uint64_t word)
{
    h = (h ^ word) * 0x9e3779b97f4a7c15;
    h = (h ^ h >> 32) * 0xbf58476d1ce4e5b9;
    return (h ^ h >> 29) + 1;
}

/* The processor computes the four lanes in parallel. */
static uint64_t hash_of(const struct state *s)
{
    uint64_t words[(sizeof(*s) + 31) / 32 * 4] = { 0 };
    uint64_t a = 1, b = 2, c = 3, d = 4;

    memcpy(words, s, sizeof(*s));
    for (size_t i = 0; i < SW_ARRAY_LEN(words); i += 4) {
        a = mix(a, words[i]);
        b = mix(b, words[i + 1]);
        c = mix(c, words[i + 2]);
        d = mix(d, words[i + 3]);
    }
    return SW_MAX(mix(mix(mix(mix(0, a), b), c), d), (uint64_t)1);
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
    const char *violation = NULL;
    size_t n = 0;

    state_end_faults(&s);
    while (!state_is_healthy(&s)) {
        path[n] = hash_of(&s);
        if (search->recovering.n > 0 && *slot_of(&search->recovering, path[n]) != 0)
            break;
        if (++n == RECOVERY_EVENTS_MAX)
            return false;
        if (state_recover(&s, &violation) && violation == NULL)
            continue;
        if (violation != NULL || !state_needs_promotion(&s))
            return false;
        break;
    }
    while (n > 0)
        (void)insert(&search->recovering, path[--n]);
    return true;
}

static struct state print_event(struct state s, unsigned event)
{
    const char *violation;
    struct state next;

    (void)state_apply(&next, &s, event, &violation);
    state_print(&next, event);
    return next;
}

static struct state print_path(const struct search *search, struct origin last)
{
    return print_event(last.parent != 0 ? print_path(search, search->origins[last.parent])
                                        : search->initial,
                       last.event);
}

/* @violation: NULL if the volume does not recover from @s. */
static void print_violation(struct state s, const char *violation)
{
    state_end_faults(&s);
    for (int i = 0;
         violation == NULL && i < RECOVERY_EVENTS_MAX / 4 && state_recover(&s, &violation); i++)
        state_print(&s, state_events());
    printf("violation: %s\n", violation != NULL ? violation : "the volume does not recover");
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
        struct state s;

        if (!state_allows(from, event) || !state_apply(&s, from, event, &violation))
            continue;
        if (violation == NULL && (!visit(search, &s, origin) || !liveness || recovers(search, s)))
            continue;
        (void)print_path(search, origin);
        print_violation(s, violation);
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

/* ---- random walks ---------------------------------------------------------------------------- */

/* A linear congruential generator, so that a seed means the same with every C library. */
static unsigned random_below(uint64_t *seed, unsigned limit)
{
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    return (unsigned)(*seed >> 33) % limit;
}

/* Return: one of the events in the set @events, after it has happened; state_events() if none can. */
static unsigned apply_any(struct state *s, uint64_t events, uint64_t *seed, const char **violation)
{
    unsigned candidates[64], n = 0;
    struct state next;

    for (unsigned event = 0; event < state_events(); event++) {
        if (events >> event & 1)
            candidates[n++] = event;
    }
    while (n > 0) {
        const unsigned i = random_below(seed, n), event = candidates[i];

        if (state_allows(s, event) && state_apply(&next, s, event, violation)) {
            *s = next;
            return event;
        }
        candidates[i] = candidates[--n];
    }
    return state_events();
}

/* Each walk has its own rate of faults. Some routine events are slow for a while, which delays a node or
 * its messages. Return: false after printing a counterexample. */
static bool walk(struct search *search, uint64_t seed, bool liveness)
{
    const unsigned rarity = 4u << random_below(&seed, 4);
    const uint64_t routine = ((uint64_t)1 << STATE_ROUTINE_EVENTS) - 1;
    const char *violation = NULL;
    struct state s = search->initial;
    unsigned path[WALK_EVENTS];
    uint64_t slow = 0;
    size_t n = 0;

    while (n < WALK_EVENTS && violation == NULL) {
        unsigned event = state_events();

        if (n % 16 == 0) { /* each bit with a chance of 1 in 4 */
            slow = random_below(&seed, 1u << 30);
            slow &= random_below(&seed, 1u << 30);
        }
        if (random_below(&seed, s.drbd.has_data ? rarity : 64) == 0)
            event = apply_any(&s, ~routine, &seed, &violation);
        if (event == state_events())
            event = apply_any(&s, routine & ~slow, &seed, &violation);
        if (event == state_events() && random_below(&seed, 8) != 0)
            event = apply_any(&s, routine & slow, &seed, &violation);
        if (event == state_events())
            event = apply_any(&s, UINT64_MAX, &seed, &violation);
        if (event == state_events())
            break;
        path[n++] = event;
    }
    search->walked += n;
    if (violation == NULL && (!liveness || recovers(search, s)))
        return true;
    s = search->initial;
    for (size_t i = 0; i < n; i++)
        s = print_event(s, path[i]);
    print_violation(s, violation);
    return false;
}

/* ---- a given history ------------------------------------------------------------------------- */

/* Lets the events in the file @path happen to @s. Each line is an event, a comment or empty.
 * Return: false after printing why that has failed. */
static bool replay(struct state *s, const char *path)
{
    FILE *file = fopen(path, "r");
    const char *violation = nullptr;
    bool is_possible = true;
    char line[256];

    if (file == nullptr) {
        perror(path);
        return false;
    }
    while (is_possible && violation == nullptr && fgets(line, sizeof(line), file) != nullptr) {
        struct state next;
        unsigned event;

        line[strcspn(line, "\n")] = '\0';
        if (line[0] == '\0' || line[0] == '#')
            continue;
        event = state_find_event(line);
        is_possible = event < state_events() && state_allows(s, event) &&
                      state_apply(&next, s, event, &violation);
        if (is_possible)
            *s = print_event(*s, event);
    }
    (void)fclose(file);
    if (!is_possible)
        printf("%s: the next event, \"%s\", is not possible\n", path, line);
    else if (violation != nullptr)
        print_violation(*s, violation);
    return is_possible && violation == nullptr;
}

/* ---- options --------------------------------------------------------------------------------- */

struct options {
    uint64_t limits[EVENT_KINDS];
    uint64_t walks, seed;
    const char *history;
    bool paired, safety, memory, new_leader, old_data;
};

static bool parse_options(char **argv, struct options *o)
{
    const struct {
        const char *name;
        uint64_t *value, max;
    } numbers[] = {
        { "--faults", &o->limits[EVENT_FAULT], 99 },
        { "--replacements", &o->limits[EVENT_REPLACEMENT], 99 },
        { "--set-backs", &o->limits[EVENT_SET_BACK], 99 },
        { "--corruptions", &o->limits[EVENT_CORRUPTION], 99 },
        { "--comparisons", &o->limits[EVENT_COMPARISON], 99 },
        { "--walks", &o->walks, UINT32_MAX },
        { "--seed", &o->seed, UINT32_MAX },
    };

    for (; *argv != NULL; argv++) {
        size_t i = 0;

        while (i < SW_ARRAY_LEN(numbers) && strcmp(*argv, numbers[i].name) != 0)
            i++;
        if (strcmp(*argv, "--restore") == 0)
            o->limits[EVENT_RESTORE] = 1;
        else if (strcmp(*argv, "--paired") == 0)
            o->paired = true;
        else if (strcmp(*argv, "--memory") == 0)
            o->memory = true;
        else if (strcmp(*argv, "--new-leader") == 0)
            o->new_leader = true;
        else if (strcmp(*argv, "--old-data") == 0)
            o->old_data = true;
        else if (strcmp(*argv, "--safety") == 0)
            o->safety = true;
        else if (strcmp(*argv, "--history") == 0 && argv[1] != nullptr)
            o->history = *++argv;
        else if (i == SW_ARRAY_LEN(numbers) || *++argv == NULL ||
                 sw_uint_parse(*argv, numbers[i].max, numbers[i].value) < 0)
            return false;
    }
    return true;
}

int main(int argc, char **argv)
{
    struct options o = { .limits[EVENT_FAULT] = 2 };
    struct search search = { 0 };
    bool ok = true;

    if (argc < 1 || !parse_options(argv + 1, &o)) {
        fprintf(stderr, "usage: check_replication [--faults N] [--restore] [--replacements N] "
                        "[--set-backs N [--memory [--new-leader]]]\n    [--corruptions N] "
                        "[--comparisons N] [--old-data] "
                        "[--walks N [--seed N]] [--paired] [--safety]\n    [--history FILE]\n");
        return 2;
    }
    for (int kind = 0; kind < EVENT_KINDS; kind++)
        search.initial.left[kind] = (uint8_t)o.limits[kind];
    search.initial.starts_paired = o.paired || o.limits[EVENT_RESTORE] > 0;
    search.initial.drbd.with_memory = o.memory;
    search.initial.loses_reports = o.new_leader;
    search.initial.stores_old_data = o.old_data;
    if (o.history != nullptr && !replay(&search.initial, o.history))
        return 1;
    if (o.walks == 0) {
        ok = explore(&search, !o.safety);
        printf("%zu states\n", search.visited.n);
    } else {
        const uint64_t end = o.seed + o.walks;

        while (ok && o.seed < end)
            ok = walk(&search, o.seed++ * 0x9e3779b97f4a7c15, !o.safety);
        printf("%zu events, last seed %" PRIu64 "\n", search.walked, o.seed - 1);
    }
    sw_free(search.visited.slots);
    sw_free(search.recovering.slots);
    sw_free(search.origins);
    sw_free(search.next.states);
    return ok ? 0 : 1;
}
