/* SPDX-License-Identifier: Apache-2.0
 * health.h - what a node has reported about its ports 80 and 443. Pure. */
#ifndef SWARM_MANAGER_VIEW_HTTPS_HEALTH_H
#define SWARM_MANAGER_VIEW_HTTPS_HEALTH_H

#include "manager/view/view.h"

#define HTTPS_INTERVAL_NODES 500 /* each further such number of nodes lengthens the interval */
#define HTTPS_HEALTH(x)      SWARM__V1__HTTPS_HEALTH__STATE__##x

/** https_node_health() - the state of @n; UNKNOWN unless it is ready and has reported one. */
Swarm__V1__HttpsHealth__State https_node_health(const Swarm__V1__Node *n);
/** https_node_reaches_proxy() - true if the requests of @n are known to be served. */
bool https_node_reaches_proxy(const Swarm__V1__Node *n);
/** https_check_interval_ms() - the time between two checks of a node that serves. */
uint32_t https_check_interval_ms(const struct view *v);

#endif
