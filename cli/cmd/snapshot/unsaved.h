/* SPDX-License-Identifier: Apache-2.0
 * unsaved.h - name the bind mounts that backups do not save. */
#ifndef SWARM_CLI_CMD_SNAPSHOT_UNSAVED_H
#define SWARM_CLI_CMD_SNAPSHOT_UNSAVED_H

#include "cli/cmd/command.h"

/** snapshot_print_unsaved() - print those in @status, the response of GET /snapshots/schedule. */
void snapshot_print_unsaved(FILE *to, const json_t *status);
/** snapshot_warn_unsaved() - ask for them, and print them on standard error. */
void snapshot_warn_unsaved(struct cli *cli);

#endif
