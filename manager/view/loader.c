/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/loader.h"

#define TASKS_PER_RUN 1000 /* three loops load in the same turn */
#define OTHER_COST    8    /* in tasks; a cache parses or copies parts of services and nodes */

void view_loader_start(struct view_loader *l, const enum view_kind *kinds, size_t n_kinds)
{
    *l = (struct view_loader){ kinds, n_kinds, 0 };
}

bool view_loader_run(struct view_loader *l, const struct view *v,
                     void (*note)(void *arg, const struct view_change *c), void *arg)
{
    size_t cost = 0;

    while (l->n_kinds > 0 && cost < TASKS_PER_RUN) {
        const struct view_object *o = view_after(v, l->kinds[0], l->key);

        if (o == NULL) {
            view_loader_start(l, l->kinds + 1, l->n_kinds - 1);
            continue;
        }
        l->key = o->key;
        note(arg, &(struct view_change){ o->kind, o->key, NULL, o->msg });
        cost += o->kind == VIEW_TASK ? 1 : OTHER_COST;
    }
    return l->n_kinds == 0;
}

bool view_loader_has_passed(const struct view_loader *l, const struct view_change *c)
{
    for (size_t i = 0; i < l->n_kinds; i++) {
        if (l->kinds[i] == c->kind)
            return i == 0 && c->key <= l->key;
    }
    return true;
}
