/* SPDX-License-Identifier: Apache-2.0
 * chmod.h - symbolic modes as in chmod(1), such as "u=rwX,go-w". No I/O. A clause without "ugoa"
 * applies to everyone; there is no umask. */
#ifndef SWARM_AGENT_IMAGE_UNPACK_CHMOD_H
#define SWARM_AGENT_IMAGE_UNPACK_CHMOD_H

#include <stdbool.h>
#include <stdint.h>

/** chmod_is_good() - whether @words is a valid symbolic mode. */
bool chmod_is_good(const char *words);
/** chmod_apply() - apply the valid symbolic mode @words to @mode. Return: the low 12 mode bits. */
uint32_t chmod_apply(const char *words, uint32_t mode, bool folder);

#endif
