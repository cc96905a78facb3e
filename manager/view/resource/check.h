/* SPDX-License-Identifier: Apache-2.0
 * check.h - the payloads that must be valid before they enter a view. Pure. */
#ifndef SWARM_MANAGER_VIEW_RESOURCE_CHECK_H
#define SWARM_MANAGER_VIEW_RESOURCE_CHECK_H

#include "manager/view/resource/resource.h"

/** resource_check_payload() - check @r if it is a replicated volume. No default can replace that record,
 * because only it says which copy is current. Any thread. Return: 0; SW_E_CORRUPT; -ENOMEM. */
int resource_check_payload(const Swarm__V1__Resource *r, struct sw_err *err);

#endif
