/* SPDX-License-Identifier: Apache-2.0
 * unusable_fields.h - values in a service that no node could apply. Pure. */
#ifndef SWARM_MANAGER_API_CONTROL_UNUSABLE_FIELDS_H
#define SWARM_MANAGER_API_CONTROL_UNUSABLE_FIELDS_H

#include "manager/view/view.h"

/** unusable_fields_check() - refuse such a value in @spec, which has a container. Return: 0; SW_E_INVALID. */
int unusable_fields_check(const Swarm__V1__ServiceSpec *spec, struct sw_err *err);

#endif
