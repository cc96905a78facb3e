/* SPDX-License-Identifier: Apache-2.0
 * notice.h - what an upgrade from 2.0 to 3.0 changes in a given cluster. Pure.
 *
 * The managers still run 2.0, so this reads only what its API returns. The rules are
 * those of deploy/docs/changelog.md. */
#ifndef SWARM_CLI_PROVISION_NOTICE_H
#define SWARM_CLI_PROVISION_NOTICE_H

#include "cli/base/js.h"

/** notice_list() - add a paragraph to @out for each change that concerns the cluster.
 * @nodes, @services: borrowed, the answers to GET /nodes and GET /services */
void notice_list(const json_t *nodes, const json_t *services, struct strv *out);

#endif
