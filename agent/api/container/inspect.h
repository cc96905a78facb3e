/* SPDX-License-Identifier: Apache-2.0
 * inspect.h - what a container was made from; for inspect.c. */
#ifndef SWARM_AGENT_API_CONTAINER_INSPECT_H
#define SWARM_AGENT_API_CONTAINER_INSPECT_H

#include <jansson.h>

#include "agent/api/api_priv.h"
#include "agent/container/spec/spec.h"

struct inspect_ctx { /* for one request: tasks of a service share their image */
    const struct agent_api *n;
    struct image_config *image;
};

void inspect_ctx_init(struct inspect_ctx *m, const struct agent_api *n);
/** inspect_ctx_from() - Return: as it was started, spec_free(); NULL when its image is gone.
 * m->image is that image afterwards, image_config_free() at the end. */
struct spec *inspect_ctx_from(struct inspect_ctx *m, const struct container_view *t);

/** inspect_args() - what the user asked for; NULL: nothing is known. */
const Swarm__V1__ContainerSpec *inspect_args(const struct container_view *t);
json_t *inspect_labels(const struct image_config *image, const struct container_view *t);
json_t *inspect_strings(const char *const *v); /* NULL-terminated */

/** inspect_network_mode() - "host", "none", or "default": on networks of ours. */
const char *inspect_network_mode(const struct container_view *t);
/* "Config" and "HostConfig". @c: NULL when the image is gone. */
json_t *inspect_config(const struct inspect_ctx *m, const struct container_view *t,
                       const struct container_spec *c);
json_t *inspect_host_config(const struct container_view *t, const struct container_spec *c);
/** inspect_as_requested() - members of "Config" and "HostConfig" as the client put them. */
void inspect_as_requested(json_t *inspected, const Swarm__V1__StandaloneOptions *o);

/* ---- inspect_mounts.c ---- */

/** inspect_mounts() - Mounts. @c: NULL when the image is gone: none. */
json_t *inspect_mounts(const struct container_view *t, const struct container_spec *c);

/* ---- inspect_networks.c ---- */

/** inspect_networks() - NetworkSettings.Networks. */
json_t *inspect_networks(const struct agent_api *n, const struct container_view *t);
/** inspect_bridge_settings() - what NetworkSettings says of the node's bridge beside that. */
void inspect_bridge_settings(json_t *settings);

#endif
