/* SPDX-License-Identifier: Apache-2.0
 * volume_replicated.h - the commands for replicated volumes. They need a manager. Unless noted, each
 * function returns as command.run. */
#ifndef SWARM_CLI_CMD_RESOURCE_VOLUME_REPLICATED_H
#define SWARM_CLI_CMD_RESOURCE_VOLUME_REPLICATED_H

#include "cli/cmd/common.h"

#define VOLUME_OPTION_WAIT_TIMEOUT                                                                 \
    {                                                                                              \
        "wait-timeout", 0, OPT_DURATION, NULL,                                                     \
            "Stop waiting and fail after this time (default no limit)", NULL, cmd_check_timeout,   \
            false                                                                                  \
    }

extern const struct option volume_convert_options[];
extern const struct option volume_promote_options[];
extern const struct option volume_repair_options[];
extern const struct option volume_verify_options[];
extern const struct option volume_resize_options[];

/** volume_convert_run(), volume_promote_run(), volume_repair_run(), volume_resize_run(),
 * volume_verify_run() - the commands of these names. */
[[nodiscard]] int volume_convert_run(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int volume_promote_run(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int volume_repair_run(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int volume_verify_run(struct cli *cli, const struct args *args, struct sw_err *err);
[[nodiscard]] int volume_resize_run(struct cli *cli, const struct args *args, struct sw_err *err);

/** volume_is_replicated() - true if the leader knows a replicated volume @name. */
bool volume_is_replicated(struct cli *cli, const char *name);
/** volume_replicated_move() - "volume move" of such a volume to @node, or its cancellation if that is NULL. */
[[nodiscard]] int volume_replicated_move(struct cli *cli, const struct args *args, const char *node,
                                         struct sw_err *err);
/** volume_replicated_list() - the states of all of them, with control characters escaped. @out: returned;
 * NULL if the daemon is not swarmd. */
[[nodiscard]] int volume_replicated_list(struct cli *cli, json_t **out, struct sw_err *err);
/** volume_replicated_wait() - wait until each of them that has a standby has two connected copies. It fails after
 * @timeout_ns without progress. */
[[nodiscard]] int volume_replicated_wait(struct cli *cli, int64_t timeout_ns, struct sw_err *err);

#endif
