/* SPDX-License-Identifier: Apache-2.0
 * survival.h - tell whether the stack survives the loss of a machine, if a deploy has changed that.
 *
 * A *survival* is an element of Stacks.Survival in GET /status, where "swarm status" always shows it. */
#ifndef SWARM_CLI_DEPLOY_WATCH_SURVIVAL_H
#define SWARM_CLI_DEPLOY_WATCH_SURVIVAL_H

#include "cli/deploy/read/cluster.h"

/** survival_prefetch() - announce the request of survival_read(). */
void survival_prefetch(const struct deploy_cluster *cluster);
/** survival_read() - that of the deployed revision. Return: release with json_decref(); NULL if the deploy is to print
 * the line in any case: no revision works, --replicate is typed or has not reached its aim, or the request has failed. */
json_t *survival_read(const struct deploy_cluster *cluster);
/** survival_note_ties() - a task may first write after its deploy has ended, so no deploy has named that path. Such paths
 * are removed from the "Ties" of @survival, which may be NULL, and thus count as news.
 * Return: the digest that the stack is to remember as "Ties" in its inputs, or NULL; release with sw_free(). */
char *survival_note_ties(const struct deploy_cluster *cluster, json_t *survival);
/** survival_is_news() - whether @after says something that @before, which may be NULL, did not. Pure. */
bool survival_is_news(const json_t *before, const json_t *after);
/** survival_print() - print a line for the "Survival" and "Time" of @result, after one for the paths that tie a service and did not
 * in @before, which may be NULL. */
void survival_print(const json_t *before, const json_t *result);

#endif
