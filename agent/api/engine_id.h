/* SPDX-License-Identifier: Apache-2.0
 * engine_id.h - the engine ID in GET /info, which identifies this daemon whether or not it is in a
 * swarm. */
#ifndef SWARM_AGENT_API_ENGINE_ID_H
#define SWARM_AGENT_API_ENGINE_ID_H

#include "common/base/id.h"

/** engine_id() - read the ID from the file engine-id in @dir, creating it if it is missing or
 * invalid. If @dir is "", the ID is not stored. If it cannot be written, a warning is logged and
 * the ID lasts until swarmd exits. */
void engine_id(const char *dir, char out[SW_ID_CHARS + 1]);

#endif
