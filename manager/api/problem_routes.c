/* SPDX-License-Identifier: Apache-2.0
 * problem_routes.c - GET /problems, an extension: everything that is wrong in the cluster. */
#include "common/base/time.h"
#include "manager/api/api_priv.h"
#include "manager/api/list.h"
#include "manager/status/problems/describe.h"
#include "manager/status/problems/monitor.h"

static json_t *problems_json(const struct api *a)
{
    const struct sw_id self = a->o.self(a->o.arg);
    json_t *j = problems_describe(a->view, problem_monitor_list(a->o.problems),
                                  view_node_by_id(a->view, self.b));

    (void)json_object_set_new(j, "Current", json_boolean(a->o.is_leader(a->o.arg)));
    (void)json_object_set_new(
        j, "Truncated",
        json_boolean(problems_are_truncated(problem_monitor_search(a->o.problems))));
    return j;
}

static int step(struct api_list *l, struct sw_err *err)
{
    (void)err;
    l->work += API_WORK_SLICE;
    if (problem_monitor_update(l->a->o.problems, sw_now_ms()) == PROBLEMS_MORE)
        return API_LIST_MORE;
    api_list_dump(l, problems_json(l->a));
    sw_buf_putc(&l->out, '\n');
    return API_LIST_END;
}

static void list(struct http_request *req, void *arg)
{
    static const struct api_list_ops ops = { sizeof(struct api_list), NULL, step, NULL };
    struct api_list *l = api_enter_reading(arg, req) ? api_list_new(arg, req, &ops) : NULL;

    if (l == NULL)
        return;
    api_list_set_text(l, "application/json");
    api_list_start(l, 0); /* usually little has changed since the last search */
}

const struct http_route api_problem_routes[] = {
    { "GET", "/problems", list, HTTP_BODY_WHOLE, 0 },
    {},
};
