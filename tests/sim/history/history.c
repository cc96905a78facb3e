/* SPDX-License-Identifier: Apache-2.0
 * history.c - the depth-first search of Wing and Gong, with Lowe's cache of visited states. */
#include "tests/sim/history/history.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/parse.h"

#define CONTEXT_OPS 12 /* printed on each side of the operation that cannot be ordered */

static const char *const kind_names[] = { "read", "write", "cas", "mismatch" };

/* One level of the search. It tries the operations with a definite result first, then the others. */
struct level {
    size_t op; /* the operation that was last tried here */
    enum { TRY_DEFINITE, TRY_UNKNOWN, EXHAUSTED } pass;
    int64_t deadline; /* the earliest return among those tried; no later call can come first */
    uint64_t value;   /* of the register before the operation */
};

/* The unknown operations that had been used when a state was visited. */
struct visit {
    struct visit *next;
    uint64_t used[];
};

struct search {
    const struct history_op *ops; /* of one register, sorted by call time */
    size_t n;
    size_t *next, *prev; /* circular list of the operations not yet ordered; its head is n */
    size_t *bit;         /* for an unknown operation: its number in @used */
    size_t *twin;        /* for an unknown operation: an earlier one with the same effect, or n */
    uint64_t *used;      /* the unknown operations that are ordered */
    size_t words;        /* of @used */
    struct level *levels;
    size_t depth;
    size_t left;           /* definite operations that are not yet ordered */
    uint64_t hash;         /* of the set of definite operations that are ordered */
    struct sw_map visited; /* struct visit, by that hash and the value */
};

static void *checked(void *p)
{
    if (p == NULL)
        abort();
    return p;
}

void history_add(struct history *h, const struct history_op *op)
{
    if (h->n == h->cap) {
        h->cap = h->cap != 0 ? 2 * h->cap : 256;
        h->ops = checked(realloc(h->ops, h->cap * sizeof(*h->ops)));
    }
    h->ops[h->n++] = *op;
}

void history_fini(struct history *h)
{
    free(h->ops);
    memset(h, 0, sizeof(*h));
}

static bool is_legal(const struct history_op *op, uint64_t value)
{
    if (op->kind == HISTORY_READ)
        return op->value == value;
    return op->kind == HISTORY_WRITE || (op->expected == value) == (op->kind == HISTORY_CAS);
}

static bool is_unknown(const struct history_op *op)
{
    return op->ret == HISTORY_UNKNOWN;
}

static bool is_write(const struct history_op *op)
{
    return op->kind == HISTORY_WRITE || op->kind == HISTORY_CAS;
}

static bool is_used(const struct search *s, size_t i)
{
    return (s->used[s->bit[i] / 64] >> s->bit[i] % 64 & 1) != 0;
}

/* An unknown operation can always be postponed or left out, unless the next one depends on it, and
 * of several with the same effect the earliest will do. This avoids a search over their subsets. */
static bool may_follow(const struct search *s, size_t i)
{
    const struct level *before = s->depth > 0 ? &s->levels[s->depth - 1] : NULL;
    const struct history_op *op = &s->ops[i];

    if (!is_legal(op, s->levels[s->depth].value) ||
        (is_unknown(op) && s->twin[i] != s->n && !is_used(s, s->twin[i])))
        return false;
    return before == NULL || !is_unknown(&s->ops[before->op]) || !is_legal(op, before->value);
}

/* Return: false if the state has already failed with a subset of the unknown operations used. */
static bool visit(struct search *s, uint64_t state)
{
    struct visit *first = sw_map_get(&s->visited, state);
    struct visit *v;

    for (v = first; v != NULL; v = v->next) {
        size_t w = 0;

        while (w < s->words && (v->used[w] & ~s->used[w]) == 0)
            w++;
        if (w == s->words)
            return false;
    }
    v = checked(malloc(sizeof(*v) + s->words * sizeof(*s->used)));
    v->next = first;
    memcpy(v->used, s->used, s->words * sizeof(*s->used));
    if (sw_map_put(&s->visited, state, v) < 0)
        abort();
    return true;
}

static void toggle(struct search *s, size_t i)
{
    if (is_unknown(&s->ops[i]))
        s->used[s->bit[i] / 64] ^= (uint64_t)1 << s->bit[i] % 64;
    else
        s->hash ^= sw_hash_u64(i + 1);
}

