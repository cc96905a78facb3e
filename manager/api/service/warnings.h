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

/** api_rollback_warnings() - likewise for a rollback of @s to @spec, which may be NULL. */
json_t *api_rollback_warnings(const struct api *a, const struct view_service *s,
                              const Swarm__V1__ServiceSpec *spec);

/** api_service_preview() - the response to POST /services/preview: what creating or updating the
 * service that @spec names would do to its tasks and volumes. Release with json_decref(). */
json_t *api_service_preview(const struct api *a, const Swarm__V1__ServiceSpec *spec);

#endif
