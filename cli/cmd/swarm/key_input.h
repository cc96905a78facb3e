/* SPDX-License-Identifier: Apache-2.0
 * key_input.h - read an unlock or backup key (SWMKEY-1-...) from a file or the terminal. */
#ifndef SWARM_CLI_CMD_SWARM_KEY_INPUT_H
#define SWARM_CLI_CMD_SWARM_KEY_INPUT_H

#include "common/crypto/token.h"

/**
 * key_input() - find the key in a text
 * @file: "" or "-" for standard input. On a terminal, the user is prompted for @what with echo off.
 *
 * Any text around the key is ignored, so the saved output of a command can be used as it is. Lines
 * that start with # are skipped.
 *
 * Return: 0; SW_E_INVALID, with file and line, if there is no key, a malformed key or two different
 * keys; -errno.
 */
[[nodiscard]] int key_input(const char *file, const char *what, char out[SW_UNLOCK_KEY_CHARS + 1],
                            struct sw_err *err);

#endif
