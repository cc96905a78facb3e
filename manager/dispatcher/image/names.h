/* SPDX-License-Identifier: Apache-2.0
 * names.h - the cluster's table of image names (tags), kept in sync with the images on the
 * managers.
 *
 * How it works. The swarmd of each manager reports all its names when its session opens and
 * whenever they may have changed. The leader writes the differences (claims.h). Reports are
 * complete rather than queued, so a name that was assigned while there was no leader arrives with
 * the next session. Lookups already reflect reports that have not been written yet.
 *
 * Everything runs on the loop thread. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_NAMES_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_NAMES_H

#include "manager/leader/proposer.h"
#include "manager/view/view.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define NAMES_MAX 10000

struct uv_loop_s;
struct names; /* opaque */

/** names_new() - all arguments are borrowed. */
struct names *names_new(struct uv_loop_s *loop, struct view *view, struct proposer *proposer);
void names_free(struct names *all);
/** names_lead() - this manager has gained or lost the leadership. */
void names_lead(struct names *all, bool leading);

/**
 * names_on_report() - handle a report of all image names on @node. Reports from workers are ignored.
 * @list:    owned; NULL if the node sent none
 * @opening: true for the first message of a session
 */
void names_on_report(struct names *all, uint64_t node, Swarm__V1__ImageNames *list, bool opening);

/** names_claims() - the claims on the fully qualified @name; there may be none.
 * Return: a row to release with pb_free(). */
Swarm__V1__ImageName *names_claims(const struct names *all, const char *name);

#endif
