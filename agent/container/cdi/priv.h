/* SPDX-License-Identifier: Apache-2.0
 * priv.h - the registry's structure. Private to the folder. */
#ifndef SWARM_AGENT_CONTAINER_CDI_PRIV_H
#define SWARM_AGENT_CONTAINER_CDI_PRIV_H

#include <jansson.h>

#include "agent/container/cdi/cdi.h"

struct cdi_registry {
    /* By qualified name: {"path": of the file, "file": its root, "device": its entry in that}. The
     * member "device" is missing if two files of one directory define the name. */
    json_t *devices;
    struct sw_strs warnings;
    const char *skipped; /* the first of @warnings that made devices unavailable, or NULL */
};

#endif
