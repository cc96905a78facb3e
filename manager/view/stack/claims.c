/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/stack/claims.h"

#include <strings.h>

const Swarm__V1__StackClaims *claims_stored(const struct view *v, const char *stack)
{
    static const Swarm__V1__StackClaims none = SWARM__V1__STACK_CLAIMS__INIT;
    const Swarm__V1__StackClaims *all =
        stack != nullptr
            ? resource_get(v, RESOURCE_STACK_CLAIMS, stack, &swarm__v1__stack_claims__descriptor)
            : nullptr;

    return all != nullptr ? all : &none;
}

bool claims_name_service(const struct view *v, const char *stack, const char *service)
{
    const Swarm__V1__StackClaims *all = claims_stored(v, stack);

    for (size_t i = 0; i < all->n_claims; i++) {
        if (strcasecmp(all->claims[i]->service, service) == 0)
            return true;
    }
    return false;
}
