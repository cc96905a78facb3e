/* SPDX-License-Identifier: Apache-2.0
 * rollback.h - the secrets, configs and networks that a rollback returns to. Pure; private to this
 * folder. */
#ifndef SWARM_MANAGER_API_CONTROL_ROLLBACK_H
#define SWARM_MANAGER_API_CONTROL_ROLLBACK_H

#include "manager/view/view.h"

/** rollback_check_removal() - refuse to remove the secret, config or network @o while an unfinished
 * update may need it. Return: 0; SW_E_CONFLICT. */
[[nodiscard]] int rollback_check_removal(const struct view *v, const struct view_object *o,
                                         struct sw_err *err);

/** rollback_restore_revisions() - in @t, an earlier specification of @s whose secrets and configs all
 * exist, replace each revision that is no longer kept by the newest. */
void rollback_restore_revisions(const struct view *v, const Swarm__V1__Service *s,
                                Swarm__V1__TaskSpec *t);

#endif
