/* SPDX-License-Identifier: Apache-2.0
 * record.h - the labels and the identity of a volume as a backup stores them: a VolumeRecord in base64. Pure. */
#ifndef SWARM_AGENT_API_BACKUP_RECORD_H
#define SWARM_AGENT_API_BACKUP_RECORD_H

#include "common/base/err.h"
#include "swarm/v1/volume.pb-c.h"

struct volume_replica;

/** backup_record_of_replica() - a record with the labels of @v, which it borrows. */
Swarm__V1__VolumeRecord backup_record_of_replica(const struct volume_replica *v);

/** backup_record_encode() - @record with @identity, which may be NULL. Return: release with sw_free(). */
char *backup_record_encode(const Swarm__V1__VolumeRecord *record,
                           Swarm__V1__VolumeIdentity *identity);

/** backup_record_decode() - decode @text, which another node has written. @out: returned; release with
 * pb_free(). Return: 0; SW_E_INVALID. */
int backup_record_decode(const char *text, Swarm__V1__VolumeRecord **out, struct sw_err *err);

#endif
