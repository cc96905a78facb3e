/* SPDX-License-Identifier: Apache-2.0
 * removed.h - what a removed stack remembers while its data exists. Pure.
 *
 * Its data is each volume or folder whose record has one of its services as a user, each that it has claimed, and each
 * replicated volume with its label. If a removed stack is stored, these functions read the records of all volumes. */
#ifndef SWARM_MANAGER_STACK_REMOVED_H
#define SWARM_MANAGER_STACK_REMOVED_H

#include "manager/view/stack/stack.h"

/** stack_removed_store() - add the inputs of the stack @name to @x, if it has data. @s: its record, which still has
 * its revisions. */
void stack_removed_store(const struct view *v, const char *name, const Swarm__V1__Stack *s,
                         struct txn *x);
/** stack_removed_find() - Return: borrowed from @v; NULL unless the stack @name was removed and still has data. */
const Swarm__V1__RemovedStack *stack_removed_find(const struct view *v, const char *name);
/** stack_removed_resume() - move the inputs of the removed stack @name, if any, into its new record @s. */
void stack_removed_resume(const struct view *v, const char *name, Swarm__V1__Stack *s,
                          struct txn *x);
/** stack_removed_collect() - delete at most @batch of those that have no data any more. */
void stack_removed_collect(const struct view *v, size_t batch, struct txn *x);

#endif
