/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/alerts/policy/deleted_copies.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/status/problems/diverged.h"
#include "manager/view/node/argument.h"

static bool was_removed_by_user(const struct view *v, const Swarm__V1__VolumeCopy *copy)
{
    const struct view_node *node = view_node(v, copy->node);
    const Swarm__V1__NodeDescription *d = node != NULL ? node->n->description : NULL;

    for (size_t i = 0; d != NULL && copy->identity != NULL && i < d->n_removed_volumes; i++) {
        if (d->removed_volumes[i] == copy->identity->id)
            return true;
    }
    return false;
}

struct deletion {
    struct deleted_copies *all;
    const struct view *view;
    const Swarm__V1__Volume *record;
    const Swarm__V1__VolumeCopy *copy;
};

static void add_user(void *arg, const Swarm__V1__VolumeUser *user)
{
    const struct deletion *d = arg;
    const struct view_object *o = view_by_name(d->view, VIEW_SERVICE, user->service);
    struct deleted_copy *e = &d->all->v[d->all->next];

    if (o == NULL || !was_removed_by_user(d->view, d->copy))
        return;
    sw_free(e->text);
    *e = (struct deleted_copy){
        o->key, view_time(d->view) / SW_NS_PER_MS,
        sw_asprintf("the diverged copy of volume %s on %s was removed, and its data is lost",
                    d->record->name, node_argument_of_copy(d->view, d->copy))
    };
    d->all->next = (d->all->next + 1) % DELETED_COPIES_MAX;
}

/* The node reports the removal first, and the next change of the record drops the copy. */
void deleted_copies_note(struct deleted_copies *d, const struct view *v,
                         const struct view_change *c)
{
    const Swarm__V1__Volume *record = c->before;

    for (size_t i = 0; record != NULL && i < record->n_copies; i++)
        diverged_visit(record, record->copies[i], add_user,
                       &(struct deletion){ d, v, record, record->copies[i] });
}

const char *deleted_copies_describe(const struct deleted_copies *d, uint64_t service,
                                    int64_t since_ms)
{
    for (size_t age = 1; age <= DELETED_COPIES_MAX; age++) {
        const struct deleted_copy *e =
            &d->v[(d->next + DELETED_COPIES_MAX - age) % DELETED_COPIES_MAX];

        if (e->text != NULL && e->service == service && e->at_ms >= since_ms)
            return e->text;
    }
    return NULL;
}

void deleted_copies_fini(struct deleted_copies *d)
{
    for (size_t i = 0; i < DELETED_COPIES_MAX; i++)
        sw_free(d->v[i].text);
    *d = (struct deleted_copies){ 0 };
}
