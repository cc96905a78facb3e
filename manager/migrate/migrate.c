/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/migrate/migrate.h"

#include <string.h>

#include "manager/migrate/conversions.h"
#include "manager/view/label/list.h"
#include "manager/view/node/release.h"
#include "manager/view/predicates.h"
#include "proto/pb.h"

constexpr uint32_t RELEASE_2_0 = 16;
static_assert(SW_RELEASE_PREVIOUS == RELEASE_2_0, "migrate_step() needs a stage for each release");

/* 1.9 stored this hidden label in new clusters. */
#define INITIAL_DRAIN_LABEL "swarm-initial-drain-volume"

bool migrate_is_needed(const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    return c != NULL && c->release < SW_RELEASE;
}

static uint32_t release_of(const Swarm__V1__Node *n)
{
    return n != NULL && n->description != NULL ? n->description->release : 0;
}

bool migrate_is_affected(const struct view_change *c)
{
    return c->kind == VIEW_NODE &&
           (c->after == NULL || release_of(c->before) != release_of(c->after) ||
            node_state(c->before) != node_state(c->after));
}

static Swarm__V1__Cluster *edit_cluster(const struct view *v, struct txn *x)
{
    return txn_edit(x, view_object(v, view_cluster(v)->meta->key));
}

/* The numbers below 16 do not show which of these are done, because a leader of 1.9 raised them too. */
static void convert_to_2_0(const struct view *v, int64_t now_ns, struct txn *x)
{
    Swarm__V1__Cluster *edit;

    convert_slot_records(v, now_ns, x);
    if (txn_len(x) == 0) /* both edit the records */
        convert_volume_records(v, now_ns, x);
    convert_image_names(v, x);
    convert_mount_lists(v, x);
    convert_reasons(v, x);
    if (txn_len(x) > 0)
        return;
    edit = edit_cluster(v, x);
    label_list_remove(edit->spec != nullptr ? edit->spec->annotations : nullptr,
                      INITIAL_DRAIN_LABEL);
    edit->release = RELEASE_2_0;
}

bool migrate_step(const struct view *v, int64_t now_ns, struct txn *x)
{
    struct sw_err mixed;

    if (!migrate_is_needed(v))
        return false;
    if (view_cluster(v)->release < RELEASE_2_0) {
        convert_to_2_0(v, now_ns, x);
        return true;
    }
    /* Such a node never upgrades, so the number would wait for it. */
    convert_former_node(v, now_ns, x);
    if (txn_len(x) > 0)
        return true;
    if (release_check(v, "", &mixed) == 0)
        edit_cluster(v, x)->release = SW_RELEASE;
    return false;
}
