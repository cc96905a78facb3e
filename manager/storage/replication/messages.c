/* SPDX-License-Identifier: Apache-2.0
 * messages.c - the orders that nodes get, and the reports that they send. */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "common/rules/shown_text.h"
#include "manager/storage/replication/loop.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"
#include "proto/replica_config.h"

#define ID_CHARS   16
#define TEXT_BYTES 300

/* ---- orders ---------------------------------------------------------------------------------- */

static Swarm__V1__ReplicaOrder *add_order(Swarm__V1__ReplicaOrders *orders,
                                          const Swarm__V1__ReplicatedVolume *record, uint64_t node)
{
    Swarm__V1__ReplicaOrder *o = pb_new(&swarm__v1__replica_order__descriptor);

    pb_set_string(&o->id, record->id);
    o->config = pb_clone(record->config);
    o->node = node;
    pb_add(&orders->n_orders, &orders->orders, o);
    return o;
}

static void fill_member(const struct view *v, Swarm__V1__ReplicaOrder *o,
                        const Swarm__V1__ReplicatedVolume *record)
{
    bool primary = o->node == o->config->primary;
    const struct view_node *peer = view_node(v, primary ? o->config->standby : o->config->primary);
    struct sw_err err;

    for (size_t i = 0; i < record->n_labels; i++)
        pb_add(&o->n_labels, &o->labels, pb_clone(record->labels[i]));
    o->size_bytes = record->size_bytes;
    o->usable_bytes = record->usable_bytes;
    o->grows = record->grows;
    o->port = record->port;
    pb_set_string(&o->secret, record->secret);
    pb_set_string(&o->peer_hostname, primary ? record->standby_hostname : record->primary_hostname);
    if (peer != NULL && replicated_volume_check_network(v, &err) == 0)
        o->peer_addr = peer->n->ingress_addr;
    o->from_local = primary && record->from_local;
    o->to_local = record->to_local;
    o->discarded = record->discarded;
    o->repair = primary ? record->repair : 0;
    o->moving = record->move_to != 0;
}

static void add_image(Swarm__V1__ReplicaOrders *orders, const struct view_task *t)
{
    const Swarm__V1__ContainerSpec *c = view_task_spec(t, NULL)->container;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__StandbyImage *image = pb_new(&swarm__v1__standby_image__descriptor);

    image->reference =
        sw_asprintf("%s%s%s", c->image, c->image_digest[0] != '\0' ? "@" : "", c->image_digest);
    image->task = t->service->s->spec->registry_auth[0] != '\0' ? t->o->key : 0;
    if (orders->images == NULL)
        orders->images = pb_new(&swarm__v1__standby_images__descriptor);
    for (size_t i = 0; i < orders->images->n_images; i++) {
        if (strcmp(orders->images->images[i]->reference, image->reference) == 0)
            return;
    }
    pb_add(&orders->images->n_images, &orders->images->images, sw_steal(image));
}

static void add_images(const struct replicator *r, Swarm__V1__ReplicaOrders *orders,
                       const char *name, uint64_t node)
{
    const struct tracked_volume *volume = sw_strmap_get(&r->volumes, name);

    for (size_t i = 0; volume != NULL && i < volume->tasks.n; i++) {
        const struct view_task *t = view_task(r->view, volume->tasks.v[i]);

        if (t != NULL && replicated_task_needs_image(r->view, t, node))
            add_image(orders, t);
    }
}

/* Rule 10: an old copy is kept until there are two current ones again. It may also have kept blocks. */
static bool may_delete_former(const Swarm__V1__ReplicatedVolume *record, bool hold)
{
    return record->config->state == REPLICA_STATE(REMOVING) ||
           (!hold && replicated_volume_is_paired(record) && record->degraded_ns == 0 &&
            record->differing_blocks == 0 && !replica_in_effect(record->config).doubted);
}

/* Rules 9 and 10 of the protocol. */
static void assert_order_is_safe(const struct view *v, const Swarm__V1__ReplicatedVolume *record,
                                 const Swarm__V1__ReplicaOrder *o)
{
    if (record->config->state == REPLICA_STATE(REMOVING))
        return;
    assert(o->hold || replicated_volume_is_confirmed(v, record));
    if (o->config->state == REPLICA_STATE(REMOVING))
        assert(replicated_volume_is_paired(record) &&
               !replicated_volume_is_member(record, o->node));
}

Swarm__V1__ReplicaOrders *replicator_orders(const struct replicator *r, uint64_t node)
{
    Swarm__V1__ReplicaOrders *orders;

    if (!replicated_volumes_exist(r->view) && !r->is_probing)
        return NULL;
    orders = pb_new(&swarm__v1__replica_orders__descriptor);
    replicated_volume_each(stored, r->view)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(r->view, stored);
        bool hold = r->scheduler == NULL || !replicated_volume_is_confirmed(r->view, record);
        Swarm__V1__ReplicaOrder *o;

        if (replicated_volume_is_member(record, node)) {
            o = add_order(orders, record, node);
            pb_set_string(&o->name, stored->name);
            o->hold = hold;
            fill_member(r->view, o, record);
            add_images(r, orders, stored->name, node);
        } else if (key_set_has(record->former, record->n_former, node) &&
                   may_delete_former(record, hold) && !replicated_volume_is_marker(stored)) {
            o = add_order(orders, record, node);
            o->config->state = REPLICA_STATE(REMOVING);
        } else {
            continue;
        }
        assert_order_is_safe(r->view, record, o);
    }
    return orders;
}

