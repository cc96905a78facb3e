/* SPDX-License-Identifier: Apache-2.0
 * one_off_route.h - POST /services/{id}/one-off, which creates the task of "service run". */
#ifndef SWARM_MANAGER_API_SERVICE_ONE_OFF_ROUTE_H
#define SWARM_MANAGER_API_SERVICE_ONE_OFF_ROUTE_H

#include "common/http/http.h"

/** api_on_one_off() - the handler; its argument is the struct api. */
http_handler api_on_one_off;

#endif
