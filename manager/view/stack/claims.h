/* SPDX-License-Identifier: Apache-2.0
 * claims.h - read the stored claims of a stack. manager/storage/claims writes them. Pure. */
#ifndef SWARM_MANAGER_VIEW_STACK_CLAIMS_H
#define SWARM_MANAGER_VIEW_STACK_CLAIMS_H

#include "manager/view/resource/resource.h"
#include "swarm/v1/stack_claims.pb-c.h"

#define CLAIM_STATE(name) SWARM__V1__STACK_CLAIM__STATE__##name

/** claims_stored() - the record of @stack, borrowed from @v. Never NULL: it is empty if there is none, or @stack is NULL. */
const Swarm__V1__StackClaims *claims_stored(const struct view *v, const char *stack);
/** claims_name_service() - true if @stack, which may be NULL, has or had a claim of @service, in any case. */
bool claims_name_service(const struct view *v, const char *stack, const char *service);

#endif
