/* SPDX-License-Identifier: Apache-2.0
 * messages.h - the codecs of the internal routes of backups. backup_messages.proto has the types.
 *
 * Nodes of different versions exchange these messages, so members may be added but not changed. */
#ifndef SWARM_COMMON_BACKUP_MESSAGES_H
#define SWARM_COMMON_BACKUP_MESSAGES_H

#include "common/backup/manifest.h"
#include "swarm/v1/backup_messages.pb-c.h"

/* Each is for the type of the same name. */
extern const struct codec capture_plan_codec, capture_request_codec, capture_codec;
extern const struct codec room_request_codec, room_reply_codec;
extern const struct codec restore_commit_codec, restore_reply_codec, bind_install_codec;
extern const struct codec backup_image_codec, fetched_image_codec;
/* The members of a ManifestEntry that the leader knows. */
extern const struct codec known_volume_codec;

/** backup_add_entry() - append an entry with a copy of @name to a list. Return: the entry, borrowed. */
Swarm__V1__ManifestEntry *backup_add_entry(size_t *n, Swarm__V1__ManifestEntry ***list,
                                           const char *name);
/** capture_plan_exclude() - append to the excluded volumes. The strings are copied. */
void capture_plan_exclude(Swarm__V1__CapturePlan *plan, const char *name, const char *cause,
                          const char *reason);
/** capture_group_remove() - free the name at the index @i and close the gap. */
void capture_group_remove(Swarm__V1__CaptureGroup *group, size_t i);
/** capture_volume() - the volume @name, borrowed; one with zero values if there is none. */
const Swarm__V1__CapturedVolume *capture_volume(const Swarm__V1__Capture *capture,
                                                const char *name);
/** restore_commit_add() - append the volume @name with the labels of @item, which may be NULL.
 * Return: the volume, borrowed. */
Swarm__V1__RestoreCommitVolume *restore_commit_add(Swarm__V1__RestoreCommit *commit,
                                                   const char *name,
                                                   const Swarm__V1__ManifestEntry *item);
/** restore_reply_find() - the committed volume @name, borrowed; NULL if there is none or @reply is NULL. */
const Swarm__V1__CommittedVolume *restore_reply_find(const Swarm__V1__RestoreReply *reply,
                                                     const char *name);

#endif
