/* SPDX-License-Identifier: Apache-2.0
 * verdict.h - GET /services/{id}/verdict and /nodes/{node}/verdict, an extension: whether a service is
 * as specified, or a drain is complete. */
#ifndef SWARM_MANAGER_API_STATUS_VERDICT_H
#define SWARM_MANAGER_API_STATUS_VERDICT_H

#include "common/http/http.h"

http_handler api_on_verdict; /* its arg is the struct api */

#endif
