/* SPDX-License-Identifier: Apache-2.0
 * route.h - GET /status, an extension: the summary of the cluster that "swarm status" shows. */
#ifndef SWARM_MANAGER_API_STATUS_ROUTE_H
#define SWARM_MANAGER_API_STATUS_ROUTE_H

#include "common/http/http.h"

http_handler api_on_status; /* its arg is the struct api */

#endif
