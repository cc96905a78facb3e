/* SPDX-License-Identifier: Apache-2.0
 * diff.h - print what a deploy changes. Nothing is changed or built here. */
#ifndef SWARM_CLI_DEPLOY_DIFF_H
#define SWARM_CLI_DEPLOY_DIFF_H

#include "cli/deploy/build/images.h"
#include "cli/deploy/check/preview.h"

/** deploy_print_diff() - print the differences between @p and the cluster. In a command that is only a preview, it first
 * finds the @images that would be kept. Return: 0; the status for --exit-code; an error of the client. */
[[nodiscard]] int deploy_print_diff(const struct deploy_plan *p,
                                    const struct deploy_preview *preview,
                                    struct deploy_images *images, struct sw_err *err);
/** deploy_take_file_changes() - remove the references to a project's files from @changes, a result of spec_diff(),
 * and add the targets of their mounts to @targets. */
void deploy_take_file_changes(json_t *changes, struct strv *targets);

#endif
