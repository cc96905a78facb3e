/* SPDX-License-Identifier: Apache-2.0
 * rename.h - keeps a service that was renamed in a stack file from becoming a second writer. Pure.
 *
 * A deploy without --prune leaves the service with the old name running. The tasks of a new service stay pending while a
 * service that has left the file exists and writes to the same directory. The wait ends when that one is removed, or when a
 * deploy has both. */
#ifndef SWARM_MANAGER_VOLUME_RENAME_H
#define SWARM_MANAGER_VOLUME_RENAME_H

#include "common/base/buf.h"
#include "manager/view/txn.h"

/* What a request says about the stack file from which it comes. */
struct rename_file {
    /* From our client: the names of the services that the file lacks, with commas. NULL from other clients. */
    const char *dropped;
    /* Docker's client writes each service of its file, and agent/api/docker_deploy.h gives these requests one
     * number. A service with another Service.deploy is not in the file, or not yet written. 0: there is none. */
    uint64_t deploy;
};

/** rename_begin() - set renamed_from and deploy in @s, which is about to be created. If @s comes from a stack file of Docker's
 * client and has a writable mount, it reads all services. */
void rename_begin(const struct view *v, Swarm__V1__Service *s, struct rename_file file);

/** rename_continue() - likewise in @s, the next version of @was: a service that the file has again
 * is no longer waited for. A removed one stays until the placement changes, because until then @s must
 * not start without its data. An update never begins a wait, because the tasks may already run. */
void rename_continue(const struct view *v, Swarm__V1__Service *s, const Swarm__V1__Service *was,
                     struct rename_file file);

/** rename_end_waits_for() - @file has @s, so end in @x the waits of the services that it has already written. It reads the
 * services that were created after @s. */
void rename_end_waits_for(const struct view *v, const struct view_service *s,
                          struct rename_file file, struct txn *x);

/** rename_waits_for() - true if @s waits for the removal of the service with @key, or has waited until then. */
bool rename_waits_for(const Swarm__V1__Service *s, uint64_t key);

/** rename_holds() - true if the tasks of @s must wait, with the reason and the way out appended to @why. */
bool rename_holds(const struct view *v, const Swarm__V1__Service *s, struct sw_buf *why);

/** rename_next_dropped() - iterate over the existing services of rename_file.dropped, from *@rest = that list.
 * Return: NULL at the end. */
const struct view_service *rename_next_dropped(const struct view *v, const char **rest);
/** rename_is_dropped() - true if the service with @key is in the list @dropped. */
bool rename_is_dropped(const struct view *v, const char *dropped, uint64_t key);

#endif
