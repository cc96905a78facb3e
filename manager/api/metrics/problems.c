/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/metrics/problems.h"

#include "common/json/member.h"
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
        const char *kind = sw_json_text(p, "Kind");

        if (leading || sw_problem_kind_by_name(kind)->source == SW_PROBLEM_LOCAL)
            sw_metric_sample(
                out, &metric,
                SW_METRIC_LABELS(
                    { "kind", kind }, { "severity", sw_json_text(p, "Severity") },
                    { "object", sw_json_text(p, "Object") }, { "name", sw_json_text(p, "Name") },
                    { "id", sw_json_text(p, "ID") }, { "stack", sw_json_text(p, "Stack") }),
                1);
    }
}
