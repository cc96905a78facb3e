/* SPDX-License-Identifier: Apache-2.0
 * label_warnings.h - warnings about the "swarm." labels of a new container. Pure. */
#ifndef SWARM_AGENT_API_CREATE_LABEL_WARNINGS_H
#define SWARM_AGENT_API_CREATE_LABEL_WARNINGS_H

#include <jansson.h>

/** create_label_warnings() - the warnings for the request @body, which need not be valid.
 * Return: an array of strings; release with json_decref(). */
json_t *create_label_warnings(const json_t *body);

#endif
