/* SPDX-License-Identifier: Apache-2.0
 * prefetch.h - announce the requests that later stages will make (cli/client/concurrent/prefetch.h).
 *
 * A missing or needless announcement costs only time. tests/integration/test_round_trips.py counts the result. */
#ifndef SWARM_CLI_DEPLOY_READ_PREFETCH_H
#define SWARM_CLI_DEPLOY_READ_PREFETCH_H

#include "cli/deploy/read/cluster.h"
#include "cli/deploy/read/source.h"

/** prefetch_lists() - what cluster_read(), the checks and the builds read in every mode. */
void prefetch_lists(const struct deploy_source *source, const struct deploy_cluster *cluster);
/** prefetch_project() - what the stages of a project read besides. */
void prefetch_project(const struct deploy_source *source, const struct deploy_cluster *cluster);
/** prefetch_networks() - after cluster_read(), the networks of its services that it lacks, for the diff. */
void prefetch_networks(const struct deploy_cluster *cluster);

#endif
