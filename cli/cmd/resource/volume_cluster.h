/* SPDX-License-Identifier: Apache-2.0
 * volume_cluster.h - the "volume" commands that reach other nodes. Each is the run() of a struct
 * command. */
#ifndef SWARM_CLI_CMD_RESOURCE_VOLUME_CLUSTER_H
#define SWARM_CLI_CMD_RESOURCE_VOLUME_CLUSTER_H

#include "cli/cmd/common.h"

/** volume_ls_all_nodes() - "volume ls --all-nodes". Return: 1 if the list is incomplete. */
[[nodiscard]] int volume_ls_all_nodes(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_export_run() - "volume export". */
[[nodiscard]] int volume_export_run(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_import_run() - "volume import". */
[[nodiscard]] int volume_import_run(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_add_targets() - add the paths at which the service @spec mounts the volume @name to the array @targets. */
void volume_add_targets(json_t *targets, const json_t *spec, const char *name);
/** volume_query_targets() - let the import at @url refuse an archive that has only one of @targets, or only Docker's
 * directory of the volume @name, which is added to them. */
void volume_query_targets(struct sw_buf *url, json_t *targets, const char *name);
/** volume_explain_leading() - that refusal, if the import's @response has it. @prefix: precedes the number in
 * --strip-components. Return: release with sw_free(); NULL if the archive was imported. */
char *volume_explain_leading(const json_t *response, const char *prefix);
/** volume_open_archive() - open @file for an import; "" and "-" are standard input, unless that is a terminal.
 * @fd: returned. Return: 0; SW_E_INVALID; -errno. */
[[nodiscard]] int volume_open_archive(const char *file, int *fd, struct sw_err *err);

/* volume_move.c - the commands "volume move" and "volume moves". */
extern const struct option volume_move_options[];

/** volume_move_run() - start a move and show its progress, or cancel one. The move does not depend
 * on the client. Return: as command.run. */
[[nodiscard]] int volume_move_run(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_moves_run() - list the current and recent moves. Return: as command.run. */
[[nodiscard]] int volume_moves_run(struct cli *cli, const struct args *args, struct sw_err *err);

/** volume_move_warn_drain() - print to standard error what the drain of @node (an ID or name) means
 * for its volumes, if anything. Errors are ignored. */
void volume_move_warn_drain(struct cli *cli, const char *node);

/* volume_restore.c - the commands "volume restore" and "volume restores". */
extern const struct option volume_restore_options[];

/** volume_restore_run() - start a restore and show its progress, or cancel one. The restore does not depend on
 * the client. Return: as command.run. */
[[nodiscard]] int volume_restore_run(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_restores_run() - list the current and recent restores. Return: as command.run. */
[[nodiscard]] int volume_restores_run(struct cli *cli, const struct args *args, struct sw_err *err);

#endif
