/* SPDX-License-Identifier: Apache-2.0
 * entry.h - build and read one element of a list of problems. Pure. problems.h describes its members. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_ENTRY_H
#define SWARM_MANAGER_STATUS_PROBLEMS_ENTRY_H

#include <stdint.h>

#include <jansson.h>

#include "common/rules/problem_kinds.h"

/* How long a reboot, or other work on a drained node, may take before it is a problem. */
#define PROBLEM_MAINTENANCE_MS 1800000

/** problem_add() - append a problem of the kind with @code, which must be in the table. @name is copied.
 * Return: the problem, borrowed from @list. */
json_t *problem_add(json_t *list, const char *code, uint64_t key, const char *name,
                    int64_t since_ms);
/** problem_defer() - make @problem pending if @until_ms is after @now_ms, and then lower @due_ms to it. */
void problem_defer(json_t *problem, int64_t until_ms, int64_t now_ms, int64_t *due_ms);
/** problem_note_due() - lower @due_ms to @at_ms. In both, 0 means never. */
void problem_note_due(int64_t *due_ms, int64_t at_ms);
/** problem_has_come() - Return: true if @now_ms has reached @at_ms. Otherwise it is noted in @due_ms. */
bool problem_has_come(int64_t at_ms, int64_t now_ms, int64_t *due_ms);

const struct sw_problem_kind *problem_kind(const json_t *problem); /* never NULL */
bool problem_is_pending(const json_t *problem);
bool problem_is_error(const json_t *problem); /* false while it is pending */

#endif
