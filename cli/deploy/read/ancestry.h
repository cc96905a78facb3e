/* SPDX-License-Identifier: Apache-2.0
 * ancestry.h - whether a checkout is older than what a stack runs. Pure.
 *
 * A stale clone and a shallow one lack the running commit, so Git cannot tell. The stack's "Inputs" therefore have
 *
 *   "Ancestry": {"Commits": [commit], "Time": seconds, "Branch": name}
 *
 * about its last deploy from Git, with the forms of cli/project/checkout.h: first that commit, and then its ancestors.
 * Clusters store this format. */
#ifndef SWARM_CLI_DEPLOY_READ_ANCESTRY_H
#define SWARM_CLI_DEPLOY_READ_ANCESTRY_H

#include "cli/base/js.h"
#include "cli/project/checkout.h"

/* What Git says of HEAD and the running commit. */
enum ancestry_answer : uint8_t { ANCESTRY_UNKNOWN, ANCESTRY_OLDER, ANCESTRY_NOT_OLDER };

/** ancestry_has() - whether @commit, which need not be abbreviated, is among the commits of @c. */
bool ancestry_has(const struct project_checkout *c, const char *commit);
/** ancestry_is_older() - @record: as in record.h. */
bool ancestry_is_older(const json_t *record, const struct project_checkout *c,
                       enum ancestry_answer git);
/** ancestry_remember() - "Ancestry" after a deploy of @c. @known: the stored one, or NULL.
 * Return: release with json_decref(); NULL if there is nothing to store. */
json_t *ancestry_remember(const json_t *known, const struct project_checkout *c);

#endif
