/* SPDX-License-Identifier: Apache-2.0
 * engine_socket.h - recognize a mount of the Docker socket. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_ENGINE_SOCKET_H
#define SWARM_COMMON_RULES_SERVICE_ENGINE_SOCKET_H

#include <string.h>

/** sw_is_engine_socket() - true if @source, of a bind mount, is the API socket of a node. */
static inline bool sw_is_engine_socket(const char *source)
{
    const char *name = strrchr(source, '/');

    return name != NULL && (strcmp(name, "/docker.sock") == 0 || strcmp(name, "/swarm.sock") == 0);
}

#endif
