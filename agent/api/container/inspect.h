/* SPDX-License-Identifier: Apache-2.0
 * inspect.h - builders for the parts of the response to docker inspect; used by inspect.c. */
#ifndef SWARM_AGENT_API_CONTAINER_INSPECT_H
#define SWARM_AGENT_API_CONTAINER_INSPECT_H

#include <jansson.h>

#include "agent/api/api_priv.h"
#include "agent/container/spec/spec.h"
#include "common/base/map.h"

struct inspect_ctx { /* lives for one request, and reads each image's configuration once */
    const struct agent_api *n;
    struct sw_map images;    /* image ID -> struct image_config, owned */
    struct sw_map image_ids; /* image name -> the ID that it has now, or ""; both borrowed */
    const struct image_config *image; /* of the current container; NULL if it is gone */
    bool summary;                     /* see spec_input.summary */
    bool no_memory;                   /* a description is incomplete because an allocation failed */
};

/** inspect_ctx_init() - cannot fail. @n is borrowed until inspect_ctx_fini(). */
void inspect_ctx_init(struct inspect_ctx *m, const struct agent_api *n);
/** inspect_ctx_fini() - free the images. Specifications from @m must have been freed. */
void inspect_ctx_fini(struct inspect_ctx *m);
/** inspect_ctx_from() - rebuild the specification that the container was started with, and set
 * m->image. Return: release with spec_free(); NULL if the image is gone or unusable, or with m->no_memory set. */
struct spec *inspect_ctx_from(struct inspect_ctx *m, const struct container_view *t);

/** inspect_ctx_image_id() - Return: the ID of the image that has the @name now, borrowed; "" if
 * there is none. @name is borrowed until inspect_ctx_fini(). */
const char *inspect_ctx_image_id(struct inspect_ctx *m, const char *name);

/** inspect_summary() - Return: a new object, as in GET /containers/json. */
json_t *inspect_summary(struct inspect_ctx *m, const struct container_view *t);

/** inspect_labels() - Return: a new object with the labels of @image and of the container. */
json_t *inspect_labels(const struct image_config *image, const struct container_view *t);
json_t *inspect_strings(const char *const *v); /* NULL-terminated */
/** inspect_or_null() - the array or object @v (owned), or JSON null if it is empty. */
json_t *inspect_or_null(json_t *v);

/** inspect_network_mode() - Return: "host", "none", the first network of a standalone container, or
 * "default". Borrowed. */
const char *inspect_network_mode(const struct container_view *t);
/* These return new objects for "Config" and "HostConfig". @c: NULL if the image is gone. */
json_t *inspect_config(const struct inspect_ctx *m, const struct container_view *t,
                       const struct container_spec *c);
json_t *inspect_host_config(const struct container_view *t, const struct container_spec *c);
/** inspect_as_requested() - overlay "Config" and "HostConfig" with the values from the create
 * request. */
void inspect_as_requested(json_t *inspected, const Swarm__V1__ContainerConfig *s);

/** inspect_defaults_add() - add the missing fields to "HostConfig" with dockerd's values. Clients read
 * these fields without checking that they exist. */
void inspect_defaults_add(json_t *host);

/* ---- inspect_task.c ---- */

/** inspect_task_options() - add the options of a task's container to its "HostConfig". */
void inspect_task_options(json_t *host, const Swarm__V1__ContainerConfig *s);

/* ---- inspect_mounts.c ---- */

/** inspect_mounts() - Return: a new array for "Mounts", empty if @c is NULL because the image is
 * gone. */
json_t *inspect_mounts(const struct container_view *t, const struct container_spec *c);

/* ---- inspect_networks.c ---- */

/** inspect_networks() - Return: a new object for NetworkSettings.Networks, as the newest API version
 * has it. */
json_t *inspect_networks(const struct agent_api *n, const struct container_view *t);
/** inspect_networks_for_version() - change NetworkSettings.Networks of @container, from inspect or
 * from the list, to fit the API version of @req. */
void inspect_networks_for_version(const struct http_request *req, json_t *container);
/** inspect_bridge_settings() - fill in the top-level fields of NetworkSettings, which repeat the
 * endpoint on the default bridge. */
void inspect_bridge_settings(json_t *settings);

#endif
