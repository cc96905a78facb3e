/* SPDX-License-Identifier: Apache-2.0
 * changes.h - Dockerfile instructions as "docker import --change" takes them. Pure.
 *
 * Every metadata instruction is supported; see common/dockerfile/config.h. */
#ifndef SWARM_AGENT_IMAGE_CHANGES_H
#define SWARM_AGENT_IMAGE_CHANGES_H

#include <jansson.h>

#include "common/base/err.h"

/** changes_apply() - set members of the config object. Return: 0; SW_E_INVALID; -ENOMEM. */
[[nodiscard]] int changes_apply(json_t *config, const char *const *changes, size_t n,
                                struct sw_err *err);

#endif
