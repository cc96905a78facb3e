/* SPDX-License-Identifier: Apache-2.0
 * rename.h - keeps a service that was renamed in a stack file from becoming a second writer. Pure.
 *
 * A deploy without --prune leaves the service with the old name running. The tasks of a new service stay pending while a
 * service that has left the file exists and writes to the same directory. A job, or a service in an inactive profile of a
 * project, holds only one with the same command and image name.
 *
 * Our client says which services have left its file. Docker's does not, but it updates every service of the file. Only
 * for that client, a service of the same stack is presumed to have left if it has the same command and image name, and
 * nobody has changed it within RENAME_DEPLOY_NS before the new one is created, or updates it within that time afterwards.
 *
 * A @dropped argument is a list of service names with commas, or NULL if the client has sent none. */
#ifndef SWARM_MANAGER_VOLUME_RENAME_H
#define SWARM_MANAGER_VOLUME_RENAME_H

#include "common/base/buf.h"
#include "common/base/time.h"
#include "manager/volume/batch.h"

#define RENAME_DEPLOY_NS (300 * SW_NS_PER_S) /* the longest deploy that is expected */

/** rename_begin() - set renamed_from in @s, which is about to be created. If @dropped is NULL and @s is in a
 * stack and has a writable mount, it reads all services. */
void rename_begin(const struct view *v, Swarm__V1__Service *s, const char *dropped, int64_t now_ns);

/** rename_continue() - set renamed_from in @s, the next version of @was: a service that the file has again
 * is no longer waited for. A removed one stays until the placement changes, because until then @s must
 * not start without its data. An update never begins a wait, because the tasks may already run. */
void rename_continue(const struct view *v, Swarm__V1__Service *s, const Swarm__V1__Service *was,
                     const char *dropped);

/** rename_next_released() - iterate over the services whose presumed wait for @s ends with its update to @next,
 * from @previous = NULL. A forced update or a scaling to zero is not part of a deploy. It reads the services that were
 * created within RENAME_DEPLOY_NS. Return: NULL at the end. */
const struct view_service *rename_next_released(const struct view *v, const struct view_service *s,
                                                const Swarm__V1__ServiceSpec *next, int64_t now_ns,
                                                const struct view_service *previous);
/** rename_note_update() - end those waits in @x. */
void rename_note_update(const struct view *v, const struct view_service *s,
                        const Swarm__V1__ServiceSpec *next, int64_t now_ns, struct txn *x);

/** rename_position() - the index of @key in s->renamed_from; n_renamed_from if it is absent. */
size_t rename_position(const Swarm__V1__Service *s, uint64_t key);

/** rename_holds() - true if the tasks of @s must wait, with the reason and the way out appended to @why. */
bool rename_holds(const struct view *v, const Swarm__V1__Service *s, struct sw_buf *why);

/** rename_is_successor() - true if @next takes over a directory to which @old writes: it has the same mode, and so the same
 * slot numbers, and either does not exist yet or waits for the removal of @old. */
bool rename_is_successor(const struct view *v, const Swarm__V1__ServiceSpec *next,
                         const Swarm__V1__Service *old);
/** rename_pass_folders() - add @next to the users of the written folders that both it and @old have. It is then tied to them as
 * @old was, whatever its constraints are and whoever else uses that path. A slot that has a home keeps it. Of paths that
 * contain the slot number, only those of the present replicas are passed on. */
void rename_pass_folders(struct volume_batch *b, const struct view_service *old,
                         const Swarm__V1__ServiceSpec *next);
/** rename_has_placed_task() - true if an existing task of @s has a node. False for a service whose tasks were deleted. */
bool rename_has_placed_task(const struct view_service *s);

/** rename_is_of_stack() - true if the service @name is in the stack of @s, or was removed and has a claim there. */
bool rename_is_of_stack(const struct view *v, const Swarm__V1__Service *s, const char *name);
/** rename_may_continue() - true if @s may have the data of the service @former: it has waited for one, or @former is of
 * its stack. A deploy removes the old service first, so then renamed_from is empty. */
bool rename_may_continue(const struct view *v, const Swarm__V1__Service *s, const char *former);
/** rename_may_follow() - true if a deploy of the stack of the removed service @former has yet to write all services. */
bool rename_may_follow(const struct view *v, const char *former);

/** rename_next_dropped() - iterate over the existing services of a @dropped list, from *@rest = @dropped.
 * Return: NULL at the end. */
const struct view_service *rename_next_dropped(const struct view *v, const char **rest);
/** rename_is_dropped() - true if the service with @key is in the list @dropped. */
bool rename_is_dropped(const struct view *v, const char *dropped, uint64_t key);

#endif
