/* SPDX-License-Identifier: Apache-2.0
 * session.c - what the sessions of a node show about its machine, also those that are refused. */
#include <string.h>

#include "manager/trust/machine/machine.h"
#include "manager/trust/machine/replace.h"
#include "manager/view/node/machine.h"
#include "manager/view/node/removal.h"
#include "manager/view/predicates.h"
#include "manager/volume/machine.h"
#include "manager/volume/record.h"
#include "proto/pb.h"

static constexpr char RETURNED[] =
    "a copy of this machine has taken its place; run \"swarm leave --force\" on it, and join again";

static void note_move(const Swarm__V1__Node *was, Swarm__V1__Node *now)
{
    Swarm__V1__ReplacedNode entry = SWARM__V1__REPLACED_NODE__INIT;
    size_t kept = 0;

    if (node_peer_addr(was)[0] == '\0' || strcmp(node_peer_addr(was), node_peer_addr(now)) == 0)
        return;
    /* Only the last address counts, because another machine may get an earlier one. */
    for (size_t i = 0; i < now->n_replaced; i++) {
        if (now->replaced[i]->key != now->meta->key)
            now->replaced[kept++] = now->replaced[i];
        else
            pb_free(now->replaced[i]);
    }
    now->n_replaced = kept;
    entry.key = was->meta->key;
    entry.id = was->meta->id;
    entry.peer_addr = was->description->peer_addr;
    replace_list(now, &entry);
}

/* A user has told the machine that returned to be the node again. It was given a node of its own meanwhile. */
static void unite(const struct view *v, const struct view_node *returned, const Swarm__V1__Node *n,
                  struct txn *x)
{
    struct volume_batch b = { .view = v, .now_ns = view_time(v), .txn = x };

    node_remove_replaced(x, v, returned, b.now_ns);
    volume_machine_unite(&b, returned->o->key, view_node(v, n->meta->key));
    volume_batch_write(&b, false);
}

void machine_register(const struct view *v, const Swarm__V1__Node *was, Swarm__V1__Node *now,
                      struct machine_keys keys, struct txn *x)
{
    const uint64_t machine = machine_of_key(keys.present);
    const struct view_node *holder = machine_node(v, machine);
    const struct view_node *of_spare = machine_node(v, machine_of_key(keys.spare));

    note_move(was, now);
    if (holder != nullptr && node_has_returned(holder->n))
        unite(v, holder, was, x);
    else if (of_spare != nullptr && node_has_returned(of_spare->n))
        unite(v, of_spare, was, x); /* it has left before it learned that it is a copy */
    if (machine == 0 || (holder != nullptr && !node_has_returned(holder->n)))
        return;
    machine_unbind(x, v, was);
    machine_bind(x, v, machine, was->meta->key);
    pb_set_bytes(&now->machine_key, keys.present.data, keys.present.len);
}

/* Return: the index in n->replaced, or n->n_replaced. */
static size_t find_entry(const Swarm__V1__Node *n, const struct machine_rival *rival)
{
    for (size_t i = 0; i < n->n_replaced; i++) {
        const Swarm__V1__ReplacedNode *e = n->replaced[i];

        if (e->id.len == SW_ID_BYTES && memcmp(e->id.data, rival->node_id->b, SW_ID_BYTES) == 0 &&
            (e->peer_addr[0] == '\0' || strcmp(e->peer_addr, rival->description->peer_addr) == 0))
            return i;
    }
    return n->n_replaced;
}

static bool had_volume(const struct view *v, const struct view_node *node,
                       const Swarm__V1__NodeVolume *said)
{
    const Swarm__V1__Volume *record = volume_record(v, said->name);

    /* The ID is random, and stays with the data when that moves to another node. */
    for (size_t i = 0; record != nullptr && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->node == node->o->key || copy->former_node == node->o->key ||
            (said->identity != nullptr && copy->id == said->identity->id))
            return true;
    }
    return false;
}

static bool had_folder(const Swarm__V1__NodeDescription *present, const Swarm__V1__NodeMount *said)
{
    for (size_t i = 0; i < present->n_mounts; i++) {
        if (strcmp(present->mounts[i]->host_path, said->host_path) == 0)
            return true;
    }
    return false;
}

/* The rival's certificate is revoked, so it is believed only about the data that this machine is known to have had. */
static Swarm__V1__NodeDescription *describe_rival(const struct view *v,
                                                  const struct view_node *node,
                                                  const Swarm__V1__NodeDescription *said)
{
    const Swarm__V1__NodeDescription *present = node->n->description;
    Swarm__V1__NodeDescription *d = pb_new(&swarm__v1__node_description__descriptor);

    pb_set_string(&d->hostname, said->hostname);
    d->machine_id = said->machine_id;
    for (size_t i = 0; i < said->n_volumes; i++) {
        if (had_volume(v, node, said->volumes[i]))
            pb_add(&d->n_volumes, &d->volumes, pb_clone(said->volumes[i]));
    }
    for (size_t i = 0; i < said->n_mounts; i++) {
        if (had_folder(present, said->mounts[i]))
            pb_add(&d->n_mounts, &d->mounts, pb_clone(said->mounts[i]));
    }
    pb_set_string(&d->os, present->os);
    pb_set_string(&d->arch, present->arch);
    pb_set_string(&d->engine_version, present->engine_version);
    if (present->resources != nullptr)
        d->resources = pb_clone(present->resources);
    d->release = present->release;
    return d;
}

static Swarm__V1__Node *new_rival(const struct view *v, const struct view_node *node,
                                  const struct machine_rival *rival, int64_t now_ns)
{
    const Swarm__V1__Node *present = node->n;
    Swarm__V1__Node *n = pb_new(&swarm__v1__node__descriptor);

    n->spec = pb_new(&swarm__v1__node_spec__descriptor);
    if (present->spec->annotations != nullptr) {
        n->spec->annotations = pb_clone(present->spec->annotations);
        pb_set_string(&n->spec->annotations->name, "");
    }
    n->spec_base = 1;
    n->certificate = pb_new(&swarm__v1__node_certificate__descriptor);
    n->description = describe_rival(v, node, rival->description);
    n->status = pb_new(&swarm__v1__node_status__descriptor);
    n->status->state = SWARM__V1__NODE_STATE__NODE_DOWN;
    n->status->since_ns = (uint64_t)now_ns;
    n->status->restored_ns = view_cluster(v)->restored_ns;
    pb_set_string(&n->status->message, RETURNED);
    return n;
}

bool machine_note_return(const struct view *v, const struct view_node *node,
                         const struct machine_rival *rival, int64_t now_ns, struct txn *x)
{
    const uint64_t machine = machine_of_key(rival->spare_key);
    const bool has_key = machine != 0 && machine_node(v, machine) == nullptr;
    Swarm__V1__Node *n;
    uint64_t key;
    size_t at;

    if (rival->description == nullptr || node->n->description == nullptr)
        return false;
    at = find_entry(node->n, rival);
    if (at == node->n->n_replaced || node->n->replaced[at]->returned)
        return false;
    txn_edit_node(x, node)->replaced[at]->returned = true;
    n = new_rival(v, node, rival, now_ns);
    if (has_key)
        pb_set_bytes(&n->machine_key, rival->spare_key.data, rival->spare_key.len);
    key = txn_create(x, VIEW_NODE, n);
    if (has_key)
        machine_bind(x, v, machine, key);
    return true;
}
