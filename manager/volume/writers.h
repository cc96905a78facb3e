/* SPDX-License-Identifier: Apache-2.0
 * writers.h - find the data of a slot by the list of writers that a node stores with each copy. This covers
 * runs that the record lacks, because they were never reported or a restore has lost them. Pure.
 *
 * Private to this folder. Arguments are borrowed. */
#ifndef SWARM_MANAGER_VOLUME_WRITERS_H
#define SWARM_MANAGER_VOLUME_WRITERS_H

#include "manager/volume/record.h"

/* Higher slots are stored only in volumes that are named after the slot. */
#define VOLUME_WRITER_SLOT_MAX 64

/** volume_writer_hash() - the VolumeWriter.slot_hash of @slot. Never 0. */
uint32_t volume_writer_hash(struct volume_slot slot);
/** volume_writers_identity_on() - the identity that the node with the key @node reports for the volume @name,
 * or NULL. */
const Swarm__V1__VolumeIdentity *volume_writers_identity_on(const struct view *v, const char *name,
                                                            uint64_t node);
/** volume_writer_epoch() - the epoch of the last run with @identity by the slot with @slot_hash, or by any slot
 * if that is 0. @record and @identity may be NULL. Return: 0 if there was none since the last "volume use". */
uint64_t volume_writer_epoch(const Swarm__V1__Volume *record,
                             const Swarm__V1__VolumeIdentity *identity, uint32_t slot_hash);
/** volume_writers_have_service() - true if a replica of @service has written to @identity, which may be NULL. */
bool volume_writers_have_service(const Swarm__V1__VolumeIdentity *identity, const char *service);
/** volume_writers_include() - false if @identity is known to lack a run that @part has. */
bool volume_writers_include(const Swarm__V1__VolumeIdentity *identity,
                            const Swarm__V1__VolumeIdentity *part);
/** volume_writers_is_superseded() - true if a user has given up what a task with @epoch wrote outside
 * @bound, the current copy of its slot. */
bool volume_writers_is_superseded(const Swarm__V1__Volume *record,
                                  const Swarm__V1__VolumeCopy *bound, uint64_t epoch);
/** volume_writers_bind() - bind @slot to @copy, which has its data and is not its current copy. */
void volume_writers_bind(Swarm__V1__Volume *record, Swarm__V1__VolumeCopy *copy,
                         struct volume_slot slot, int64_t now_ns);
/** volume_writers_is_tentative() - true if @slot is bound to @bound because of a run that a restore has lost, and no
 * task has been placed there since. A copy with a later run then takes its place. */
bool volume_writers_is_tentative(const struct view *v, const Swarm__V1__VolumeCopy *bound,
                                 struct volume_slot slot);
/** volume_writers_is_only_assigned() - true if the cluster was restored, and @slot has certainly not run with its copy
 * @bound, which no user has supplied. Only other slots have then used that copy. It reads the tasks of the node. */
bool volume_writers_is_only_assigned(const struct view *v, const Swarm__V1__Volume *record,
                                     const Swarm__V1__VolumeCopy *bound, struct volume_slot slot);
/** volume_writers_reconcile() - mark the copies of @record, which is being edited, as diverged if one of
 * their writers is bound to another copy. */
void volume_writers_reconcile(const struct view *v, Swarm__V1__Volume *record, int64_t now_ns);

#endif
