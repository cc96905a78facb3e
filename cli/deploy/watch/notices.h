/* SPDX-License-Identifier: Apache-2.0
 * notices.h - warn of the files that nodes have kept aside during a deploy. */
#ifndef SWARM_CLI_DEPLOY_WATCH_NOTICES_H
#define SWARM_CLI_DEPLOY_WATCH_NOTICES_H

#include "cli/deploy/read/cluster.h"

/** notices_prefetch() - announce the request of the next notices_read(). */
void notices_prefetch(const struct deploy_cluster *cluster);
/** notices_read() - task ID -> the notices in its status. Return: release with json_decref(). It is
 * empty after an error, because the list of problems has the same warning. */
json_t *notices_read(const struct deploy_cluster *cluster);
/** notices_print() - print the notices that are not in @before on standard error. */
void notices_print(const struct deploy_cluster *cluster, const json_t *before);

#endif
