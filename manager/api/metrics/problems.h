/* SPDX-License-Identifier: Apache-2.0
 * problems.h - the series swarm_problem, which has a sample for each problem of any kind. Pure. */
#ifndef SWARM_MANAGER_API_METRICS_PROBLEMS_H
#define SWARM_MANAGER_API_METRICS_PROBLEMS_H

#include <jansson.h>

#include "common/base/buf.h"
#include "manager/view/view.h"

/** problem_metrics_write() - append the series to @out.
 * @list:    from problems_find(); borrowed
 * @self:    this manager's node; may be NULL
 * @leading: false to write only the problems that this manager knows of itself */
void problem_metrics_write(const struct view *v, const json_t *list, const struct view_node *self,
                           bool leading, struct sw_buf *out);

#endif
