/* SPDX-License-Identifier: Apache-2.0
 * unbind.h - a specification in the form in which a revision stores it. Pure. */
#ifndef SWARM_MANAGER_VIEW_STACK_UNBIND_H
#define SWARM_MANAGER_VIEW_STACK_UNBIND_H

#include "manager/view/view.h"

/** stack_find_network() - the network with the name or ID @target, borrowed; or NULL. */
const struct view_object *stack_find_network(const struct view *v, const char *target);
/** stack_unbind() - make @spec refer to networks, secrets and configs only by name. */
void stack_unbind(const struct view *v, Swarm__V1__ServiceSpec *spec);

#endif
