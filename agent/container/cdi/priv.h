/* SPDX-License-Identifier: Apache-2.0
 * priv.h - the registry's structure and the YAML reader. Private to the folder. */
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

/** cdi_check_keys() - append a warning for each unknown key in @file, up to a limit. */
void cdi_check_keys(json_t *file, const char *path, struct sw_strs *warnings);

/** cdi_yaml_load() - parse one YAML document. Every scalar other than null becomes a string.
 * @out: returned; release with json_decref(). Return: 0; SW_E_INVALID, also for aliases. */
int cdi_yaml_load(json_t **out, const char *text, size_t len, struct sw_err *err);

#endif
