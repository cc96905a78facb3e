/* SPDX-License-Identifier: Apache-2.0
 * volume_use.h - the request to make a copy of a volume current. The rules of control.h apply. */
#ifndef SWARM_MANAGER_API_CONTROL_VOLUME_USE_H
#define SWARM_MANAGER_API_CONTROL_VOLUME_USE_H

#include "manager/api/control/control.h"
#include "manager/storage/use/use.h"

/** control_volume_use() - commit volume_use(), and return its errors. @request is copied; its time
 * is ignored. */
int control_volume_use(struct control *c, const struct volume_use_request *request,
                       control_done *done, void *arg, struct sw_err *err);

#endif
