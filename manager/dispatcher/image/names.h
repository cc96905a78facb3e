/* SPDX-License-Identifier: Apache-2.0
 * names.h - the table of image names, kept in line with what the managers have.
 *
 * How it works: each manager's swarmd tells all its names when its session opens and whenever they
 * may have changed. The leader writes what differs (claims.h). Nothing is queued on the way, so what
 * was given without a leader arrives with the next session. Until it is written, a question is
 * answered as if it were.
 *
 * The table needs SW_LEVEL_NAMES. While it is empty, names are stored only in the managers'
 * descriptions, as by earlier builds. They are rescued from there with the table's first rows, and
 * before they would be lost: when a manager is demoted, removed, or restored on another machine.
 * One loop thread. */
#ifndef SWARM_MANAGER_DISPATCHER_IMAGE_NAMES_H
#define SWARM_MANAGER_DISPATCHER_IMAGE_NAMES_H

#include "manager/leader/proposer.h"
#include "manager/view/level.h"
#include "swarm/v1/dispatcher.pb-c.h"

#define NAMES_MAX 10000

struct uv_loop_s;
struct names; /* opaque */

extern const struct level_feature names_feature;

/** names_new() - all borrowed. Return: 0; -ENOMEM. */
int names_new(struct names **out, struct uv_loop_s *loop, struct view *view,
              struct proposer *proposer, struct sw_err *err);
void names_free(struct names *all);
/** names_lead() - this manager begins or ceases to lead. */
void names_lead(struct names *all, bool leading);

/**
 * names_told() - all names of @node; a worker's are dropped. Before its description is written.
 * @list:    owned; NULL: it told none
 * @opening: with the first message of its session
 */
void names_told(struct names *all, uint64_t node, Swarm__V1__ImageNames *list, bool opening);

/** names_claims() - on the full @name, perhaps none. Return: pb_free(); NULL: memory is gone. */
Swarm__V1__ImageName *names_claims(const struct names *all, const char *name);

#endif
