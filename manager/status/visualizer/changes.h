/* SPDX-License-Identifier: Apache-2.0
 * changes.h - what changed last, newest behind. Pure.
 *
 * How it works: every applied change of the view is looked at; what a person wants to hear of
 * becomes an entry. A task on its way through its states has one entry that moves to the end and
 * keeps where it came from ("new -> running"), so that a large deployment does not push everything
 * else out. At most CHANGES_MAX entries are kept; a change costs one look through them. After a
 * snapshot, or at start, the list is completed from the times that the tasks carry.
 *
 * Failures of one service that are at most FAILURES_WINDOW_MS apart share an entry, which counts
 * them. From the second on, that entry also takes all other changes of the replicas that have failed,
 * so a crash loop has one entry however many replicas it involves. Exits with 0 that are followed by a
 * restart share the entry in the same way, even if they are too slow to be a problem.
 *
 * An entry as JSON: seq, id (seq of its beginning: a continued entry keeps it), at (ms), kind
 * ("task"|"service"|"node"), key, service (key, of a task), name, node (key), from, to, error,
 * failures and exits (the numbers of failures and of such exits with 0, if the entry has any). */
#ifndef SWARM_MANAGER_STATUS_VISUALIZER_CHANGES_H
#define SWARM_MANAGER_STATUS_VISUALIZER_CHANGES_H

#include <jansson.h>

#include "manager/status/problems/failures.h"

#define CHANGES_MAX      64
#define CHANGES_MERGE_MS 60000 /* a task's entry is continued for so long */

struct changes; /* opaque */

/** changes_new() - @failures: borrowed; it must see each change first. */
struct changes *changes_new(const struct failures *failures);
void changes_free(struct changes *c);
/** changes_add() - look at one applied change. @now_ms: for a deletion, which carries no time. */
void changes_add(struct changes *c, const struct view *v, const struct view_change *change,
                 int64_t now_ms);
/** changes_leader() - another node leads; nothing is noted when no node has that Raft id. */
void changes_leader(struct changes *c, const struct view *v, uint64_t raft_id, int64_t now_ms);
/** changes_reset() - everything was replaced: add the tasks that changed after the newest entry. */
void changes_reset(struct changes *c, const struct view *v);
/** changes_last() - number of the newest entry, 0: none yet. Numbers only grow. */
uint64_t changes_last(const struct changes *c);
/** changes_json() - entries with a number above @after, oldest first. json_decref(). */
json_t *changes_json(const struct changes *c, uint64_t after);
/** changes_ids() - Return: the ids of all entries, for json_decref(), if one was merged into another
 * after number @after; otherwise NULL. */
json_t *changes_ids(const struct changes *c, uint64_t after);
/** changes_clear() - remove all entries. */
void changes_clear(struct changes *c);
/** changes_restore() - add the entries of @saved (borrowed), a result of changes_json(), with new
 * numbers. Return: 0; SW_E_CORRUPT, and some may have been added. */
[[nodiscard]] int changes_restore(struct changes *c, const json_t *saved);

#endif
