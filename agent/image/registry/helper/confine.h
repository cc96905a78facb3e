/* SPDX-License-Identifier: Apache-2.0
 * confine.h - what swarm-registry gives up before the first byte goes out. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_CONFINE_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_CONFINE_H

#include <stdint.h>

#include "common/base/err.h"

/**
 * registry_confine() - become nobody, exit with swarmd, and load the seccomp filter
 * @git_file_bytes: 0: no file can be written. Otherwise the process is about to run git, which gets
 *                  no filter and may write files up to this size
 *
 * Call it before the first thread is created. Return: 0; -errno.
 */
[[nodiscard]] int registry_confine(uint64_t git_file_bytes, struct sw_err *err);

#endif
