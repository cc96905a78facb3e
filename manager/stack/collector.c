/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/stack/collector.h"

#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "manager/stack/removed.h"

#define CHUNKS_MS 100 /* until their collection is tried again */

static void note_untidy(struct stack_collector *l, const char *name, size_t n)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strndup(name, n);

    sw_strs_insert(&l->untidy, copy);
}

static void note_all_untidy(struct stack_collector *l, int64_t now_ns)
{
    l->sweep_ns = 0;
    l->has_unused_chunks = l->has_unused_inputs = true;
    resource_each(r, l->view, RESOURCE_STACK) note_untidy(l, r->name, strlen(r->name));
    resource_each(r, l->view, RESOURCE_STACK_ITEM)
    {
        note_untidy(l, r->name, strcspn(r->name, "/"));
        if (now_ns - (int64_t)r->meta->created_ns <= STACK_ABANDONED_NS)
            l->sweep_ns = now_ns + STACK_ABANDONED_NS;
    }
}

static void collect_next(struct stack_collector *l, int64_t now_ns, struct txn *txn)
{
    struct stack_step x = { .view = l->view,
                            .name = l->untidy.v[l->untidy.n - 1],
                            .txn = txn,
                            .now_ns = now_ns,
                            .batch = STACK_BATCH };

    stack_step_begin(&x);
    if ((x.stack == nullptr || x.stack->attempt->phase != STACK_PHASE(APPLYING)) &&
        stack_collect(&x))
        resource_delete(txn, resource_find(l->view, RESOURCE_STACK, x.name));
    stack_step_end(&x);
    if (txn_len(txn) == 0)
        sw_strs_remove(&l->untidy, l->untidy.n - 1);
}

int64_t stack_collector_step(struct stack_collector *l, int64_t now_ns, bool indexes_are_undecided,
                             struct txn *txn)
{
    int64_t delay_ms;

    if (l->sweep_ns != 0 && now_ns >= l->sweep_ns)
        note_all_untidy(l, now_ns);
    if (l->untidy.n > 0)
        collect_next(l, now_ns, txn);
    if (txn_len(txn) == 0 && l->has_unused_chunks && !indexes_are_undecided) {
        stack_collect_chunks(l->view, txn);
        l->has_unused_chunks = txn_len(txn) > 0;
    }
    if (txn_len(txn) == 0 && l->has_unused_inputs) {
        stack_removed_collect(l->view, STACK_BATCH, txn);
        l->has_unused_inputs = txn_len(txn) > 0;
    }
    if (txn_len(txn) > 0)
        return STACK_NEVER; /* a step follows the outcome */
    if (l->untidy.n > 0)
        return 0;
    delay_ms = l->has_unused_chunks ? CHUNKS_MS : STACK_NEVER;
    return l->sweep_ns != 0 ? SW_MIN(delay_ms, (l->sweep_ns - now_ns) / SW_NS_PER_MS + 1)
                            : delay_ms;
}

bool stack_collector_on_change(struct stack_collector *l, const struct view_change *c)
{
    const Swarm__V1__Resource *r = resource_changed(c, RESOURCE_STACK);
    const Swarm__V1__Stack *s =
        r != nullptr && c->after != nullptr ? stack_of(l->view, r) : nullptr;
    const char *stack;

    if (s != nullptr &&
        (s->attempt->phase == STACK_PHASE(DONE) || s->attempt->phase == STACK_PHASE(FAILED))) {
        sw_strs_insert(&l->untidy, r->name);
        return true;
    }
    if (c->after == NULL &&
        (c->kind == VIEW_VOLUME || resource_changed(c, RESOURCE_REPLICATED_VOLUME) != NULL) &&
        resource_after(l->view, RESOURCE_STACK_REMOVED, 0) != NULL) {
        l->has_unused_inputs = true;
        return true;
    }
    if (c->kind == VIEW_SECRET && c->after == NULL && stack_chunk_count(c->before) > 0) {
        l->has_unused_chunks = true;
        return true;
    }
    if (c->before == NULL && l->sweep_ns == 0 &&
        (resource_changed(c, RESOURCE_STACK_ITEM) != NULL ||
         resource_changed(c, RESOURCE_STACK_CHUNK) != NULL)) {
        l->sweep_ns = (int64_t)view_meta(c->after)->created_ns + STACK_ABANDONED_NS + SW_NS_PER_S;
        return true;
    }
    if (c->kind == VIEW_SERVICE && c->after == NULL &&
        (stack = stack_name_of(view_annotations(VIEW_SERVICE, c->before))) != NULL &&
        stack_find(l->view, stack) != NULL) {
        sw_strs_insert(&l->untidy, stack);
        return true;
    }
    return false;
}

void stack_collector_start(struct stack_collector *l, int64_t now_ns)
{
    assert(l->untidy.n == 0);
    l->sweep_ns = now_ns;
}

void stack_collector_stop(struct stack_collector *l)
{
    sw_strs_fini(&l->untidy);
}

bool stack_collector_is_needed(const struct view *v)
{
    return resource_after(v, RESOURCE_STACK, 0) != NULL ||
           resource_after(v, RESOURCE_STACK_ITEM, 0) != NULL ||
           resource_after(v, RESOURCE_STACK_CHUNK, 0) != NULL ||
           resource_after(v, RESOURCE_STACK_REMOVED, 0) != NULL;
}