static void push(struct search *s, size_t i)
{
    const struct history_op *op = &s->ops[i];
    uint64_t value = is_write(op) ? op->value : s->levels[s->depth].value;

    if (!is_unknown(op) && !visit(s, sw_hash_u64(s->hash ^ sw_hash_u64(i + 1)) + value))
        return;
    toggle(s, i);
    s->left -= !is_unknown(op);
    s->next[s->prev[i]] = s->next[i];
    s->prev[s->next[i]] = s->prev[i];
    s->levels[++s->depth] = (struct level){ s->n, TRY_DEFINITE, HISTORY_UNKNOWN, value };
}

static void pop(struct search *s)
{
    size_t i = s->levels[--s->depth].op;

    toggle(s, i);
    s->left += !is_unknown(&s->ops[i]);
    s->next[s->prev[i]] = i;
    s->prev[s->next[i]] = i;
}

static void try_operation(struct search *s, size_t i)
{
    struct level *l = &s->levels[s->depth];
    const struct history_op *op = &s->ops[i];

    l->op = i;
    l->deadline = SW_MIN(l->deadline, op->ret);
    if (is_unknown(op) != (l->pass == TRY_UNKNOWN) || !may_follow(s, i))
        return;
    if (!is_write(op) && !is_unknown(op)) /* it changes nothing, so it may as well come first */
        l->pass = EXHAUSTED;
    push(s, i);
}

static bool search_run(struct search *s, struct history_op *stuck)
{
    size_t fewest = SIZE_MAX;

    while (s->left > 0) {
        struct level *l = &s->levels[s->depth];
        size_t i = s->next[l->op];

        if (l->pass != EXHAUSTED && i != s->n && s->ops[i].call <= l->deadline) {
            if (s->ops[i].ret < l->deadline && s->left <= fewest) {
                fewest = s->left;
                *stuck = s->ops[i];
            }
            try_operation(s, i);
        } else if (l->pass == TRY_DEFINITE) {
            l->pass = TRY_UNKNOWN;
            l->op = s->n;
        } else if (s->depth > 0) {
            pop(s);
        } else {
            return false;
        }
    }
    return true;
}

/* Values that no operation reads or expects cannot be told apart. */
static bool has_same_effect(const struct history_op *a, const struct history_op *b,
                            const struct sw_map *observed)
{
    if (a->kind != b->kind || (a->kind != HISTORY_WRITE && a->expected != b->expected))
        return false;
    return a->value == b->value ||
           (sw_map_get(observed, a->value) == NULL && sw_map_get(observed, b->value) == NULL);
}

static void number_unknown(struct search *s)
{
    SW_CLEANUP(sw_map_fini) struct sw_map observed = { 0 };
    size_t *unknown = checked(calloc(s->n, sizeof(*unknown)));
    size_t count = 0;

    for (size_t i = 0; i < s->n; i++) {
        const struct history_op *op = &s->ops[i];

        if (op->kind != HISTORY_WRITE &&
            sw_map_put(&observed, op->kind == HISTORY_READ ? op->value : op->expected, s) < 0)
            abort();
    }
    for (size_t i = 0; i < s->n; i++) {
        if (!is_unknown(&s->ops[i]))
            continue;
        s->twin[i] = s->n;
        for (size_t k = count; k-- > 0 && s->twin[i] == s->n;) {
            if (has_same_effect(&s->ops[i], &s->ops[unknown[k]], &observed))
                s->twin[i] = unknown[k];
        }
        s->bit[i] = count;
        unknown[count++] = i;
    }
    s->left = s->n - count;
    s->words = count / 64 + 1;
    s->used = checked(calloc(s->words, sizeof(*s->used)));
    free(unknown);
}

static void search_fini(struct search *s)
{
    struct visit *v;

    for (size_t it = 0; (v = sw_map_next(&s->visited, &it)) != NULL;) {
        while (v != NULL) {
            struct visit *next = v->next;

            free(v);
            v = next;
        }
    }
    sw_map_fini(&s->visited);
    free(s->next);
    free(s->prev);
    free(s->bit);
    free(s->twin);
    free(s->used);
    free(s->levels);
}

