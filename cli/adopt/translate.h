/* SPDX-License-Identifier: Apache-2.0
 * translate.h - what a daemon shows of a thing, as a request that makes it again. Pure.
 *
 * All arguments are borrowed and may be NULL. Source: Engine API 1.41 to 1.44. */
#ifndef SWARM_CLI_ADOPT_TRANSLATE_H
#define SWARM_CLI_ADOPT_TRANSLATE_H

#include "cli/base/js.h"

#define LABEL_DRAFT   "swarm.adopt.draft"   /* the id of the dockerd that has the original */
#define LABEL_RAN     "swarm.adopt.ran"     /* of a draft container: start it when it is final */
#define LABEL_HELD    "swarm.adopt.held"    /* JSON of what translate_hold() took from a service */
#define LABEL_CARRIER "swarm.adopt.carrier" /* volumes.c */
#define LABEL_SERVICE "com.docker.swarm.service.name"

#define CONTAINER "TaskTemplate.ContainerSpec." /* in a service's specification */

/** translate_label() - Return: borrowed; "": none. */
const char *translate_label(const json_t *labels, const char *name);
/** translate_find() - the first of @array with @text at @path. Return: borrowed; NULL: none. */
json_t *translate_find(const json_t *array, const char *path, const char *text);
/** translate_is_id() - 64 hexadecimal digits, as a volume has that nobody named. */
bool translate_is_id(const char *name);

/** translate_network() - a bridge is left without subnet and interface name: on one machine only
 * one can have them. Return: release with json_decref(). */
json_t *translate_network(const json_t *network);
bool translate_is_bridge(const json_t *network);

/** translate_container() - each volume is asked for by name, also one that it had from its image
 * or from another container. Return: release with json_decref(). */
json_t *translate_container(const json_t *container);
/** translate_link() - "/db:/web/store" as "db:store". Return: release with sw_free(). */
char *translate_link(const json_t *link);

/** translate_service() - @spec, not held, with the names that @networks has in place of their ids.
 * Return: release with json_decref(). */
json_t *translate_service(const json_t *spec, const json_t *networks);
/** translate_hold() - change @spec to have no tasks and no ports; a label keeps what it had. */
void translate_hold(json_t *spec);
/** translate_wants_tasks() - for good: a job does not. */
bool translate_wants_tasks(const json_t *spec);
bool translate_is_job(const json_t *spec);

#endif
