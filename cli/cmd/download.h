/* SPDX-License-Identifier: Apache-2.0
 * download.h - save an archive from the daemon to a file or to standard output. */
#ifndef SWARM_CLI_CMD_DOWNLOAD_H
#define SWARM_CLI_CMD_DOWNLOAD_H

#include "cli/cmd/command.h"

/**
 * download() - save the response to GET @path
 * @file:   "" for standard output, which must not be a terminal
 * @failed: prefix of the error message if the file cannot be written
 */
int download(struct cli *cli, const char *path, const char *file, const char *failed,
             struct sw_err *err);
/** download_fd() - write the response to GET @path to @fd. */
int download_fd(struct cli *cli, const char *path, int fd, struct sw_err *err);

#endif
