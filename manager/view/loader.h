/* SPDX-License-Identifier: Apache-2.0
 * loader.h - fills a cache from the view a few objects at a time, while the view keeps changing.
 *
 * The loader goes through the kinds in a given order, and through each kind in the order of keys.
 * The cache must apply the changes of objects that the loader has passed, and ignore the others:
 * it gets those objects later, as they are by then. Pure. */
#ifndef SWARM_MANAGER_VIEW_LOADER_H
#define SWARM_MANAGER_VIEW_LOADER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "manager/view/view.h"

struct view_loader {             /* all zero: finished */
    const enum view_kind *kinds; /* those that are not finished, the current one first */
    size_t n_kinds;
    uint64_t key; /* of the last object of the current kind that was passed */
};

/** view_loader_start() - begin with the first of @kinds, which is borrowed. */
void view_loader_start(struct view_loader *l, const enum view_kind *kinds, size_t n_kinds);

/** view_loader_run() - pass as many objects as fit one turn of the event loop to @note, each as if
 * it had just been created. Return: true when all objects have been passed. */
bool view_loader_run(struct view_loader *l, const struct view *v,
                     void (*note)(void *arg, const struct view_change *c), void *arg);

/** view_loader_has_passed() - true if the cache must apply @c. */
bool view_loader_has_passed(const struct view_loader *l, const struct view_change *c);

#endif
