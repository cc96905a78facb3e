/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/entry.h"

#include <assert.h>

#include "common/json/member.h"
#include "manager/status/problems/object_state.h"
#include "manager/status/problems/text.h"

json_t *problem_add(json_t *list, const char *code, uint64_t key, const char *name,
                    int64_t since_ms)
{
    json_t *j;

    assert(sw_problem_kind_by_code(code) != NULL);
    j = json_pack("{s:s,s:I,s:I}", "kind", code, "key", (json_int_t)key, "since",
                  (json_int_t)since_ms);
    text_put(j, "name", name, STATE_NAME_MAX);
    (void)json_array_append_new(list, j);
    return j;
}

void problem_note_due(int64_t *due_ms, int64_t at_ms)
{
    if (at_ms != 0 && (*due_ms == 0 || at_ms < *due_ms))
        *due_ms = at_ms;
}

void problem_defer(json_t *problem, int64_t until_ms, int64_t now_ms, int64_t *due_ms)
{
    if (until_ms <= now_ms)
        return;
    state_put_int(problem, "until", until_ms);
    problem_note_due(due_ms, until_ms);
}

bool problem_has_come(int64_t at_ms, int64_t now_ms, int64_t *due_ms)
{
    if (at_ms > now_ms)
        problem_note_due(due_ms, at_ms);
    return at_ms <= now_ms;
}

const struct sw_problem_kind *problem_kind(const json_t *problem)
{
    const struct sw_problem_kind *k = sw_problem_kind_by_code(sw_json_text(problem, "kind"));

    assert(k != NULL);
    return k;
}

bool problem_is_pending(const json_t *problem)
{
    return sw_json_int(problem, "until") != 0;
}

bool problem_is_error(const json_t *problem)
{
    return !problem_is_pending(problem) && problem_kind(problem)->severity == SW_PROBLEM_ERROR;
}
