/* SPDX-License-Identifier: Apache-2.0
 * node_reboot.h - the record of a planned reboot (manager/view/node/reboot.h) in the API. No request
 * reboots a machine; the client does that over SSH. */
#ifndef SWARM_MANAGER_API_NODE_NODE_REBOOT_H
#define SWARM_MANAGER_API_NODE_NODE_REBOOT_H

#include <jansson.h>

#include "common/http/http.h"
#include "manager/view/view.h"

/* POST and DELETE /nodes/{id}/reboot; their arg is the struct api. */
http_handler api_on_node_reboot_plan;
http_handler api_on_node_reboot_end;

/** api_node_reboot_json() - the member "Reboot" of @n. Return: returned; NULL if it has no record. */
json_t *api_node_reboot_json(const Swarm__V1__Node *n);

#endif
