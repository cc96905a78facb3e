/* SPDX-License-Identifier: Apache-2.0
 * key_file.h - saves the key of a backup without losing the key of another one. */
#ifndef SWARM_CLI_CMD_KEY_FILE_H
#define SWARM_CLI_CMD_KEY_FILE_H

#include "cli/cmd/output_file.h"

/**
 * key_file_open() - begin to write a file with mode 0600. An existing one is not changed yet.
 * @f:    release with output_file_fini(), also after a failure
 * @path: borrowed; "-" means standard output, which may be a terminal
 *
 * Return: 0; SW_E_INVALID for an empty path or a symbolic link to a file; -errno.
 */
[[nodiscard]] int key_file_open(struct output_file *f, const char *path, struct sw_err *err);

/** key_file_commit() - write @text and commit @f. An existing file with other content is kept as
 * PATH.N, with a message. Return: 0; -errno. */
[[nodiscard]] int key_file_commit(struct output_file *f, const char *text, struct sw_err *err);

#endif
