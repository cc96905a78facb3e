/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/https/health.h"

#include "manager/view/predicates.h"

#define INTERVAL_MS 10000

Swarm__V1__HttpsHealth__State https_node_health(const Swarm__V1__Node *n)
{
    if (!node_is_ready(n) || n->description == NULL || n->description->https_health == NULL ||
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

/* Each check costs a proxy a TLS handshake. */
uint32_t https_check_interval_ms(const struct view *v)
{
    return (uint32_t)(view_count(v, VIEW_NODE) / HTTPS_INTERVAL_NODES + 1) * INTERVAL_MS;
}
