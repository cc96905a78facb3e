/* SPDX-License-Identifier: Apache-2.0
 * key_input.h - a key of the form SWMKEY-1-..., as people type or save it. */
#ifndef SWARM_CLI_CMD_SWARM_KEY_INPUT_H
#define SWARM_CLI_CMD_SWARM_KEY_INPUT_H

#include "common/crypto/token.h"

/**
 * key_input() - the one key in a text, whatever stands around it: all that a command printed will
 * do. Lines that begin with # do not count.
 * @file: "" or "-": standard input; a terminal is asked for @what, without echo
 *
 * Return: 0; SW_E_INVALID with file and line: none, a broken one, or two; -errno.
 */
int key_input(const char *file, const char *what, char out[SW_UNLOCK_KEY_CHARS + 1],
              struct sw_err *err);

#endif
