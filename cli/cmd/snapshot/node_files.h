/* SPDX-License-Identifier: Apache-2.0
 * node_files.h - the hooks and the swarmd.conf in a backup: put the hooks back, compare the options, print a file. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_NODE_FILES_H
#define SWARM_CLI_CMD_SNAPSHOT_NODE_FILES_H

#include "cli/cmd/command.h"
#include "common/backup/manifest.h"

/** restore_node_files() - for each former node of @plan (GET /restore), install its hooks on its replacement,
 * and name the options that differ there. @m has the files' contents. What fails is a warning. */
void restore_node_files(struct cli *cli, const Swarm__V1__Manifest *m, const json_t *plan);
/** snapshot_print_node_file() - write the file @reference, a NODE/NAME, of @manifest to standard output.
 * Return: 0; SW_E_NOT_FOUND; SW_E_INVALID. */
int snapshot_print_node_file(const json_t *manifest, const char *reference, struct sw_err *err);

#endif
