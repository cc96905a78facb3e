/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/https/health.h"

Swarm__V1__HttpsHealth__State https_node_health(const Swarm__V1__Node *n)
{
    if (n->status == NULL || n->status->state != SWARM__V1__NODE_STATE__NODE_READY ||
        n->description == NULL || n->description->https_health == NULL ||
        (unsigned)n->description->https_health->state > HTTPS_HEALTH(UNUSED))
        return HTTPS_HEALTH(UNKNOWN);
    return n->description->https_health->state;
}

bool https_node_reaches_proxy(const Swarm__V1__Node *n)
{
    const Swarm__V1__HttpsHealth__State state = https_node_health(n);

    return state == HTTPS_HEALTH(SERVING) || state == HTTPS_HEALTH(DRAINING) ||
           state == HTTPS_HEALTH(UNUSED);
}
