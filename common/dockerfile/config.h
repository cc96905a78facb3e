/* SPDX-License-Identifier: Apache-2.0
 * config.h - apply a metadata instruction to an image configuration. No I/O.
 *
 * Used by builds and by `docker commit --change`. The configuration is the image's JSON object:
 * {"config": {"Env": [...]}, "author": ...}. The caller must check that a STOPSIGNAL is valid. */
#ifndef SWARM_COMMON_DOCKERFILE_CONFIG_H
#define SWARM_COMMON_DOCKERFILE_CONFIG_H

#include <jansson.h>

#include "common/dockerfile/dockerfile.h"

/**
 * config_change() - apply an instruction that neither runs a command nor copies files
 * @image:   modified on success, unchanged on failure
 * @in:      already checked, and expanded by instruction_expand()
 * @cmd_set: whether this stage has set CMD; if not, ENTRYPOINT clears the base image's CMD. The
 *           caller initializes it to false and keeps it between instructions.
 *
 * Return: 0; SW_E_INVALID with Docker's message; SW_E_UNSUPPORTED for ADD, COPY, FROM and RUN.
 */
[[nodiscard]] int config_change(json_t *image, const struct instruction *in, bool *cmd_set,
                                struct sw_err *err);

/** config_invalid() - report that jansson has refused a change to an image's configuration, because
 * a member has the wrong type or a string is not UTF-8. Return: SW_E_INVALID. */
[[nodiscard]] int config_invalid(struct sw_err *err);

/** config_command() - the argument vector of a CMD, ENTRYPOINT or RUN. The shell form is prefixed
 * with the image's shell.
 * Return: a new array; NULL if an argument is not UTF-8. */
json_t *config_command(const json_t *image, const struct instruction *in);

#endif
