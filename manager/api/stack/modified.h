/* SPDX-License-Identifier: Apache-2.0
 * modified.h - the services of stacks that were changed, added or removed by hand.
 *
 * A caller passes each service to stack_note_service(), with a JSON object that is initially empty, and then asks
 * for each stack. Both functions add to @work, in the units of list.h. */
#ifndef SWARM_MANAGER_API_STACK_MODIFIED_H
#define SWARM_MANAGER_API_STACK_MODIFIED_H

#include <jansson.h>

#include "manager/view/stack/stack.h"

/** stack_note_service() - record in @modified whether @s was changed or added by hand. All arguments are borrowed. */
void stack_note_service(const struct view *v, const Swarm__V1__Service *s, json_t *modified,
                        size_t *work);
/** stack_modified_json() - their names in the stack @r, for which stack_of() is not NULL. Returned. */
json_t *stack_modified_json(const struct view *v, const Swarm__V1__Resource *r, json_t *modified,
                            size_t *work);

#endif
