/* SPDX-License-Identifier: Apache-2.0
 * hooks.h - run the commands of swarm.backup.before and swarm.backup.after, one container at a time.
 *
 * The first command may lock an application, so the second must follow whatever happens. It is therefore
 * written to the container's bundle beforehand, where the next swarmd finds it. node_backup.hooks is set from
 * hooks_run_before() or hooks_recover() until the last "after" command has ended. */
#ifndef SWARM_AGENT_API_BACKUP_HOOKS_H
#define SWARM_AGENT_API_BACKUP_HOOKS_H

#include "agent/api/backup/priv.h"
#include "common/base/strs.h"

/** Called once, on the loop, never inside the call that takes it. @err: the first failure, or NULL. */
typedef void hooks_done(void *arg, const struct sw_err *err);

/** hooks_run_before() - run the "before" commands of the running writers of the volumes @names, until one
 * fails. @b->hooks must be NULL, and hooks_run_after() must follow. */
void hooks_run_before(struct node_backup *b, const struct sw_strs *names, hooks_done *done,
                      void *arg);

/** hooks_run_after() - kill a running "before" command, and run all "after" commands that are due. It may be
 * called again. @done replaces any earlier callback; if it is NULL, a failure is logged. */
void hooks_run_after(struct node_backup *b, hooks_done *done, void *arg);

/** hooks_recover() - run the "after" commands that are noted in the bundles. */
void hooks_recover(struct node_backup *b);
/** hooks_stop() - leave the remaining commands to the next swarmd. No callback follows. */
void hooks_stop(struct node_backup *b);

#endif
