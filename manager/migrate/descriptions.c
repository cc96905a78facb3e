/* SPDX-License-Identifier: Apache-2.0
 * descriptions.c - convert what nodes before 1.9 last reported about themselves. */
#include "manager/migrate/conversions.h"

#include <string.h>

#include "common/base/alloc.h"
#include "manager/dispatcher/image/draft.h"
#include "manager/dispatcher/image/names.h"
#include "manager/view/node_index.h"
#include "manager/volume/node_mounts.h"
#include "proto/pb.h"

#define LEVEL_WITH_NAME_TABLE  2
#define LEVEL_WITH_MOUNT_LISTS 12

static bool is_name(const Swarm__V1__NodeDescription *d, size_t i)
{
    return strchr(d->images[i], '/') != NULL;
}

/* A description lists an image's digest first, then its names. Builds without ports_at_start listed
 * the names first, and so did some later builds at level 0. For those, the order can only be inferred
 * from the first and last entries. Return: NULL if entry @i is no name, or the order is ambiguous. */
static const char *digest_of(const Swarm__V1__NodeDescription *d, size_t i)
{
    bool names_first = !d->ports_at_start || is_name(d, 0);

    if (!is_name(d, i) || (!names_first && d->release == 0 && !is_name(d, d->n_images - 1)))
        return NULL;
    while (i < d->n_images && is_name(d, i))
        i = names_first ? i + 1 : i - 1;
    return i < d->n_images ? d->images[i] : NULL;
}

/* The claims are orphaned, so they outlast a lost machine, and yield to what a manager reports. */
void convert_image_names(const struct view *v, struct txn *x)
{
    SW_CLEANUP(draft_fini) struct draft table = { 0 };

    if (view_cluster(v)->release >= LEVEL_WITH_NAME_TABLE)
        return;
    draft_init(&table, v);
    sw_list_each(l, view_managers(v))
    {
        const Swarm__V1__NodeDescription *d =
            sw_list_entry(l, struct view_node, of_managers)->n->description;

        for (size_t i = 0; d != NULL && i < d->n_images; i++) {
            if (digest_of(d, i) != NULL)
                draft_leave(&table, d->images[i], digest_of(d, i));
        }
    }
    (void)draft_put(&table, NAMES_MAX, x);
}

void convert_mount_lists(const struct view *v, struct txn *x)
{
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_node *n = view_as_node(sw_list_entry(l, struct view_object, link));
        Swarm__V1__NodeDescription *d = n->n->description;

        if (d == NULL || d->release >= LEVEL_WITH_MOUNT_LISTS || node_mounts_are_truncated(n->n))
            continue;
        d = txn_edit_node(x, n)->description;
        pb_add(&d->n_mounts, &d->mounts, pb_new(&swarm__v1__node_mount__descriptor));
        txn_mark(x);
    }
}
