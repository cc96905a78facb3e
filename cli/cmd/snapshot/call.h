/* SPDX-License-Identifier: Apache-2.0
 * call.h - run an operation on a backup repository, and read the files that hold its credentials. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_CALL_H
#define SWARM_CLI_CMD_SNAPSHOT_CALL_H

#include "cli/client/client.h"
#include "cli/render/progress.h"

/**
 * snapshot_call() - run one operation and wait for its result
 * @operation: "create", "list", "manifest", "verify", "restore", ...
 * @body:      borrowed. If it has "Key", the daemon opens that repository itself and need not be in a
 *             swarm. Otherwise the leader uses the repository of the schedule.
 * @progress:  shows the progress messages; may be NULL
 * @result:    returned, release with json_decref(); may be NULL
 *
 * Return: 0; the operation's error, such as SW_E_NOT_FOUND for an unknown backup; SW_E_UNAVAILABLE if
 * the response ended early; the errors of client_stream().
 */
[[nodiscard]] int snapshot_call(struct client *c, const char *operation, const json_t *body,
                                struct progress *progress, json_t **result, struct sw_err *err);
/** snapshot_call_path() - likewise for any route with such a response. */
[[nodiscard]] int snapshot_call_path(struct client *c, const char *path, const json_t *body,
                                     struct progress *progress, json_t **result,
                                     struct sw_err *err);

#define SNAPSHOT_PASSWORD_UNEXPANDED 1

/** snapshot_env_read() - add the variables of the env file @path ("-": standard input) to @key. Each
 * must be on one line. Warns of values with an unset variable or "$(".
 * Return: 0; SNAPSHOT_PASSWORD_UNEXPANDED if the password is one; SW_E_INVALID with file and line; -errno. */
[[nodiscard]] int snapshot_env_read(const char *path, json_t *key, struct sw_err *err);
/** snapshot_key_read() - read and check a recovery key (common/backup/key.h).
 * @out: returned, release with json_decref(). Return: 0; the errors of snapshot_env_read(). */
[[nodiscard]] int snapshot_key_read(const char *path, json_t **out, struct sw_err *err);

#endif
