/* SPDX-License-Identifier: Apache-2.0
 * unusable_fields.h - values in a service that cannot be applied, but with which earlier releases ran
 * its tasks. They are removed with a warning instead of being refused. Pure. */
#ifndef SWARM_MANAGER_API_CONTROL_UNUSABLE_FIELDS_H
#define SWARM_MANAGER_API_CONTROL_UNUSABLE_FIELDS_H

#include "common/base/strs.h"
#include "manager/view/view.h"

/** unusable_fields_drop() - remove these values from @spec, which has a container.
 * @was: the current specification, or NULL. If it has the same ones they are kept, so that an
 * unrelated update does not replace the tasks. @warnings: appended to; may be NULL. */
void unusable_fields_drop(Swarm__V1__ServiceSpec *spec, const Swarm__V1__ServiceSpec *was,
                          struct sw_strs *warnings);

#endif
