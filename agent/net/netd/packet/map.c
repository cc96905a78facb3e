/* SPDX-License-Identifier: Apache-2.0
 * map.c - each level of the trie consumes four bits of the key's hash. A leaf never changes, and an
 * inner node changes only while it has a single reference. */
#include "agent/net/netd/packet/map.h"

#include <errno.h>
#include <stdbool.h>
#include <string.h>

#include "common/base/alloc.h"

#define BITS      4u
#define FANOUT    (1u << BITS)
#define DEPTH_MAX (64u / BITS)
#define LEAF_MAX  8u /* only a leaf whose entries all have the same key is longer */

struct pair {
    uint64_t key, value;
};

struct vtep_map_node {
    unsigned refs;
    unsigned n; /* the entries of a leaf; 0 in an inner node */
};

struct leaf {
    struct vtep_map_node node;
    struct pair pairs[]; /* the oldest first */
};

struct inner {
    struct vtep_map_node node;
    struct vtep_map_node *children[FANOUT];
};

static struct leaf *as_leaf(struct vtep_map_node *n)
{
    return (struct leaf *)(void *)n;
}

static struct inner *as_inner(struct vtep_map_node *n)
{
    return (struct inner *)(void *)n;
}

/* Multiplying by an odd number is a bijection, so different keys part before DEPTH_MAX. */
static unsigned child_index(uint64_t key, unsigned depth)
{
    return (unsigned)(key * 0x9e3779b97f4a7c15ull >> (64 - BITS * (depth + 1))) % FANOUT;
}

/* The recursion is at most DEPTH_MAX deep. */
static void node_unref(struct vtep_map_node *n) // NOLINT(misc-no-recursion)
{
    if (n == NULL || --n->refs > 0)
        return;
    for (unsigned i = 0; n->n == 0 && i < FANOUT; i++)
        node_unref(as_inner(n)->children[i]);
    sw_free(n);
}

static void replace(struct vtep_map_node **slot, struct vtep_map_node *n)
{
    node_unref(*slot);
    *slot = n;
}

static struct leaf *leaf_new(unsigned n)
{
    struct leaf *l = sw_try_malloc(sizeof(*l) + n * sizeof(l->pairs[0]));

    if (l != NULL)
        l->node = (struct vtep_map_node){ 1, n };
    return l;
}

/* *@slot is a leaf or NULL. */
static bool leaf_append(struct vtep_map_node **slot, struct pair pair)
{
    unsigned n = *slot != NULL ? (*slot)->n : 0;
    struct leaf *l = leaf_new(n + 1);

    if (l == NULL)
        return false;
    if (n > 0)
        memcpy(l->pairs, as_leaf(*slot)->pairs, n * sizeof(pair));
    l->pairs[n] = pair;
    replace(slot, &l->node);
    return true;
}

/* Make *@slot an inner node that may be changed: split a leaf, or copy a shared node. */
static bool make_writable(struct vtep_map_node **slot, unsigned depth)
{
    struct vtep_map_node *old = *slot;
    struct inner *new;

    if (old->n == 0 && old->refs == 1)
        return true;
    new = sw_try_calloc(1, sizeof(*new));
    if (new == NULL)
        return false;
    new->node.refs = 1;
    for (unsigned i = 0; old->n == 0 && i < FANOUT; i++) {
        new->children[i] = as_inner(old)->children[i];
        if (new->children[i] != NULL)
            new->children[i]->refs++;
    }
    for (unsigned i = 0; i < old->n; i++) {
        struct pair pair = as_leaf(old)->pairs[i];

        if (!leaf_append(&new->children[child_index(pair.key, depth)], pair)) {
            node_unref(&new->node);
            return false;
        }
    }
    replace(slot, &new->node);
    return true;
}

static const struct leaf *find_leaf(const struct vtep_map *m, uint64_t key)
{
    struct vtep_map_node *n = m->root;

    for (unsigned depth = 0; n != NULL && n->n == 0; depth++)
        n = as_inner(n)->children[child_index(key, depth)];
    return as_leaf(n);
}

struct vtep_map vtep_map_share(const struct vtep_map *m)
{
    if (m->root != NULL)
        m->root->refs++;
    return *m;
}

void vtep_map_clear(struct vtep_map *m)
{
    replace(&m->root, NULL);
}

int vtep_map_add(struct vtep_map *m, uint64_t key, uint64_t value)
{
    struct vtep_map_node **slot = &m->root;

    for (unsigned depth = 0;
         depth < DEPTH_MAX && *slot != NULL && ((*slot)->n == 0 || (*slot)->n >= LEAF_MAX);
         depth++) {
        if (!make_writable(slot, depth))
            return -ENOMEM;
        slot = &as_inner(*slot)->children[child_index(key, depth)];
    }
    return leaf_append(slot, (struct pair){ key, value }) ? 0 : -ENOMEM;
}

int vtep_map_remove(struct vtep_map *m, uint64_t key, uint64_t value)
{
    const struct leaf *old = find_leaf(m, key);
    struct vtep_map_node **slot = &m->root;
    unsigned n = old != NULL ? old->node.n : 0;
    struct leaf *new;
    unsigned at = 0;

    while (at < n && (old->pairs[at].key != key || old->pairs[at].value != value))
        at++;
    if (at == n)
        return 0;
    for (unsigned depth = 0; (*slot)->n == 0; depth++) {
        if (!make_writable(slot, depth))
            return -ENOMEM;
        slot = &as_inner(*slot)->children[child_index(key, depth)];
    }
    if (n == 1) {
        replace(slot, NULL);
        return 0;
    }
    new = leaf_new(n - 1);
    if (new == NULL)
        return -ENOMEM;
    memcpy(new->pairs, old->pairs, at * sizeof(struct pair));
    memcpy(new->pairs + at, old->pairs + at + 1, (n - 1 - at) * sizeof(struct pair));
    replace(slot, &new->node);
    return 0;
}

uint64_t vtep_map_next(const struct vtep_map *m, uint64_t key, size_t *it)
{
    const struct leaf *l = find_leaf(m, key);

    while (l != NULL && *it < l->node.n) {
        const struct pair *pair = &l->pairs[l->node.n - ++*it];

        if (pair->key == key)
            return pair->value;
    }
    return 0;
}

// NOLINTNEXTLINE(misc-no-recursion)
static void node_each(struct vtep_map_node *n, void (*visit)(void *arg, uint64_t value), void *arg)
{
    if (n == NULL)
        return;
    for (unsigned i = 0; i < n->n; i++)
        visit(arg, as_leaf(n)->pairs[i].value);
    for (unsigned i = 0; n->n == 0 && i < FANOUT; i++)
        node_each(as_inner(n)->children[i], visit, arg);
}

void vtep_map_each(const struct vtep_map *m, void (*visit)(void *arg, uint64_t value), void *arg)
{
    node_each(m->root, visit, arg);
}
