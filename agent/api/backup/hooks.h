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

/** hooks_check_none_skipped() - in the callback of hooks_run_before(). Return: 0; SW_E_PRECONDITION if a command
 * has run nowhere, because its container should be running and is not. */
[[nodiscard]] int hooks_check_none_skipped(const struct node_backup *b, struct sw_err *err);

/** hooks_run_after() - kill a running "before" command, and run all "after" commands that are due. It may be
 * called again. @done replaces any earlier callback; if it is NULL, a failure is logged. */
void hooks_run_after(struct node_backup *b, hooks_done *done, void *arg);

/** hooks_recover() - run the "after" commands that are noted in the bundles. */
void hooks_recover(struct node_backup *b);
/** hooks_stop() - leave the remaining commands to the next swarmd. No callback follows. */
void hooks_stop(struct node_backup *b);

/* For all commands in labels. */
/** hooks_find_sandbox() - Return: NULL unless the container @id is running. */
struct container *hooks_find_sandbox(const struct agent_api *a, const char *id);
/** hooks_parse_command() - as in a Dockerfile, a JSON array of strings runs without a shell. @argv must be empty. */
void hooks_parse_command(const char *command, struct sw_strs *argv);
/** hooks_keep_output() - append to @tail, which keeps the end of the output as one line, for a message. */
void hooks_keep_output(struct sw_buf *tail, const uint8_t *p, size_t len);

#endif
