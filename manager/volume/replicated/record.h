/* SPDX-License-Identifier: Apache-2.0
 * record.h - the stored records of replicated volumes. Results are borrowed from the view. Pure. */
#ifndef SWARM_MANAGER_VOLUME_REPLICATED_RECORD_H
#define SWARM_MANAGER_VOLUME_REPLICATED_RECORD_H

#include "manager/view/resource/resource.h"
#include "manager/volume/replicated/protocol.h"

#define REPLICATED_COMPARE_S (30 * 24 * 3600) /* each comparison reads both disks in full */
#define REPLICATED_DRIVER    "replicated"
/* Each costs its nodes two loop devices and several kernel threads, and a node's orders are built
 * by reading all records. */
#define REPLICATED_VOLUMES_MAX   1000
#define REPLICATED_DEFAULT_BYTES ((uint64_t)10 << 30)
#define REPLICATED_MIN_BYTES     ((uint64_t)16 << 20)
#define REPLICATED_MAX_BYTES     ((uint64_t)15 << 40) /* a file on ext4 has less than 16 TiB */

/* Iterates over the resources, including those of volumes that are being removed. */
#define replicated_volume_each(r, v) resource_each(r, v, RESOURCE_REPLICATED_VOLUME)

/** replicated_volume_of() - the payload of @r, which always has a config. NULL if @r is NULL. */
const Swarm__V1__ReplicatedVolume *replicated_volume_of(const struct view *v,
                                                        const Swarm__V1__Resource *r);
/** replicated_volume_find() - the record of the volume @name, or NULL. */
const Swarm__V1__ReplicatedVolume *replicated_volume_find(const struct view *v, const char *name);
/** replicated_volume_find_removed() - the REMOVING record that deletes the copies with @id, or NULL. */
const Swarm__V1__ReplicatedVolume *replicated_volume_find_removed(const struct view *v,
                                                                  const char *id);
/** replicated_volumes_exist() - true if the cluster has a record. */
bool replicated_volumes_exist(const struct view *v);
/** replicated_volumes_count() - the number of records. It reads all of them. */
size_t replicated_volumes_count(const struct view *v);
/** replicated_volumes_on() - true if @node is a primary or a standby. It reads all records. */
bool replicated_volumes_on(const struct view *v, uint64_t node);
/** replicated_volume_primary_in() - the primary in @r, a side of a view_change; 0 if @r is NULL. */
uint64_t replicated_volume_primary_in(const Swarm__V1__Resource *r);

/** replicated_volume_is_member() - true if @node is the primary or the standby. */
bool replicated_volume_is_member(const Swarm__V1__ReplicatedVolume *record, uint64_t node);
/** replicated_volume_is_confirmed() - false from a restore until the nodes have confirmed @record. */
bool replicated_volume_is_confirmed(const struct view *v,
                                    const Swarm__V1__ReplicatedVolume *record);
/** replicated_volume_is_paired() - true if the configuration has two current, connected copies. */
bool replicated_volume_is_paired(const Swarm__V1__ReplicatedVolume *record);
/** replicated_volume_has_failed_on() - true if @node is one of the record's failed_primaries. */
bool replicated_volume_has_failed_on(const Swarm__V1__ReplicatedVolume *record, uint64_t node);
/** replicated_volume_note_failover() - add @node, which has lost the primary role, to those. */
void replicated_volume_note_failover(Swarm__V1__ReplicatedVolume *record, uint64_t node);
/** replicated_volume_state() - the state that users see, such as "protected". Static. */
const char *replicated_volume_state(const struct view *v,
                                    const Swarm__V1__ReplicatedVolume *record);
/** replicated_volume_may_not_fail_over() - true if that state is "pinned" or "unverified". */
bool replicated_volume_may_not_fail_over(const struct view *v,
                                         const Swarm__V1__ReplicatedVolume *record);

/** replicated_volume_check_name() - Return: 0 if a volume can be named @name; SW_E_INVALID. */
[[nodiscard]] int replicated_volume_check_name(const char *name, struct sw_err *err);
/** replicated_volume_parse_size() - read a size such as "50G", and round it up to whole MiB.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int replicated_volume_parse_size(const char *text, uint64_t *bytes,
                                               struct sw_err *err);
/** replicated_volume_parse_options() - the size that the @n driver @options ask for; 0 if they name
 * none. Return: 0; SW_E_INVALID, also for an unknown option. */
[[nodiscard]] int replicated_volume_parse_options(Swarm__V1__Label *const *options, size_t n,
                                                  uint64_t *bytes, struct sw_err *err);

/** replicated_volume_namesake() - a node other than @except that lists a local or a plugin's volume
 * @name, or NULL. It reads all nodes. */
const struct view_node *replicated_volume_namesake(const struct view *v, const char *name,
                                                   uint64_t except);
/** replicated_volume_local_data() - a copy of the local volume @name that has data which no user has given up,
 * even if it is lost or its node does not list it. Return: borrowed; NULL if there is none. */
const Swarm__V1__VolumeCopy *replicated_volume_local_data(const struct view *v, const char *name);
/** replicated_volume_check_network() - Return: 0 if the cluster has an encrypted ingress network, which
 * carries the replication traffic; SW_E_PRECONDITION. */
[[nodiscard]] int replicated_volume_check_network(const struct view *v, struct sw_err *err);

/** replicated_volume_is_lost() - true if @record (may be NULL) is unavailable for another reason than its
 * creation, a move or a conversion. */
bool replicated_volume_is_lost(const Swarm__V1__ReplicatedVolume *record);
/** replicated_volume_mark_replaced() - record that the copies with @id, which the @n @nodes may have, hold
 * data that a user has replaced. They are kept, but not adopted. The marker is a REMOVING record that
 * causes no orders, and lasts while a node may have such a copy. */
void replicated_volume_mark_replaced(const struct view *v, const char *id, uint64_t *nodes,
                                     size_t n, struct txn *x);
/** replicated_volume_is_replaced() - true if the copies with @id have such a marker. */
bool replicated_volume_is_replaced(const struct view *v, const char *id);
/** replicated_volume_is_marker() - true if @r is such a marker. */
bool replicated_volume_is_marker(const Swarm__V1__Resource *r);
/** replicated_volume_rebuild() - make the volume @name start again from the local volume of that name. Its
 * present copies become orphans, and are marked as replaced. */
void replicated_volume_rebuild(const struct view *v, const char *name, struct txn *x);
/** replicated_volumes_reset() - for a cluster that is rebuilt on new machines: forget all copies. Each
 * volume then waits for a local volume of its name, and is converted from that. */
void replicated_volumes_reset(const struct view *v, struct txn *x);

/** key_set_has(), key_set_add() - find @key in the array @v of @n keys, or add it unless it is there. */
bool key_set_has(const uint64_t *v, size_t n, uint64_t key);
void key_set_add(uint64_t **v, size_t *n, uint64_t key);

#endif
