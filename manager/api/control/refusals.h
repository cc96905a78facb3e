/* SPDX-License-Identifier: Apache-2.0
 * refusals.h - all reasons against a service specification, for the preview of a deploy. A request
 * that creates or updates the service fails with the first of them. */
#ifndef SWARM_MANAGER_API_CONTROL_REFUSALS_H
#define SWARM_MANAGER_API_CONTROL_REFUSALS_H

#include "common/base/strs.h"
#include "manager/api/control/control.h"

/** control_list_invalid() - like control_validate_service(), but append the error of each invalid part
 * to @out. A deploy replaces the whole specification, so an error counts even if @was has it too. */
void control_list_invalid(const Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                          struct sw_strs *out);
/** control_service_prepare() - complete @spec with what it inherits from @s, which is NULL for a new service, and
 * with the defaults. Append each reason against it to @out. Networks, secrets and the ports of other services
 * are not checked, because the same deploy may change them first. */
void control_service_prepare(struct control *c, const struct view_service *s,
                             Swarm__V1__ServiceSpec *spec, struct sw_strs *out);
/** control_service_prepare_restored() - likewise for @spec from a revision of a stack, which has its defaults and is
 * not validated again. */
void control_service_prepare_restored(struct control *c, const struct view_service *s,
                                      Swarm__V1__ServiceSpec *spec, struct sw_strs *out);

#endif
