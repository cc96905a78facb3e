/* SPDX-License-Identifier: Apache-2.0
 * runtime_filter.h - which runtimes the lists of services and tasks include.
 *
 * dockerd lists only the runtime "container" unless a filter names another. Tools rely on that when they
 * update or remove all that is listed, which the built-in proxy does not allow. */
#ifndef SWARM_MANAGER_API_SERVICE_RUNTIME_FILTER_H
#define SWARM_MANAGER_API_SERVICE_RUNTIME_FILTER_H

#include "manager/api/list.h"
#include "manager/view/view.h"

/** runtime_filter_service() - whether @l may include @s. Without the filter "runtime", the proxy is
 * included for the program "swarm", and if a filter has its whole name or ID. */
bool runtime_filter_service(const struct api_list *l, const struct view_service *s);
/** runtime_filter_task() - likewise for a task, which the filters "service" and "id" can name. */
bool runtime_filter_task(const struct api_list *l, const struct view_task *t);

#endif
