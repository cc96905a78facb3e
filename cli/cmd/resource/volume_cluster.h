/* SPDX-License-Identifier: Apache-2.0
 * volume_cluster.h - the "volume" commands that reach other nodes. Each is the run() of a struct
 * command. */
#ifndef SWARM_CLI_CMD_RESOURCE_VOLUME_CLUSTER_H
#define SWARM_CLI_CMD_RESOURCE_VOLUME_CLUSTER_H

#include "cli/cmd/common.h"

/** volume_ls_all_nodes() - "volume ls --all-nodes". Return: 1 if the list is incomplete. */
int volume_ls_all_nodes(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_export_run() - "volume export". */
int volume_export_run(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_import_run() - "volume import". */
int volume_import_run(struct cli *cli, const struct args *args, struct sw_err *err);
/** volume_open_archive() - open @file for an import; "" and "-" are standard input, unless that is a terminal.
 * @fd: returned. Return: 0; SW_E_INVALID; -errno. */
int volume_open_archive(const char *file, int *fd, struct sw_err *err);

#endif
