/* SPDX-License-Identifier: Apache-2.0
 * skew.h - which version of swarm may be installed in a cluster, and when deploys must wait. Pure.
 *
 * The rules are those of common/rules/node/release.h, applied to the versions that the API shows.
 * @nodes is the borrowed answer to GET /nodes, or NULL for a new cluster. @cluster is that of GET /swarm,
 * or NULL. All releases after this client's count as the next one, so the client can install them.
 * Every check returns 0, or SW_E_PRECONDITION with what to do. */
#ifndef SWARM_CLI_PROVISION_SKEW_H
#define SWARM_CLI_PROVISION_SKEW_H

#include "cli/base/js.h"
#include "common/base/err.h"

/** skew_is_over() - true if @cluster has this client's release or a later one on every node. */
bool skew_is_over(const json_t *cluster);
/** skew_is_upgrade() - true if going from the version @from to @to brings this client's release. */
bool skew_is_upgrade(const char *from, const char *to);
/** skew_check_deploy() - check that every node has this client's release. */
[[nodiscard]] int skew_check_deploy(const json_t *nodes, struct sw_err *err);
/** skew_check_node() - check that @version works with @who, which runs the version @running. */
[[nodiscard]] int skew_check_node(const char *who, const char *running, const char *version,
                                  struct sw_err *err);
/** skew_check_package() - check that the cluster would accept a node with @version, and that this works
 * with every node that is not down. */
[[nodiscard]] int skew_check_package(const json_t *nodes, const json_t *cluster,
                                     const char *version, struct sw_err *err);
/** skew_check_machine() - likewise for a machine on which @version is installed already. */
[[nodiscard]] int skew_check_machine(const json_t *nodes, const char *version, struct sw_err *err);

#endif
