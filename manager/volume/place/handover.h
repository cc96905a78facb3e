/* SPDX-License-Identifier: Apache-2.0
 * handover.h - passes the folders of a removed service to the service of its stack that mounts the same path. Pure.
 *
 * A volume has one home, so any service that names it finds the data. A path of the host exists on each machine, and
 * constraints may keep two services with that path apart. The stack's data must not be lost in that way: if "db" has
 * written to /srv/db on node2 and becomes "pg" with a constraint to node1, "pg" waits for the folder on node2. */
#ifndef SWARM_MANAGER_VOLUME_PLACE_HANDOVER_H
#define SWARM_MANAGER_VOLUME_PLACE_HANDOVER_H

#include "manager/volume/batch.h"

/** handover_is_successor() - true if @next takes over a directory to which @old writes: it has the same mode, and so the same
 * slot numbers, and either does not exist yet or waits for the removal of @old. */
bool handover_is_successor(const struct view *v, const Swarm__V1__ServiceSpec *next,
                           const Swarm__V1__Service *old);
/** handover_folders() - add @next to the users of the written folders that both it and @old have. It is then tied to them as
 * @old was, whatever its constraints are and whoever else uses that path. A slot that has a home keeps it. Of paths that
 * contain the slot number, only those of the present replicas are passed on. */
void handover_folders(struct volume_batch *b, const struct view_service *old,
                      const Swarm__V1__ServiceSpec *next);
/** handover_may_follow() - true if a deploy of the stack that has a claim of the removed service @former has yet to write all
 * services. It reads all stacks. */
bool handover_may_follow(const struct view *v, const char *former);

/**
 * handover_home() - the home of a folder for a task of @s, if a service was removed in another way than by a revision
 * @record:  of the folder; may be NULL
 * @key:     volume_slot_key() of the task
 * @allowed: the home that it has, or that its constraints allow; may be NULL
 *
 * Return: @allowed if the stack uses that; otherwise a home with data whose users in the stack are gone; otherwise @allowed.
 */
const Swarm__V1__VolumeCopy *handover_home(const struct view *v, const struct view_service *s,
                                           const Swarm__V1__Volume *record, uint64_t key,
                                           const Swarm__V1__VolumeCopy *allowed);

#endif
