/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/metrics/problems.h"

#include "common/metrics/text.h"
#include "manager/status/problems/describe.h"
#include "manager/status/problems/entry.h"

void problem_metrics_write(const struct view *v, const json_t *list, const struct view_node *self,
                           bool leading, struct sw_buf *out)
{
    static const struct sw_metric metric = { "swarm_problem", SW_METRIC_GAUGE,
                                             "1 for each problem that \"swarm status\" lists." };
    json_auto_t *described = problems_describe(v, list, self);
    const json_t *p;
    size_t i;

    sw_metric_header(out, &metric);
    json_array_foreach(json_object_get(described, "Problems"), i, p)
    {
        const char *kind = problem_text(p, "Kind");

        if (leading || sw_problem_kind_by_name(kind)->source == SW_PROBLEM_LOCAL)
            sw_metric_sample(
                out, &metric,
                SW_METRIC_LABELS(
                    { "kind", kind }, { "severity", problem_text(p, "Severity") },
                    { "object", problem_text(p, "Object") }, { "name", problem_text(p, "Name") },
                    { "id", problem_text(p, "ID") }, { "stack", problem_text(p, "Stack") }),
                1);
    }
}
