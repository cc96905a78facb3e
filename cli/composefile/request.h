/* SPDX-License-Identifier: Apache-2.0
 * request.h - parts of the model as bodies of the Engine API, without the labels of compose.
 * All that is returned is released with json_decref(). */
#ifndef SWARM_CLI_COMPOSEFILE_REQUEST_H
#define SWARM_CLI_COMPOSEFILE_REQUEST_H

#include "cli/composefile/project.h"

/* What a container is called in its networks, and what it calls others. */
struct request_names {
    const char *container;
    const char *service; /* NULL: it answers neither to that nor to the aliases of the file */
    struct strv links;   /* "container:alias" */
};

/** request_container() - all but the image and the security options, which may name files.
 * @service: has containers where the model's has other services. Return: 0; SW_E_INVALID. */
int request_container(const json_t *model, const json_t *service, const struct request_names *names,
                      json_t **out, struct sw_err *err);
json_t *request_network(const json_t *network);
json_t *request_volume(const json_t *volume);
/** request_file_target() - where a service has one of its "secrets" or "configs". Release with sw_free(). */
char *request_file_target(const char *section, const json_t *use);

/* For the files of this folder. */
struct request_field {
    const char *from, *to; /* paths; NULL ends a table */
    enum { SENT_AS_IS, SENT_BYTES, SENT_NS, SENT_SECONDS, SENT_BILLIONTHS } unit;
};
/** request_copy() - those of @fields that @from has. Return: @to. */
json_t *request_copy(json_t *to, const json_t *from, const struct request_field *fields);
void request_mounts(const json_t *model, const json_t *service, json_t *host);
void request_endpoints(const json_t *model, const json_t *service,
                       const struct request_names *names, json_t *body);

#endif
