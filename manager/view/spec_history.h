/* SPDX-License-Identifier: Apache-2.0
 * spec_history.h - the numbered specifications of a service, for "service history" and
 * "service rollback --to". Pure.
 *
 * How it works. Service.spec_history has one entry for each change, ending with the current
 * specification. An update that changes nothing adds none, and consecutive changes of the number of
 * replicas share one, so that they do not displace the others. Numbers increase and are not reused.
 *
 * The stored list is empty until the first change, and lacks the changes that a leader of an earlier
 * build has made. spec_history_complete() derives what it can from the service.
 *
 * This is not Service.history, which has the specifications of existing tasks. */
#ifndef SWARM_MANAGER_VIEW_SPEC_HISTORY_H
#define SWARM_MANAGER_VIEW_SPEC_HISTORY_H

#include "common/base/err.h"
#include "swarm/v1/objects.pb-c.h"

/* The oldest entries are dropped beyond either limit. Every write of a service includes them. */
#define SPEC_HISTORY_ENTRIES 10
#define SPEC_HISTORY_BYTES   (64 * 1024)

#define SPEC_ACTION(x) SWARM__V1__SPEC_CHANGE__ACTION__##x

/** spec_history_complete() - make the history of @s, a copy that may be changed, end with its current
 * specification. */
void spec_history_complete(Swarm__V1__Service *s);

/**
 * spec_history_record() - add the change from @was to @edit, a copy of it with a new specification
 * @change: copied. UPDATE is recorded as SCALE where that applies, and the entry that a rollback
 *          has restored is looked up unless it is given.
 */
void spec_history_record(Swarm__V1__Service *edit, const Swarm__V1__Service *was,
                         const Swarm__V1__SpecChange *change);

/** spec_history_spec() - the specification of entry @i of the complete history of @s.
 * Return: a copy for pb_free(); NULL if the entry is malformed. */
Swarm__V1__ServiceSpec *spec_history_spec(const Swarm__V1__Service *s, size_t i);

/** spec_history_origin() - the creation or update that introduced the specification which @s had at
 * @at_ns. Rollbacks are followed to what they restored; scaling, restarts and new content are skipped.
 * Return: borrowed; NULL if the entry is not stored. */
const Swarm__V1__SpecHistoryEntry *spec_history_origin(const Swarm__V1__Service *s, uint64_t at_ns);

/** spec_history_find() - the earlier specification of @s with @number. @out: returned, pb_free().
 * Return: 0; SW_E_NOT_FOUND; SW_E_CONFLICT if that is the current one; SW_E_CORRUPT. */
[[nodiscard]] int spec_history_find(const Swarm__V1__Service *s, uint64_t number,
                                    Swarm__V1__ServiceSpec **out, struct sw_err *err);

#endif
