/* SPDX-License-Identifier: Apache-2.0
 * problems.h - derive the current problems from the cluster state. Pure.
 *
 * A problem is identified by its "kind", a code of common/rules/problem_kinds.h, and the "key" of its
 * node, service, resource or cluster. That is 0 for a problem that a manager knows only of itself. It
 * has a "name" and "since" (ms), and where available an "error" and the "exit" code of a task. While a
 * problem is pending, it has "until" (ms). Some kinds have further members:
 *
 *   down, node-left  moved: its replicas that have a task on another node; running: those of them that
 *            run; pending: its replicas whose new task has no node
 *   loop     failures: their total; last: the latest, in ms; completed: 1 if that was an exit with 0
 *   failed   run: when the failed run of a job with a schedule started, in ms
 *   loop, failed, waiting, volume
 *            count and replicas, which lists slots, or node keys for a global service
 *   all of a service that has loop, failed or waiting
 *            unavailable: 1 if by its verdict no replica is available, other than in a crash loop */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_PROBLEMS_H
#define SWARM_MANAGER_STATUS_PROBLEMS_PROBLEMS_H

#include <jansson.h>

#include "manager/status/problems/failures.h"

#define PROBLEMS_MAX          200  /* errors take precedence, then problems of nodes */
#define PROBLEMS_REPLICAS_MAX 500  /* replicas listed in one problem */
#define PROBLEMS_GRACE_MS     3000 /* an election, or a wait for a replacement, may take this long */
#define PROBLEMS_ERROR_MAX    1024 /* bytes */

#define PROBLEMS_SLICE_STEPS 4096 /* objects that one call of problems_find() examines */
#define PROBLEMS_MORE        1

struct problems; /* opaque */

/** problems_new() - @v and @failures are borrowed. */
struct problems *problems_new(const struct view *v, struct failures *failures);
void problems_free(struct problems *p); /* NULL is legal */
/** problems_note() - look at one applied change, after failures_add(). It must get the changes
 * of all kinds of object, and searches nothing. */
void problems_note(struct problems *p, const struct view_change *c);
/** problems_note_commit() - after the changes of a transaction: note when the conditions of cluster.h begin
 * and end. An owner that searches after each change need not call it. */
void problems_note_commit(struct problems *p);
/** problems_reset() - everything was replaced: the next round searches all objects. */
void problems_reset(struct problems *p);
/**
 * problems_find() - do one slice of bringing the problems up to date
 * @cut_ms: since when there has been no leader; 0 if there is one
 * @out:    set to an array of all problems, to release with json_decref(), when a round ends;
 *          otherwise to NULL, which includes the case that nothing can have changed
 *
 * Return: 0; PROBLEMS_MORE if the round is not finished.
 */
[[nodiscard]] int problems_find(struct problems *p, int64_t now_ms, int64_t cut_ms, json_t **out);
/** problems_set_unwritable() - this manager has been unable to store changes since @since_ms, because of
 * @error, which is copied. 0 means that it can. */
void problems_set_unwritable(struct problems *p, int64_t since_ms, const char *error);
/** problems_are_truncated() - true if the last result may lack problems, because there are many. */
bool problems_are_truncated(const struct problems *p);
/** problems_is_dirty() - true if a change since the start of the last round needs another one. */
bool problems_is_dirty(const struct problems *p);
/** problems_may_omit() - true if the result may lack a problem of @r, because its type has many. */
bool problems_may_omit(const struct problems *p, const Swarm__V1__Resource *r);
/** problems_due_ms() - after a round: the time from which another one is needed even if the state
 * does not change any more; 0 for never. */
int64_t problems_due_ms(const struct problems *p);

#endif
