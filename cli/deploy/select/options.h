/* SPDX-License-Identifier: Apache-2.0
 * options.h - check --upload and --no-upload against the project, and find out what the stack must remember of them. */
#ifndef SWARM_CLI_DEPLOY_SELECT_OPTIONS_H
#define SWARM_CLI_DEPLOY_SELECT_OPTIONS_H

#include "cli/deploy/select/files.h"
#include "cli/project/archive.h"

/** options_review() - refuse the options that cannot be meant, and fill @untracked, @spent and @filled of @out.
 * @deployed: as parts_deployed() returns it. */
void options_review(const struct deploy_mounts *m, const struct deploy_contexts *contexts,
                    const struct project_tree *t, const json_t *deployed, struct deploy_files *out);

#endif
