/* SPDX-License-Identifier: Apache-2.0
 * routes.h - the problem of a service whose HTTPS routes do not work. Pure. */
#ifndef SWARM_MANAGER_STATUS_PROBLEMS_ROUTES_H
#define SWARM_MANAGER_STATUS_PROBLEMS_ROUTES_H

#include "common/base/buf.h"
#include "manager/view/view.h"

/** routes_failing_since_ms() - append the first failing route of @s and the number of others to @why.
 * Certificates are left out, because they are problems of their own. Return: 0 if none fails. */
int64_t routes_failing_since_ms(const Swarm__V1__Service *s, struct sw_buf *why);

#endif
