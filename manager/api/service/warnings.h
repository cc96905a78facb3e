/* SPDX-License-Identifier: Apache-2.0
 * warnings.h - the "Warnings" in the response to creating or updating a service. */
#ifndef SWARM_MANAGER_API_SERVICE_WARNINGS_H
#define SWARM_MANAGER_API_SERVICE_WARNINGS_H

#include "manager/api/api_priv.h"

/** api_service_warnings() - what will not work as @request, after api_zones_attach(), says. It has a
 * container but need not be valid. @was: the specification that it replaces, or NULL.
 * @ignored: the warnings of codec_read_request(), which are included.
 * Return: an array of strings, which may be empty; release with json_decref(). */
json_t *api_service_warnings(const struct api *a, const Swarm__V1__ServiceSpec *request,
                             const Swarm__V1__ServiceSpec *was, const struct sw_strs *ignored);

/** api_rollback_warnings() - likewise for the labels that a rollback of @s restores. */
json_t *api_rollback_warnings(const Swarm__V1__Service *s);

#endif
