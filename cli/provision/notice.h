/* SPDX-License-Identifier: Apache-2.0
 * notice.h - what an upgrade from 1.9 to 2.0 changes in a given cluster. Pure.
 *
 * The managers still run 1.9, so this reads only what its API returns. The rules are
 * those of deploy/docs/changelog.md. */
#ifndef SWARM_CLI_PROVISION_NOTICE_H
#define SWARM_CLI_PROVISION_NOTICE_H

#include "cli/base/js.h"

/** notice_list() - add a paragraph to @out for each change that concerns the cluster.
 * @cluster, @services: borrowed, the answers to GET /swarm and GET /services */
void notice_list(const json_t *cluster, const json_t *services, struct strv *out);

#endif
