/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/dispatcher/image/draft.h"

#include "common/base/alloc.h"
#include "manager/view/each.h"
#include "proto/pb.h"

typedef Swarm__V1__GivenName given;
typedef Swarm__V1__ImageName row;

void draft_init(struct draft *d, const struct view *v)
{
    *d = (struct draft){ .view = v };
    view_each(o, v, VIEW_IMAGE_NAME)
    {
        row *r = o->msg;

        sw_strmap_set(&d->stored, r->name, r);
    }
}

void draft_fini(struct draft *d)
{
    row *r;

    for (size_t it = 0; (r = sw_map_next(&d->changed, &it)) != NULL;)
        pb_free(r);
    sw_map_fini(&d->changed);
    sw_map_fini(&d->stored);
}

static const row *draft_get(const struct draft *d, const char *name)
{
    const row *r = sw_strmap_get(&d->changed, name);

    return r != NULL ? r : sw_strmap_get(&d->stored, name);
}

static row *draft_edit(struct draft *d, const char *name)
{
    const row *stored = sw_strmap_get(&d->stored, name);
    row *r = sw_strmap_get(&d->changed, name);

    if (r != NULL)
        return r;
    r = stored != NULL ? pb_clone(stored) : claims_new(name);
    sw_strmap_set(&d->changed, r->name, r);
    return r;
}

static void draft_take(struct draft *d, const char *name, const struct claimant *who,
                       const given *has)
{
    const row *now = draft_get(d, name);

    if (now == NULL || claims_differ(now, who, has))
        claims_take(d->view, draft_edit(d, name), who, has);
}

void draft_apply_report(struct draft *d, const struct claimant *who,
                        const Swarm__V1__ImageNames *list)
{
    SW_CLEANUP(sw_map_fini) struct sw_map has = { 0 };
    const row *r;

    for (size_t i = 0; i < list->n_names; i++) {
        given *g = list->names[i];

        sw_strmap_set(&has, g->name, g);
        draft_take(d, g->name, who, g);
    }
    for (size_t it = 0; (r = sw_map_next(&d->stored, &it)) != NULL;) {
        if (sw_strmap_get(&has, r->name) == NULL)
            draft_take(d, r->name, who, NULL);
    }
}

void draft_leave(struct draft *d, const char *name, const char *digest)
{
    if (sw_strmap_get(&d->stored, name) == NULL)
        claims_leave(draft_edit(d, name), digest);
}

static bool is_of_use(const struct view *v, const row *r, const struct sw_map *held)
{
    for (size_t i = 0; i < r->n_claims; i++) {
        if (!claims_is_orphaned(v, r->claims[i]) ||
            sw_strmap_get(held, r->claims[i]->digest) != NULL)
            return true;
    }
    return false;
}

/* Evicts orphaned names whose image is on no node. They are kept until the table is full, because
 * the image may be loaded again, even on a worker. */
static void make_room(struct draft *d)
{
    SW_CLEANUP(sw_map_fini) struct sw_map held = { 0 };
    const row *stored;

    sw_list_each(l, view_list(d->view, VIEW_NODE))
    {
        const Swarm__V1__Node *n = sw_list_entry(l, struct view_object, link)->msg;

        for (size_t i = 0; n->description != NULL && i < n->description->n_images; i++)
            sw_strmap_set(&held, n->description->images[i], l);
    }
    for (size_t it = 0; (stored = sw_map_next(&d->stored, &it)) != NULL;) {
        row *r;

        if (is_of_use(d->view, draft_get(d, stored->name), &held))
            continue;
        r = draft_edit(d, stored->name);
        while (r->n_claims > 0)
            pb_free(r->claims[--r->n_claims]);
    }
}

size_t draft_put(struct draft *d, size_t max, struct txn *x)
{
    size_t count = d->stored.len;
    size_t refused = 0;
    row *r;

    if (count + d->changed.len > max)
        make_room(d);
    for (size_t it = 0; (r = sw_map_next(&d->changed, &it)) != NULL;)
        count -= r->meta != NULL && r->n_claims == 0;
    for (size_t it = 0; (r = sw_map_next(&d->changed, &it)) != NULL;) {
        (void)sw_strmap_del(&d->changed, r->name);
        if (r->n_claims > 0 && r->meta != NULL) {
            txn_update(x, VIEW_IMAGE_NAME, sw_steal(r));
        } else if (r->n_claims > 0 && count < max) {
            (void)txn_create(x, VIEW_IMAGE_NAME, sw_steal(r));
            count++;
        } else if (r->n_claims > 0) {
            refused++;
        } else if (r->meta != NULL) {
            txn_delete(x, VIEW_IMAGE_NAME, r);
        }
        pb_free(r);
        txn_mark(x);
    }
    return refused;
}
