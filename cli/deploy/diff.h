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

enum deploy_action : unsigned char {
    DEPLOY_CREATE,
    DEPLOY_CHANGE,
    DEPLOY_RESTART,
    DEPLOY_REMOVE,
    DEPLOY_ACTIONS
};

struct deploy_counts { /* {0} at first */
    unsigned of[DEPLOY_ACTIONS];
};

/** deploy_print_action() - print the line for the object @name, and count it. */
void deploy_print_action(struct deploy_counts *counts, enum deploy_action action, const char *kind,
                         const char *name);
/** deploy_print_totals() - print that nothing changes, or in a preview the sums. Return: true if anything changes. */
bool deploy_print_totals(const struct deploy_counts *counts, bool is_preview, bool is_uncertain);
/** deploy_print_changes() - print an indented line for each of @changes, a result of spec_diff(), which it may shorten. */
void deploy_print_changes(json_t *changes);
/** deploy_take_file_changes() - remove the references to a project's files from @changes, a result of spec_diff(),
 * and add the targets of their mounts to @targets. */
void deploy_take_file_changes(json_t *changes, struct strv *targets);

#endif
