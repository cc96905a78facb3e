/* SPDX-License-Identifier: Apache-2.0
 * prune.h - remove unused objects: the "prune" command of each group, and "system prune". */
#ifndef SWARM_CLI_CMD_SYSTEM_PRUNE_H
#define SWARM_CLI_CMD_SYSTEM_PRUNE_H

#include "cli/cmd/command.h"

extern const struct option prune_options[]; /* for containers and networks */
extern const struct option prune_images_options[];
extern const struct option prune_volumes_options[];
[[nodiscard]] int prune_run_containers(struct cli *cli, const struct args *args,
                                       struct sw_err *err);
[[nodiscard]] int prune_run_networks(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int prune_run_volumes(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int prune_run_images(struct cli *cli, const struct args *args, struct sw_err *err);
extern const struct option prune_builds_options[];
[[nodiscard]] int prune_run_builds(struct cli *cli, const struct args *args, struct sw_err *err);

extern const struct option system_prune_options[];
[[nodiscard]] int system_run_prune(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
