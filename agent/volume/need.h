/* SPDX-License-Identifier: Apache-2.0
 * need.h - keep a prune from deleting the volumes that services need. See "Prunes" in README.md.
 *
 * Loop thread only. */
#ifndef SWARM_AGENT_VOLUME_NEED_H
#define SWARM_AGENT_VOLUME_NEED_H

#include "agent/volume/volume.h"
#include "swarm/v1/volume_need.pb-c.h"

enum volume_swarm_state { VOLUME_SWARM_NONE, VOLUME_SWARM_NO_LEADER, VOLUME_SWARM_CONNECTED };

/** volumes_set_swarm() - @state tells whether the node is in a swarm and has a session. Without it, the node
 * is in none. @arg is borrowed until the next call. */
void volumes_set_swarm(struct volumes *all, enum volume_swarm_state (*state)(void *arg), void *arg);
enum volume_swarm_state volumes_swarm_state(const struct volumes *all);

/** volumes_list_own() - the report for the leader. If not all fit, those that a prune spares come first.
 * Return: release with pb_free(). */
Swarm__V1__OwnVolumes *volumes_list_own(const struct volumes *all);
/** volumes_set_needs() - apply the leader's answer, which is copied. NULL: this leader has given none. */
void volumes_set_needs(struct volumes *all, const Swarm__V1__VolumeNeeds *needs);
/** volumes_note_task() - a task of @service is about to use the named volumes of @c, which exist. */
void volumes_note_task(struct volumes *all, const Swarm__V1__ContainerSpec *c, const char *service);

enum volume_need {
    VOLUME_NOT_NEEDED,
    VOLUME_NEEDED,       /* the leader says so */
    VOLUME_NEED_UNKNOWN, /* a service may need it, and no leader has released it */
    VOLUME_NEED_RESTORED, /* a service needed it before a restore, and the restored cluster has none */
    VOLUME_NEED_LEFT,     /* a service needed it when the node left its swarm */
};
/** volume_need() - whether a service needs @v. Only VOLUME_NOT_NEEDED counts as unused. */
enum volume_need volume_need(const struct volumes *all, const struct volume *v);
/** volume_needed_by() - Return: a service of the node's present cluster that needs the volume @name, by
 * the last answer of a leader; NULL if none is known. Borrowed until the next iteration of the loop. */
const char *volume_needed_by(const struct volumes *all, const char *name);
/** volume_describe_removal() - what is lost if @v is removed, as a sentence in the past tense for a user.
 * Return: release with sw_free(); NULL if no service is known to need it. */
char *volume_describe_removal(const struct volumes *all, const struct volume *v);

#endif
