/* SPDX-License-Identifier: Apache-2.0
 * project.h - which stacks belong to one project, such as production and staging. Private to the folder. */
#ifndef SWARM_MANAGER_API_STACK_PROJECT_H
#define SWARM_MANAGER_API_STACK_PROJECT_H

#include "manager/view/stack/stack.h"

/** stack_project_is_same() - true if @a and @b were deployed from one directory of one Git repository. If either has no
 * Git, they must have been deployed from one directory of one machine. */
bool stack_project_is_same(const Swarm__V1__Stack *a, const Swarm__V1__Stack *b);

/** stack_project_commit() - set the project of @edit, the next record of the stack @name. It reads the other stacks only if
 * the deploy comes from another repository than the last, or without Git from another directory. */
void stack_project_commit(const struct view *v, const char *name, Swarm__V1__Stack *edit);

#endif