/* ---- reports --------------------------------------------------------------------------------- */

static bool is_valid(const Swarm__V1__ReplicaReport *copy)
{
    const Swarm__V1__ReplicaConfig *c = copy->accepted;
    struct sw_err err;

    return strlen(copy->id) == ID_CHARS && strspn(copy->id, "0123456789abcdef") == ID_CHARS &&
           replicated_volume_check_name(copy->name, &err) == 0 &&
           copy->image_bytes <= REPLICATED_MAX_BYTES && copy->total_bytes <= REPLICATED_MAX_BYTES &&
           copy->used_bytes <= REPLICATED_MAX_BYTES && copy->n_samples <= REPLICA_SAMPLES_MAX &&
           copy->marked_blocks <= REPLICATED_MAX_BYTES && c != NULL && c->epoch != 0 &&
           c->epoch < INT64_MAX && c->promoted_ns <= c->confirmed_ns &&
           c->confirmed_ns < INT64_MAX && c->state > REPLICA_STATE(PENDING) &&
           c->state < REPLICA_STATE(REMOVING) && c->primary != 0 && c->primary != c->standby;
}

static void set_text(char **field, const char *untrusted)
{
    char text[TEXT_BYTES];

    (void)snprintf(text, sizeof(text), "%s", untrusted);
    sw_shown_text(text, sizeof(text));
    pb_set_string(field, text);
}

/* The position of a volume that is being written changes every second, which needs no review. */
static bool needs_review(const Swarm__V1__ReplicaReport *copy,
                         const Swarm__V1__ReplicaReport *previous)
{
    Swarm__V1__ReplicaReport rest = *copy;

    rest.carried_kib = previous != NULL ? previous->carried_kib : 0;
    return !pb_equal(&rest, previous);
}

void replicator_report(struct replicator *r, uint64_t node,
                       const Swarm__V1__ReplicaReports *reports)
{
    Swarm__V1__ReplicaReports *kept = pb_new(&swarm__v1__replica_reports__descriptor);

    set_text(&kept->unsupported, reports->unsupported);
    kept->free_bytes = SW_MIN(reports->free_bytes, (uint64_t)INT64_MAX);
    for (size_t i = 0; i < reports->n_copies && i < (size_t)2 * REPLICATED_VOLUMES_MAX; i++) {
        const Swarm__V1__ReplicaReport *previous;
        Swarm__V1__ReplicaReport *copy;

        if (!is_valid(reports->copies[i]))
            continue;
        copy = pb_clone(reports->copies[i]);
        set_text(&copy->error, reports->copies[i]->error);
        set_text(&copy->move_obstacle, reports->copies[i]->move_obstacle);
        copy->synced_percent = SW_MIN(copy->synced_percent, 100u);
        copy->needed_bytes = SW_MIN(copy->needed_bytes, REPLICATED_MAX_BYTES);
        pb_add(&kept->n_copies, &kept->copies, copy);
        previous = replicator_copy(r, node, copy->id);
        replica_note_report(copy, previous);
        if (needs_review(copy, previous))
            (void)replicator_track(r, copy->name);
    }
    if (replicator_reports(r, node) == NULL)
        r->tick_ns = 0; /* a pending volume may be waiting for this node */
    pb_free(sw_map_get(&r->reports, node));
    sw_map_set(&r->reports, node, kept);
}

const Swarm__V1__ReplicaReports *replicator_reports(const struct replicator *r, uint64_t node)
{
    return sw_map_get(&r->reports, node);
}

const Swarm__V1__ReplicaReport *replicator_copy(const struct replicator *r, uint64_t node,
                                                const char *id)
{
    const Swarm__V1__ReplicaReports *reports = replicator_reports(r, node);

    for (size_t i = 0; reports != NULL && i < reports->n_copies; i++) {
        if (strcmp(reports->copies[i]->id, id) == 0)
            return reports->copies[i];
    }
    return NULL;
}

bool replicator_is_orphan(const struct replicator *r, const Swarm__V1__ReplicaReport *copy)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_find(r->view, copy->name);
    const Swarm__V1__ReplicatedVolume *removed = replicated_volume_find_removed(r->view, copy->id);

    return copy->image_bytes != 0 && (record == NULL || strcmp(record->id, copy->id) != 0) &&
           (removed == NULL || (replica_is_diverged(removed->config, copy) &&
                                replicated_volume_is_replaced(r->view, copy->id)));
}
