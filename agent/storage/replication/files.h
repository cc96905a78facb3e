/* SPDX-License-Identifier: Apache-2.0
 * files.h - the record, the position and the note of a copy. These functions block, and may run on any thread. */
#ifndef SWARM_AGENT_STORAGE_REPLICATION_FILES_H
#define SWARM_AGENT_STORAGE_REPLICATION_FILES_H

#include "agent/storage/replication/drbd/device.h"
#include "common/base/strs.h"
#include "swarm/v1/replica_files.pb-c.h"

#define REPLICA_DIR      "replicated" /* below both the state directory and the run directory */
#define REPLICA_ID_CHARS 16

bool replica_id_is_valid(const char *id);
/** replica_ids() - add the ids of the copies below @root to the sorted list @ids. */
void replica_ids(const char *root, struct sw_strs *ids);
/** replica_device_init() - set the name and the directories of the copy @id, and nothing else. */
void replica_device_init(struct drbd_device *d, const char *state_dir, const char *run_dir,
                         const char *id);

/** replica_record_load() - replace the owned *@record by the stored one, if that is valid and has a higher
 * sequence number. A stored record has an order with a config. Return: 0, also if there is none; -errno. */
[[nodiscard]] int replica_record_load(const struct drbd_device *d,
                                      Swarm__V1__ReplicaRecord **record, struct sw_err *err);
/** replica_record_store() - advance the sequence number and store @record atomically and durably. Only the
 * first call needs free space. Return: 0; -errno, after which either version may be on the disk. */
[[nodiscard]] int replica_record_store(const struct drbd_device *d,
                                       Swarm__V1__ReplicaRecord *record, struct sw_err *err);

#define REPLICA_POSITIONS 4

/* How much the connection of a pairing had carried. The disk has at least the writes that were acknowledged
 * until then. */
struct replica_position {
    uint64_t pairing;                /* 0: unknown */
    uint64_t kib[REPLICA_POSITIONS]; /* the latest different values, the newest first */
};

/** replica_position_advance() - update @position from drbd_status.network_kib. It does no I/O. */
void replica_position_advance(struct replica_position *position, uint64_t pairing,
                              uint64_t network_kib);

/** replica_position_load() - Return: zeros if none is stored, or it is unreadable. */
struct replica_position replica_position_load(const struct drbd_device *d);
/** replica_position_store() - overwrite it in place, durably. Return: 0; -errno. */
[[nodiscard]] int replica_position_store(const struct drbd_device *d,
                                         struct replica_position position, struct sw_err *err);

/** replica_note_load() - read the note, and set the minor and the port of @d from it. Return: the note,
 * which is empty if there is none. It needs no release. */
Swarm__V1__ReplicaNote replica_note_load(struct drbd_device *d);
/** replica_note_store() - the run directory is in memory, so the event loop may call it. Return: 0;
 * -errno. */
[[nodiscard]] int replica_note_store(const struct drbd_device *d,
                                     const Swarm__V1__ReplicaNote *note, struct sw_err *err);

/** replica_image_size() - set @bytes to the size of the image, or to 0 if a file is missing. It is left as
 * it is if the disk fails. */
void replica_image_size(const struct drbd_device *d, uint64_t *bytes);

#endif
