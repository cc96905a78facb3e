/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/migrate/migrate.h"

#include <string.h>

#include "manager/migrate/conversions.h"
#include "manager/view/label/list.h"
#include "manager/view/node/release.h"
#include "proto/pb.h"

/* 1.9 moves volumes in a drain only if the cluster has this label, which it hides. */
#define INITIAL_DRAIN_LABEL "swarm-initial-drain-volume"

bool migrate_is_needed(const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    return c != NULL && (c->release < SW_RELEASE || convert_node_reasons(v, NULL) ||
                         convert_volume_records_is_needed(v));
}

static uint32_t release_of(const Swarm__V1__Node *n)
{
    return n != NULL && n->description != NULL ? n->description->release : 0;
}

bool migrate_is_affected(const struct view_change *c)
{
    return c->kind == VIEW_NODE &&
           (c->after == NULL || release_of(c->before) != release_of(c->after));
}

bool migrate_step(const struct view *v, int64_t now_ns, struct txn *x)
{
    const Swarm__V1__Cluster *c = view_cluster(v);
    Swarm__V1__Cluster *edit;
    struct sw_err mixed;

    if (!migrate_is_needed(v))
        return false;

    /* The number does not show whether these are done, because a leader of 1.9 raises it too. */
    convert_slot_records(v, now_ns, x);
    if (txn_len(x) == 0) /* both edit the records */
        convert_volume_records(v, now_ns, x);
    convert_image_names(v, x);
    convert_mount_lists(v, x);
    convert_reasons(v, x);
    (void)convert_node_reasons(v, x);
    if (txn_len(x) > 0)
        return true;
    if (c->release < SW_RELEASE_PREVIOUS) {
        edit = txn_edit(x, view_object(v, c->meta->key));
        edit->release = SW_RELEASE_PREVIOUS;
        return true;
    }

    if (c->release < SW_RELEASE && release_check(v, "", &mixed) == 0) {
        edit = txn_edit(x, view_object(v, c->meta->key));
        label_list_remove(edit->spec != NULL ? edit->spec->annotations : NULL, INITIAL_DRAIN_LABEL);
        edit->release = SW_RELEASE;
    }
    return false;
}
