/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/describe.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "common/rules/label.h"
#include "common/rules/task_status.h"
#include "manager/status/problems/entry.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/text.h"
#include "manager/view/predicates.h"

void problem_put_inline(struct sw_buf *out, const char *text)
{
    for (const char *s = text; *s != '\0'; s++)
        sw_buf_add(out, (unsigned char)*s < ' ' || *s == 0x7f ? " " : s, 1);
}

void problem_summarize(const struct problem_summary *s, struct sw_buf *out)
{
    const struct sw_problem_kind *k = s->kind;

    sw_buf_printf(out, "%s ", s->of_run ? "Job" : k != NULL ? k->subject : "Object");
    if (s->name != NULL && (k == NULL || k->object != SW_PROBLEM_OF_CLUSTER)) {
        problem_put_inline(out, s->name);
        sw_buf_putc(out, ' ');
    }
    sw_buf_puts(out, s->of_run ? "has a failed run" : k != NULL ? k->predicate : "has a problem");
    if (s->name != NULL && s->replicas > 0 && !s->of_run)
        sw_buf_printf(out, " (%" PRIu32 " replica%s)", s->replicas, s->replicas > 1 ? "s" : "");
}

static void put_time(json_t *j, const char *member, int64_t ms)
{
    if (ms > 0)
        (void)json_object_set_new(j, member, text_time_json(ms * SW_NS_PER_MS));
}

static json_t *describe(const struct view *v, const json_t *problem, const struct view_node *self)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf summary = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf command = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf remedy = SW_BUF_INIT;
    const struct sw_problem_kind *k = problem_kind(problem);
    const struct view_object *o = view_object(v, (uint64_t)sw_json_int(problem, "key"));
    const char *name = sw_json_text(problem, "name");
    json_t *j;

    if (k->source == SW_PROBLEM_LOCAL) {
        o = self != NULL ? self->o : NULL;
        name = self != NULL ? node_hostname(self->n) : "on this node";
    }
    problem_summarize(&(struct problem_summary){ k, name, (uint32_t)sw_json_int(problem, "count"),
                                                 sw_json_int(problem, "run") != 0 },
                      &summary);
    sw_problem_command(k, name, o != NULL ? o->id : "", &command);
    sw_problem_remedy(k, name, &remedy);
    j = json_pack("{s:s,s:s,s:s,s:s,s:o}", "Kind", k->name, "Severity",
                  sw_problem_severity_name(k->severity), "Object",
                  sw_problem_object_name(k->object), "ID", o != NULL ? o->id : "", "Name",
                  text_json(name, STATE_NAME_MAX));
    if (o != NULL && o->kind == VIEW_SERVICE)
        text_put(j, "Stack", view_label(view_annotations(VIEW_SERVICE, o->msg), SW_LABEL_STACK),
                 STATE_NAME_MAX);
    if (k->object == SW_PROBLEM_OF_STACK)
        text_put(j, "Stack", name, STATE_NAME_MAX);
    put_time(j, "Since", sw_json_int(problem, "since"));
    put_time(j, "Until", sw_json_int(problem, "until"));
    put_time(j, "RunStartedAt", sw_json_int(problem, "run"));
    text_put(j, "Summary", sw_buf_str(&summary), SIZE_MAX);
    text_put(j, "Detail", sw_json_text(problem, "error"), SIZE_MAX);
    text_put(j, "Reason", sw_reason_info((uint32_t)sw_json_int(problem, "reason"))->name, SIZE_MAX);
    text_put(j, "Remedy", sw_buf_str(&remedy), SIZE_MAX);
    text_put(j, "Command", sw_buf_str(&command), SIZE_MAX);
    return j;
}

json_t *problems_describe(const struct view *v, const json_t *list, const struct view_node *self)
{
    json_t *problems = json_array();
    json_t *pending = json_array();

    for (const struct sw_problem_kind *k = sw_problem_kinds; k->name != NULL; k++) {
        for (size_t i = 0; i < json_array_size(list); i++) {
            const json_t *problem = json_array_get(list, i);

            if (strcmp(sw_json_text(problem, "kind"), sw_problem_code(k)) == 0)
                (void)json_array_append_new(problem_is_pending(problem) ? pending : problems,
                                            describe(v, problem, self));
        }
    }
    return json_pack("{s:o,s:o}", "Problems", problems, "Pending", pending);
}
