/* SPDX-License-Identifier: Apache-2.0
 * history.c - the depth-first search of Wing and Gong, with Lowe's cache of visited states. */
#include "tests/sim/history/history.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/map.h"

#define CONTEXT_OPS 12 /* printed on each side of the operation that cannot be ordered */

static const char *const kind_names[] = { "read", "write", "cas", "mismatch" };

/* One level of the search. */
struct level {
    size_t op;        /* the operation that was last tried here */
    int64_t deadline; /* the earliest return among those tried; no later call can come first */
    uint64_t value;   /* of the register before the operation */
};

struct search {
    const struct history_op *ops; /* of one register, sorted by call time */
    size_t n;
    size_t *next, *prev; /* circular list of the operations not yet ordered; its head is n */
    struct level *levels;
    size_t depth;
    size_t left;   /* operations with a definite result that are not yet ordered */
    uint64_t hash; /* of the set of ordered operations */
    struct sw_map visited;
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

static uint64_t value_after(const struct history_op *op, uint64_t value)
{
    return op->kind == HISTORY_WRITE || op->kind == HISTORY_CAS ? op->value : value;
}

/* An operation with an unknown result can always be postponed or left out, unless the next one
 * depends on it. Trying it only in that case avoids a search over all subsets of them. */
static bool may_follow(const struct search *s, const struct history_op *op)
{
    const struct level *before = s->depth > 0 ? &s->levels[s->depth - 1] : NULL;

    if (!is_legal(op, s->levels[s->depth].value))
        return false;
    return before == NULL || s->ops[before->op].ret != HISTORY_UNKNOWN ||
           !is_legal(op, before->value);
}

static bool push(struct search *s, size_t i)
{
    const struct history_op *op = &s->ops[i];
    uint64_t value = value_after(op, s->levels[s->depth].value);
    uint64_t hash = s->hash ^ sw_hash_u64(i + 1);

    if (op->ret != HISTORY_UNKNOWN) {
        uint64_t state = sw_hash_u64(hash) + value;

        if (sw_map_get(&s->visited, state) != NULL)
            return false;
        if (sw_map_put(&s->visited, state, s) < 0)
            abort();
        s->left--;
    }
    s->hash = hash;
    s->next[s->prev[i]] = s->next[i];
    s->prev[s->next[i]] = s->prev[i];
    s->levels[++s->depth] = (struct level){ s->n, HISTORY_UNKNOWN, value };
    return true;
}

static void pop(struct search *s)
{
    size_t i = s->levels[--s->depth].op;

    s->left += s->ops[i].ret != HISTORY_UNKNOWN;
    s->hash ^= sw_hash_u64(i + 1);
    s->next[s->prev[i]] = i;
    s->prev[s->next[i]] = i;
}

static bool search_run(struct search *s, struct history_op *stuck)
{
    size_t fewest = SIZE_MAX;

    while (s->left > 0) {
        struct level *l = &s->levels[s->depth];
        size_t i = s->next[l->op];

        if (i != s->n && s->ops[i].call <= l->deadline) {
            l->op = i;
            if (s->ops[i].ret < l->deadline && s->left <= fewest) {
                fewest = s->left;
                *stuck = s->ops[i];
            }
            l->deadline = SW_MIN(l->deadline, s->ops[i].ret);
            if (may_follow(s, &s->ops[i]))
                (void)push(s, i);
        } else if (s->depth > 0) {
            pop(s);
        } else {
            return false;
        }
    }
    return true;
}

static bool check_register(const struct history_op *ops, size_t n, struct history_op *stuck)
{
    struct search s = { .ops = ops, .n = n };
    bool ok;

    s.next = checked(calloc(n + 1, sizeof(*s.next)));
    s.prev = checked(calloc(n + 1, sizeof(*s.prev)));
    s.levels = checked(calloc(n + 1, sizeof(*s.levels)));
    sw_map_init(&s.visited);
    for (size_t i = 0; i <= n; i++) {
        s.next[i] = i < n ? i + 1 : 0;
        s.prev[i] = i > 0 ? i - 1 : n;
        s.left += i < n && ops[i].ret != HISTORY_UNKNOWN;
    }
    s.levels[0] = (struct level){ n, HISTORY_UNKNOWN, 0 };
    ok = search_run(&s, stuck);
    sw_map_fini(&s.visited);
    free(s.next);
    free(s.prev);
    free(s.levels);
    return ok;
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
    char *end;

    errno = 0;
    *out = strtoull(word, &end, 10);
    return isdigit((unsigned char)word[0]) && *end == '\0' && errno == 0;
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
