/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/volume/replicated_json.h"

#include "common/base/time.h"
#include "common/rules/task_status.h"
#include "manager/api/api_priv.h"
#include "manager/status/problems/verdict/unconfirmed.h"
#include "manager/status/why/text.h"
#include "manager/view/predicates.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/conversion.h"
#include "proto/replica_config.h"

static json_t *node_json(const struct view_node *node, const char *hostname)
{
    return json_pack("{s:s,s:o}", "NodeID", node != NULL ? node->o->id : "", "Hostname",
                     why_text(node != NULL ? view_node_name(node) : hostname));
}

static void set_number(json_t *o, const char *key, uint64_t n)
{
    (void)json_object_set_new(o, key, json_integer((json_int_t)n));
}

static void add_copy(json_t *o, const char *role, json_t *node,
                     const Swarm__V1__ReplicaReport *copy)
{
    if (copy != NULL)
        api_put_text(node, "Error", copy->error);
    (void)json_object_set_new(o, role, node);
}

static void add_copies(json_t *o, const struct view *v, const struct replicator *r,
                       const Swarm__V1__ReplicatedVolume *record)
{
    const Swarm__V1__ReplicaConfig *c = record->config;
    const Swarm__V1__ReplicaReport *primary = replicator_copy(r, c->primary, record->id);

    if (c->primary != 0)
        add_copy(o, "Primary", node_json(view_node(v, c->primary), record->primary_hostname),
                 primary);
    if (c->standby != 0)
        add_copy(o, "Standby", node_json(view_node(v, c->standby), record->standby_hostname),
                 replicator_copy(r, c->standby, record->id));
    if (primary != NULL && primary->total_bytes != 0) {
        set_number(o, "Used", primary->used_bytes);
        set_number(o, "Capacity", primary->total_bytes);
        (void)json_object_set_new(o, "Resizing",
                                  json_boolean(primary->file_system_bytes < record->size_bytes));
    }
    if (primary != NULL && primary->connected && c->state == REPLICA_STATE(SYNCING))
        set_number(o, "SyncedPercent", primary->synced_percent);
}

static void add_comparison(json_t *o, const struct replicator *r,
                           const Swarm__V1__ReplicatedVolume *record)
{
    const Swarm__V1__ReplicaConfig c = replica_in_effect(record->config);
    const Swarm__V1__ReplicaReport *primary = replicator_copy(r, c.primary, record->id);

    (void)json_object_set_new(o, "Verifying",
                              json_boolean(record->verify_requested || c.verify != 0));
    if (c.verify != 0 && primary != NULL)
        set_number(o, "VerifiedPercent",
                   replica_is_compared(&c, primary) ? 100 : primary->synced_percent);
    if (record->verified_ns != 0) {
        api_set_time(o, "VerifiedAt", record->verified_ns);
        (void)json_object_set_new(o, "VerifiedEqual",
                                  json_boolean(record->differing_ns < record->verified_ns));
    }
    if (record->differing_blocks != 0)
        set_number(o, "DifferingBlocks", record->differing_blocks);
}

json_t *replicated_status_json(const struct api *a, const Swarm__V1__Resource *stored)
{
    const struct view *v = a->view;
    struct replicator *r = a->o.replicator;
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, stored);
    SW_CLEANUP(sw_strs_fini) struct sw_strs services = { 0 };
    json_t *o =
        json_pack("{s:s,s:s,s:s,s:b,s:b,s:[]}", "Name", stored->name, "ID", record->id, "State",
                  unconfirmed_volume_state(api_unconfirmed(a), v, record), "Frozen",
                  (int)record->frozen, "NearlyFull", record->nearly_full_ns != 0, "Services");

    set_number(o, "Size", record->size_bytes);
    api_put_flag(o, "Grows", record->grows);
    set_number(o, "Epoch", record->config->epoch);
    add_copies(o, v, r, record);
    api_put_text(o, "Unavailable", record->unavailable);
    api_put_text(o, "UnavailableReason", sw_reason_info(record->unavailable_reason)->name);
    api_put_text(o, "Degraded", record->degraded);
    api_put_text(o, "Incident", record->incident);
    api_put_text(o, "NextStep", record->next_step);
    add_comparison(o, r, record);
    api_put_flag(o, "Repairing", record->repair != 0);
    api_put_flag(o, "LowDiskSpace",
                 replicator_lacks_reserve(r, record->config->primary) ||
                     replicator_lacks_reserve(r, record->config->standby));
    api_put_flag(o, "StaysForReboot", record->stays_for_reboot);
    api_put_text(o, "MoveError", record->move_error);
    api_put_text(o, "ConversionError", replicated_conversion_failure(v, stored->name));
    api_put_text(o, "ConvertingTo",
                 record->from_local      ? REPLICATED_DRIVER
                 : record->to_local != 0 ? "local"
                                         : "");
    if (record->move_to != 0)
        (void)json_object_set_new(o, "MovingTo", node_json(view_node(v, record->move_to), ""));
    replicator_services(r, stored->name, &services);
    (void)json_object_set_new(o, "Services", why_texts(services.v, services.n));
    return o;
}

json_t *replicated_docker_json(const struct view *v, const Swarm__V1__Resource *stored)
{
    const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, stored);
    json_t *labels = record->n_labels > 0
                         ? codec_labels(record->n_labels, (void *const *)record->labels)
                         : json_null();
    json_t *o = json_pack("{s:s,s:o,s:s,s:s,s:{s:o},s:s}", "Driver", REPLICATED_DRIVER, "Labels",
                          labels, "Mountpoint", "", "Name", stored->name, "Options", "size",
                          json_sprintf("%lluM", (unsigned long long)(record->size_bytes >> 20)),
                          "Scope", "global");

    if (record->grows) /* a volume that is created with these options must grow too */
        (void)json_object_clear(json_object_get(o, "Options"));
    api_set_time(o, "CreatedAt", stored->meta->created_ns / SW_NS_PER_S * SW_NS_PER_S);
    return o;
}

json_t *replicated_orphan_json(const struct view_node *node, const Swarm__V1__ReplicaReport *copy)
{
    return json_pack("{s:s,s:s,s:s,s:I,s:o}", "Name", copy->name, "ID", copy->id, "State",
                     "orphaned", "Size", (json_int_t)copy->image_bytes,
                     copy->node == copy->accepted->primary ? "Primary" : "Standby",
                     node_json(node, ""));
}
