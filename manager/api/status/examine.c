/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/status/examine.h"

#include "common/json/member.h"
#include "manager/status/problems/monitor.h"
#include "manager/status/problems/verdict/input.h"
#include "manager/view/names.h"
#include "manager/view/predicates.h"

size_t examine_task(const struct api *a, const struct view_task *t, int64_t since_ms,
                    struct sw_verdict *v)
{
    verdict_input_add(a->o.problems, t, since_ms, sw_now_ns(), v);
    return t->t->spec_version != t->service->s->spec_version ? (size_t)8 * API_WORK_OBJECT : 0;
}

json_t *examine_task_json(const struct api *a, uint64_t key)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const struct view_task *t = view_task(a->view, key);

    if (t == NULL)
        return NULL;
    (void)task_json_write(a->task_json, t, &text);
    return json_loads(sw_buf_str(&text), 0, NULL);
}

void examine_describe(const struct api *a, const struct sw_verdict *v, struct sw_buf *out)
{
    const struct view_task *t = view_task(a->view, v->cause);
    const Swarm__V1__Node *node = t != NULL ? view_node_msg(t->node) : NULL;
    const Swarm__V1__NodeState state = unconfirmed_node_state(api_unconfirmed(a), node);
    json_auto_t *task = examine_task_json(a, v->cause);
    const json_t *status = json_object_get(task, "Status");
    const struct sw_verdict_cause cause = { sw_json_text(status, "State"),
                                            sw_json_text(status, "Err"), node_hostname(node),
                                            node != NULL ? node_state_name(state) : "" };

    sw_verdict_describe(v, task != NULL ? &cause : NULL, out);
}
