/* SPDX-License-Identifier: Apache-2.0
 * inspect.h - what a container was made from; for inspect.c. */
#ifndef SWARM_AGENT_API_CONTAINER_INSPECT_H
#define SWARM_AGENT_API_CONTAINER_INSPECT_H

#include <jansson.h>

#include "agent/api/node_priv.h"
#include "agent/container/spec/spec.h"

struct maker { /* for one request: tasks of a service share their image */
    const struct agent_api_node *n;
    struct image_config *image;
};

void made_init(struct maker *m, const struct agent_api_node *n);
/** made_from() - Return: as it was started, spec_free(); NULL when its image is gone.
 * m->image is that image afterwards, image_config_free() at the end. */
struct spec *made_from(struct maker *m, const struct node_box *t);

/** made_words() - what the user asked for; NULL: nothing is known. */
const Swarm__V1__ContainerSpec *made_words(const struct node_box *t);
json_t *made_labels(const struct image_config *image, const struct node_box *t);
json_t *made_strings(const char *const *v); /* NULL-terminated */

/** made_network_mode() - "host", "none", or "default": on networks of ours. */
const char *made_network_mode(const struct node_box *t);
/* "Config" and "HostConfig". @c: NULL when the image is gone. */
json_t *made_config(const struct maker *m, const struct node_box *t,
                    const struct container_spec *c);
json_t *made_host_config(const struct node_box *t, const struct container_spec *c);
/** made_as_asked() - members of "Config" and "HostConfig" as the client put them. */
void made_as_asked(json_t *inspected, const Swarm__V1__BoxOptions *o);

/* ---- inspect_mounts.c ---- */

/** made_mounts() - Mounts. @c: NULL when the image is gone: none. */
json_t *made_mounts(const struct node_box *t, const struct container_spec *c);

/* ---- inspect_networks.c ---- */

/** made_networks() - NetworkSettings.Networks. */
json_t *made_networks(const struct agent_api_node *n, const struct node_box *t);
/** made_bridge_settings() - what NetworkSettings says of the node's bridge beside that. */
void made_bridge_settings(json_t *settings);

#endif
