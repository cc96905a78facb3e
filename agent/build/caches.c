/* SPDX-License-Identifier: Apache-2.0
 * caches.c - allocate and lock the directories of RUN --mount=type=cache. */
#include <errno.h>
#include <string.h>

#include "agent/build/priv.h"
#include "common/base/alloc.h"
#include "common/base/array.h"

void caches_release(struct stage_work *w)
{
    for (size_t i = 0; i < w->n_taken; i++)
        sw_free(w->taken[i].path);
    sw_free(w->taken);
    w->taken = NULL;
    w->n_taken = 0;
}

enum { FREE, TAKEN, TAKEN_EXCLUSIVE };

/* How stages other than @except are using the cache directory @path. */
static int state_of(const struct builds *all, const char *path, const struct stage_work *except)
{
    int state = FREE;

    sw_list_each(l, &all->list)
    {
        const struct build *b = sw_list_entry(l, struct build, link);

        for (size_t s = 0; b->works != NULL && s < b->stages.n; s++) {
            const struct stage_work *w = &b->works[s];

            for (size_t i = 0; w != except && i < w->n_taken; i++) {
                if (strcmp(w->taken[i].path, path) != 0)
                    continue;
                if (w->taken[i].alone)
                    return TAKEN_EXCLUSIVE;
                state = TAKEN;
            }
        }
    }
    return state;
}

bool cache_is_taken(const struct builds *all, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/%s", all->caches, name);

    return state_of(all, path, NULL) != FREE;
}

static void add(struct stage_work *w, const char *path, bool alone)
{
    sw_array_grow(w->taken, w->n_taken, 1);
    w->taken[w->n_taken++] = (struct taken){ sw_strdup(path), alone };
}

int cache_take(struct stage_work *w, const char *id, enum cache_sharing how, char **path)
{
    const struct builds *all = w->b->all;
    char key[BUILD_KEY_CHARS + 1];

    cache_key_begin(key, id);
    for (unsigned i = 0;; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *at = i == 0 ? sw_asprintf("%s/%s", all->caches, key)
                          : sw_asprintf("%s/%s-%u", all->caches, key, i);
        int state = state_of(all, at, w);

        if (state == FREE || (state == TAKEN && how == CACHE_SHARED)) {
            add(w, at, how != CACHE_SHARED);
            usage_note(all->usage, at + strlen(all->caches), w->written->text);
            *path = sw_steal(at);
            return 0;
        }
        if (how == CACHE_LOCKED)
            return BUILD_WAIT;
    }
}