static bool check_register(const struct history_op *ops, size_t n, struct history_op *stuck)
{
    SW_CLEANUP(search_fini) struct search s = { .ops = ops, .n = n };

    s.next = checked(calloc(n + 1, sizeof(*s.next)));
    s.prev = checked(calloc(n + 1, sizeof(*s.prev)));
    s.bit = checked(calloc(n, sizeof(*s.bit)));
    s.twin = checked(calloc(n, sizeof(*s.twin)));
    s.levels = checked(calloc(n + 1, sizeof(*s.levels)));
    for (size_t i = 0; i <= n; i++) {
        s.next[i] = i < n ? i + 1 : 0;
        s.prev[i] = i > 0 ? i - 1 : n;
    }
    number_unknown(&s);
    s.levels[0] = (struct level){ n, TRY_DEFINITE, HISTORY_UNKNOWN, 0 };
    return search_run(&s, stuck);
}

static int by_key_and_call(const void *left, const void *right)
{
    const struct history_op *a = left;
    const struct history_op *b = right;

    if (a->key != b->key)
        return a->key < b->key ? -1 : 1;
    return (a->call > b->call) - (a->call < b->call);
}

bool history_check(struct history *h, struct history_op *stuck)
{
    size_t first = 0;

    if (h->n > 0)
        qsort(h->ops, h->n, sizeof(*h->ops), by_key_and_call);
    for (size_t i = 1; i <= h->n; i++) {
        if (i < h->n && h->ops[i].key == h->ops[first].key)
            continue;
        if (!check_register(h->ops + first, i - first, stuck))
            return false;
        first = i;
    }
    return true;
}

static bool parse_number(const char *word, uint64_t *out)
{
    return isdigit((unsigned char)word[0]) && sw_uint_parse(word, UINT64_MAX, out) == 0;
}

bool history_parse(const char *line, struct history_op *out)
{
    char w[7][32];
    int n = sscanf(line, "%31s %31s %31s %31s %31s %31s %31s", w[0], w[1], w[2], w[3], w[4], w[5],
                   w[6]);
    uint64_t call;
    uint64_t ret = HISTORY_UNKNOWN;
    unsigned kind = 0;

    *out = (struct history_op){ 0 };
    if (n < 5 || !parse_number(w[0], &out->key) || !parse_number(w[1], &call) ||
        (strcmp(w[2], "?") != 0 && !parse_number(w[2], &ret)) || call > ret || ret > INT64_MAX)
        return false;
    while (kind < SW_ARRAY_LEN(kind_names) && strcmp(w[3], kind_names[kind]) != 0)
        kind++;
    if (kind == SW_ARRAY_LEN(kind_names) || n != (kind == HISTORY_CAS ? 6 : 5))
        return false;
    out->call = (int64_t)call;
    out->ret = (int64_t)ret;
    out->kind = (enum history_kind)kind;
    if (kind == HISTORY_CAS)
        return parse_number(w[4], &out->expected) && parse_number(w[5], &out->value);
    return parse_number(w[4], kind == HISTORY_MISMATCH ? &out->expected : &out->value);
}

void history_print(FILE *to, const struct history_op *op)
{
    fprintf(to, "%" PRIu64 " %" PRId64, op->key, op->call);
    if (op->ret == HISTORY_UNKNOWN)
        fprintf(to, " ? %s", kind_names[op->kind]);
    else
        fprintf(to, " %" PRId64 " %s", op->ret, kind_names[op->kind]);
    if (op->kind == HISTORY_CAS || op->kind == HISTORY_MISMATCH)
        fprintf(to, " %" PRIu64, op->expected);
    if (op->kind != HISTORY_MISMATCH)
        fprintf(to, " %" PRIu64, op->value);
    fputc('\n', to);
}

void history_explain(FILE *to, const struct history *h, const struct history_op *stuck)
{
    size_t at = 0;

    while (at < h->n && by_key_and_call(&h->ops[at], stuck) < 0)
        at++;
    fprintf(to, "no legal order includes this operation: ");
    history_print(to, stuck);
    for (size_t i = at > CONTEXT_OPS ? at - CONTEXT_OPS : 0; i < h->n && i <= at + CONTEXT_OPS;
         i++) {
        if (h->ops[i].key == stuck->key)
            history_print(to, &h->ops[i]);
    }
}
