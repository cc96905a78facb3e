/* SPDX-License-Identifier: Apache-2.0
 * stack.h - what the files of "stack" share. */
#ifndef SWARM_CLI_CMD_STACK_STACK_H
#define SWARM_CLI_CMD_STACK_STACK_H

#include "cli/cmd/common.h"

/** stack_filter() - filters with the label of @stack; @args may add its --filter options. */
[[nodiscard]] int stack_filter(const struct args *args, const char *stack, json_t **out,
                               struct sw_err *err);
/** stack_list() - cmd_list() for the objects at @path that have the label of @stack. */
[[nodiscard]] int stack_list(struct cli *cli, const char *path, const char *stack, json_t **out,
                             struct sw_err *err);

[[nodiscard]] int stack_run_claim(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int stack_run_release(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int stack_run_history(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option stack_start_options[], stack_stop_options[];
[[nodiscard]] int stack_run_start(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int stack_run_stop(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option stack_rollback_options[];
[[nodiscard]] int stack_run_rollback(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int stack_run_rm(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
