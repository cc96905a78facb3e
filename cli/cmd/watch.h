/* SPDX-License-Identifier: Apache-2.0
 * watch.h - wait for the cluster without repeating requests.
 *
 * A check is written as if it polled, with cmd_get() and cmd_list(). After its first call, the leader streams the
 * responses to those requests (POST /watch in manager/api/README.md), and each line causes a check that sends nothing.
 * Without a stream, as with dockerd or during an election, the check sends its requests and sees their errors. */
#ifndef SWARM_CLI_CMD_WATCH_H
#define SWARM_CLI_CMD_WATCH_H

#include "cli/client/poll.h"
#include "cli/cmd/command.h"

/** watch_until() - poll_until() for a check that only reads services, tasks and nodes, and does not change the
 * deadline. @o->client must not be NULL. Return: as poll_until(). */
[[nodiscard]] int watch_until(const struct poll_options *o, struct sw_err *err);
/** watch_get() - cli_get(), which during such a check takes the response from the stream if it can. */
[[nodiscard]] int watch_get(struct cli *cli, const char *path, json_t **out, struct sw_err *err);

#endif
