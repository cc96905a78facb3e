/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/trust/machine/replace.h"

#include <assert.h>
#include <string.h>

#include "manager/trust/machine/machine.h"
#include "manager/view/node/machine.h"
#include "manager/view/node/removal.h"
#include "manager/view/predicates.h"
#include "manager/view/resource/resource.h"
#include "manager/volume/machine.h"
#include "proto/pb.h"
#include "swarm/v1/snapshot.pb-c.h"

static constexpr size_t REPLACED_MAX = 16;

void replace_list(Swarm__V1__Node *n, const Swarm__V1__ReplacedNode *entry)
{
    if (n->n_replaced >= REPLACED_MAX) {
        pb_free(n->replaced[0]);
        memmove(&n->replaced[0], &n->replaced[1], --n->n_replaced * sizeof(void *));
    }
    pb_add(&n->n_replaced, &n->replaced, pb_clone(entry));
}

/* A name that was set through the API cannot pass on: the store checks it against the former node too. */
static void inherit_labels(Swarm__V1__Node *n, const Swarm__V1__Node *former)
{
    const Swarm__V1__Annotations *had = former->spec->annotations;
    const bool has_moved = strcmp(node_peer_addr(n), node_peer_addr(former)) != 0;
    Swarm__V1__NodeSpec *spec = n->spec;
    Swarm__V1__Annotations *has;

    if (spec->annotations == nullptr)
        spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    has = spec->annotations;
    for (size_t i = 0; i < had->n_labels; i++) {
        /* It would make "node upgrade" log in to the former address. */
        if (has_moved && strcmp(had->labels[i]->key, "swarm.ssh") == 0)
            continue;
        if (view_label(has, had->labels[i]->key) == nullptr)
            pb_add(&has->n_labels, &has->labels, pb_clone(had->labels[i]));
    }
}

void replace_inherit(Swarm__V1__Node *n, const Swarm__V1__Node *former)
{
    Swarm__V1__ReplacedNode entry = SWARM__V1__REPLACED_NODE__INIT;

    if (former->spec != nullptr && former->spec->annotations != nullptr)
        inherit_labels(n, former);
    /* Whoever has the former ID now is a second machine, whatever its address. So the entries for addresses go. */
    for (size_t i = 0; i < former->n_replaced; i++) {
        if (former->replaced[i]->key != former->meta->key)
            replace_list(n, former->replaced[i]);
    }
    entry.key = former->meta->key;
    entry.id = former->meta->id;
    replace_list(n, &entry);
}

void replace_backup_record(const struct view *v, const struct view_node *former,
                           const Swarm__V1__Node *n, struct txn *x)
{
    const Swarm__V1__Resource *stored = resource_find(v, RESOURCE_BACKUP_VOLUME, former->o->id);
    const void *saved = resource_payload(v, stored, &swarm__v1__snapshot_node__descriptor);
    char name[SW_ID_CHARS + 1];
    struct sw_id id;

    memcpy(id.b, n->meta->id.data, sizeof(id.b));
    sw_id_format(&id, name);
    if (saved == nullptr || resource_find(v, RESOURCE_BACKUP_VOLUME, name) != nullptr)
        return;
    (void)resource_create(x, RESOURCE_BACKUP_VOLUME, name, saved);
    resource_delete(x, stored);
}

void machine_merge(const struct view *v, const struct view_node *former,
                   const struct view_node *node, int64_t now_ns, struct txn *x)
{
    struct volume_batch b = { .view = v, .now_ns = now_ns, .txn = x };
    Swarm__V1__Node *edit;

    assert(former != node);
    node_remove(x, v, former, now_ns);
    edit = txn_edit_node(x, node);
    replace_inherit(edit, former->n);
    replace_backup_record(v, former, edit, x);
    if (!pb_equal(edit->spec, node->n->spec))
        edit->spec_base = node->n->meta->version;
    (void)volume_machine_join(&b, &(struct volume_join){ .node = node, .former = former->o->key });
    volume_batch_write(&b, false);
}
