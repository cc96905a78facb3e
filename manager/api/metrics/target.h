/* SPDX-License-Identifier: Apache-2.0
 * target.h - a node as a target group of Prometheus' HTTP service discovery.
 * Source: Prometheus documentation, "Writing HTTP service discovery". */
#ifndef SWARM_MANAGER_API_METRICS_TARGET_H
#define SWARM_MANAGER_API_METRICS_TARGET_H

#include <jansson.h>

#include "manager/view/view.h"

#define METRICS_TARGET_MAX 64 /* bytes of "[address]:port" with the NUL */

/**
 * metrics_target_address() - where the metrics of @n can be scraped
 * @is_self: @n is the node that answers, so a loopback address can be of use to the client
 *
 * Return: false if the node serves no metrics, or only at an address that is of no use.
 */
bool metrics_target_address(const Swarm__V1__Node *n, bool is_self, char out[METRICS_TARGET_MAX]);
/** metrics_target_json() - Return: the group of @n at @address, to be released with json_decref(). */
json_t *metrics_target_json(const struct view_node *n, const char *address);

#endif
