/* SPDX-License-Identifier: Apache-2.0
 * outages.h - since when a replica has had no healthy task. Pure.
 *
 * Usually its tasks show that. But the store deletes old tasks, so a replica gets a record when a task
 * ends without ever having been healthy. Every manager keeps these records, not only the leader. After
 * a restart they are rebuilt from the stored tasks, which at worst begins the count again. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_OUTAGES_H
#define SWARM_MANAGER_STATUS_PROBLEMS_VERDICT_OUTAGES_H

#include "common/rules/service/verdict.h"
#include "manager/status/problems/failures.h"

#define OUTAGE_LIMIT_MS 600000

/** outages_note() - update @f->outages for a change of a task of the service @s. @before is NULL for a
 * task that is new or is being recounted, and @after for one that is deleted. */
void outages_note(struct failures *f, const struct view_service *s, const Swarm__V1__Task *before,
                  const Swarm__V1__Task *after);
/** outages_forget() - drop the records of the service with the key @service. */
void outages_forget(struct failures *f, uint64_t service);
/** outages_set_times() - set unavailable_ms and deadline_ms of @in, which describes @t. A job has none. */
void outages_set_times(const struct failures *f, const struct view_task *t,
                       struct sw_verdict_task *in);

#endif
