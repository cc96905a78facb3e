/* SPDX-License-Identifier: Apache-2.0
 * download.h - save an archive from the daemon to a file or to standard output. */
#ifndef SWARM_CLI_CMD_DOWNLOAD_H
#define SWARM_CLI_CMD_DOWNLOAD_H

#include "cli/cmd/command.h"

/**
 * download() - save the response to GET @path
 * @file:   "" for standard output, which must not be a terminal
 * @failed: prefix of the error message if the file cannot be opened
 */
[[nodiscard]] int download(struct cli *cli, const char *path, const char *file, const char *failed,
                           struct sw_err *err);
/** download_to_stdout() - write the response to GET @path to standard output, even to a terminal. */
[[nodiscard]] int download_to_stdout(struct cli *cli, const char *path, struct sw_err *err);

#endif
