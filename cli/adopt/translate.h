/* SPDX-License-Identifier: Apache-2.0
 * translate.h - convert the result of an inspect request into the request that creates the same
 * object. Pure.
 *
 * All arguments are borrowed and may be NULL. Source: Engine API 1.41 to 1.44. */
#ifndef SWARM_CLI_ADOPT_TRANSLATE_H
#define SWARM_CLI_ADOPT_TRANSLATE_H

#include "cli/base/js.h"

#define LABEL_DRAFT   "swarm.adopt.draft"   /* marks a draft; value: ID of the source dockerd */
#define LABEL_RAN     "swarm.adopt.ran"     /* on a draft container: start it once it is final */
#define LABEL_HELD    "swarm.adopt.held"    /* JSON of the fields that translate_hold() removed */
#define LABEL_CARRIER "swarm.adopt.carrier" /* marks a helper container of volumes.c */
#define LABEL_SERVICE "com.docker.swarm.service.name"

#define CONTAINER "TaskTemplate.ContainerSpec." /* path prefix in a service spec */

/** translate_label() - the value of a label. Return: borrowed; "" if it is not set. */
const char *translate_label(const json_t *labels, const char *name);
/** translate_find() - the first element of @array whose string at @path equals @text.
 * Return: borrowed, or NULL. */
json_t *translate_find(const json_t *array, const char *path, const char *text);
/** translate_is_id() - whether @name is 64 hexadecimal digits, like that of an anonymous volume. */
bool translate_is_id(const char *name);

/** translate_network() - the body for POST /networks/create. A bridge network loses its subnet and
 * interface name, because dockerd's bridge on the same machine still has them.
 * Return: release with json_decref(). */
json_t *translate_network(const json_t *network);
bool translate_is_bridge(const json_t *network);

/** translate_container() - the body for POST /containers/create. Every volume is requested by name,
 * including anonymous ones from the image and those from --volumes-from.
 * Return: release with json_decref(). */
json_t *translate_container(const json_t *container);
/** translate_link() - convert "/db:/web/store" to "db:store". Return: release with sw_free(). */
char *translate_link(const json_t *link);

/** translate_service() - a copy of @spec with translate_hold() undone and network IDs replaced by
 * their names from @networks. Return: release with json_decref(). */
json_t *translate_service(const json_t *spec, const json_t *networks);
/** translate_hold() - change @spec so that the service has no tasks and no published ports. The
 * previous values are saved in LABEL_HELD. A global service gets a constraint that no node
 * matches. */
void translate_hold(json_t *spec);
/** translate_wants_tasks() - whether the service keeps tasks running. False for jobs. */
bool translate_wants_tasks(const json_t *spec);
bool translate_is_job(const json_t *spec);

#endif
