/* SPDX-License-Identifier: Apache-2.0
 * deploy.h - the commands that deploy a stack. README.md has the order of their stages. */
#ifndef SWARM_CLI_DEPLOY_DEPLOY_H
#define SWARM_CLI_DEPLOY_DEPLOY_H

#include "cli/cmd/common.h"

/* clang-format off */
#define OPTION_ENV_FILE \
    { "env-file", 0, OPT_LIST, "strings", "Read variables from this file instead of \".env\"", NULL, NULL, false }
#define STACK_DEPLOY_OPTIONS(resolve_image) \
    OPTION_BOOL("allow-empty", 0, "Deploy although variables or secrets that had a value are unset or empty"), \
    OPTION_BOOL("allow-older", 0, "Deploy although the Git commit is older than the running one"), \
    OPTION_BOOL("prune", 0, "Prune services that are no longer referenced"), \
    { "resolve-image", 0, OPT_STRING, NULL, "Query the registry to resolve image digest and supported platforms (\"always\", \"changed\", \"never\")", resolve_image, NULL, false }, \
    OPTION_BOOL("with-registry-auth", 0, "Send registry authentication details to Swarm agents")
/* clang-format on */

extern const struct option deploy_project_options[];

/* They return what the function "run" of a command does. */

/** deploy_project() - "swarm deploy". */
[[nodiscard]] int deploy_project(struct cli *cli, const struct args *args, struct sw_err *err);
/** deploy_stack_file() - "stack deploy". */
[[nodiscard]] int deploy_stack_file(struct cli *cli, const struct args *args, struct sw_err *err);
/** deploy_compare_stack_file() - "stack diff". */
[[nodiscard]] int deploy_compare_stack_file(struct cli *cli, const struct args *args,
                                            struct sw_err *err);

#endif
