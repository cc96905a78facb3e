/* SPDX-License-Identifier: Apache-2.0
 * copies_route.h - GET /nodes/volumes/copies: what the store knows about each copy of a volume.
 *
 * No node is asked. The list has the copies in the records, and the other volumes that disconnected
 * nodes last reported. With the parameter "name", it has only the copies in that volume's record. */
#ifndef SWARM_MANAGER_API_VOLUME_COPIES_ROUTE_H
#define SWARM_MANAGER_API_VOLUME_COPIES_ROUTE_H

#include "common/http/http.h"

http_handler api_on_volume_copies; /* its arg is the struct api */

#endif
