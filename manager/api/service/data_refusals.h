/* SPDX-License-Identifier: Apache-2.0
 * data_refusals.h - answer requests with the refusals of manager/storage/check.
 *
 * They do not pass through manager/api/control, because their commands do not fit into a struct sw_err. */
#ifndef SWARM_MANAGER_API_SERVICE_DATA_REFUSALS_H
#define SWARM_MANAGER_API_SERVICE_DATA_REFUSALS_H

#include "manager/api/api_priv.h"

/** api_refuse_for_data() - answer @req with status 400 if data_refuse() has a reason against @spec, which is borrowed
 * and has a container. @s: the service that it updates, or NULL. Return: true if @req is answered. */
bool api_refuse_for_data(const struct api *a, struct http_request *req,
                         const Swarm__V1__ServiceSpec *spec, const struct view_service *s);

#endif
