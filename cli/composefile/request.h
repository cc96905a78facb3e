/* SPDX-License-Identifier: Apache-2.0
 * request.h - converts parts of the model to request bodies of the Engine API. The caller adds the
 * com.docker.compose.* labels. Returned JSON is released with json_decref(). */
#ifndef SWARM_CLI_COMPOSEFILE_REQUEST_H
#define SWARM_CLI_COMPOSEFILE_REQUEST_H

#include "cli/composefile/project.h"

/* A container's DNS names, and its links to other containers. */
struct request_names {
    const char *container;
    const char *service; /* NULL: neither the service's name nor its aliases resolve to it */
    struct strv links;   /* "container:alias" */
};

/** request_container() - the body of POST /containers/create, without the image and the security
 * options, which may refer to files.
 * @service: a service of the model in which references to other services have been replaced with
 * containers.
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int request_container(const json_t *model, const json_t *service,
                                    const struct request_names *names, json_t **out,
                                    struct sw_err *err);
json_t *request_network(const json_t *network);
json_t *request_volume(const json_t *volume);
/** request_file_target() - the path in the container of @use, an item of a service's "secrets" or
 * "configs". Release with sw_free(). */
char *request_file_target(const char *section, const json_t *use);

#endif
