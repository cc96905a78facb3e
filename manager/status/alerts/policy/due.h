/* SPDX-License-Identifier: Apache-2.0
 * due.h - collect the earliest time at which a decision changes by itself. Pure.
 *
 * All times in this folder are milliseconds since 1970. A due time of 0 means never. */
#ifndef SWARM_MANAGER_STATUS_ALERTS_POLICY_DUE_H
#define SWARM_MANAGER_STATUS_ALERTS_POLICY_DUE_H

#include <stdbool.h>
#include <stdint.h>

#define ALERT_NEVER INT64_MAX

/** alert_note_due() - lower @due_ms to @at_ms, unless that is 0 or ALERT_NEVER. */
static inline void alert_note_due(int64_t *due_ms, int64_t at_ms)
{
    if (at_ms != 0 && at_ms != ALERT_NEVER && (*due_ms == 0 || at_ms < *due_ms))
        *due_ms = at_ms;
}

/** alert_is_due() - true if @at_ms has been reached. Otherwise it is noted in @due_ms. */
static inline bool alert_is_due(int64_t at_ms, int64_t now_ms, int64_t *due_ms)
{
    if (at_ms > now_ms)
        alert_note_due(due_ms, at_ms);
    return at_ms <= now_ms;
}

#endif
