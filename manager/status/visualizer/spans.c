/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/visualizer/spans.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/json/member.h"
#include "manager/status/problems/text.h"
#include "manager/status/visualizer/state.h"

struct span {
    struct sw_list link;
    json_t *problem; /* NULL once the span has ended */
    bool found;      /* seen in the current spans_update() */
    json_int_t key;
    int64_t from_ms;
    int64_t changed_ms; /* when its problem last changed or ended */
    char kind[32];
    char name[STATE_NAME_MAX + 1];
};

static void drop(struct spans *s, struct span *span)
{
    json_decref(span->problem);
    sw_list_del(&span->link);
    sw_free(span);
    s->n--;
}

void spans_init(struct spans *s, struct past *past)
{
    *s = (struct spans){ .past = past };
    sw_list_init(&s->list);
}

void spans_fini(struct spans *s)
{
    sw_list_each_safe(l, &s->list) drop(s, sw_list_entry(l, struct span, link));
}

/* Return: a new span at the end of the list. @named has its kind, key and name. */
static struct span *add(struct spans *s, const json_t *named, int64_t from_ms)
{
    struct span *span = sw_calloc(1, sizeof(*span));

    span->key = json_integer_value(json_object_get(named, "key"));
    span->from_ms = from_ms;
    (void)snprintf(span->kind, sizeof(span->kind), "%s", sw_json_text(named, "kind"));
    (void)snprintf(span->name, sizeof(span->name), "%s", sw_json_text(named, "name"));
    sw_list_push_back(&s->list, &span->link);
    s->n++;
    return span;
}

/* Return: the open span of @problem, which is created if necessary. */
static struct span *span_of(struct spans *s, const json_t *problem, int64_t now_ms)
{
    json_int_t key = json_integer_value(json_object_get(problem, "key"));
    const char *kind = sw_json_text(problem, "kind");

    sw_list_each(l, &s->list)
    {
        struct span *span = sw_list_entry(l, struct span, link);

        if (span->problem != NULL && span->key == key && strcmp(span->kind, kind) == 0)
            return span;
    }
    return add(s, problem, now_ms);
}

/* Sets the span's problem. NULL ends the span. */
static void change(struct spans *s, struct span *span, json_t *problem, int64_t now_ms)
{
    s->edition++;
    s->problems_moved = true;
    if (span->problem == NULL || problem == NULL)
        s->spans_moved = true;
    if (span->problem != NULL)
        past_keep(s->past, "problems", span->problem, span->changed_ms, now_ms);
    json_decref(span->problem);
    span->problem = json_incref(problem);
    span->changed_ms = now_ms;
}

void spans_update(struct spans *s, const json_t *problems, int64_t now_ms)
{
    for (size_t i = 0; i < json_array_size(problems); i++) {
        json_t *problem = json_array_get(problems, i);
        struct span *span = span_of(s, problem, now_ms);

        span->found = true;
        if (!json_equal(span->problem, problem))
            change(s, span, problem, now_ms);
    }
    sw_list_each_safe(l, &s->list)
    {
        struct span *span = sw_list_entry(l, struct span, link);

        if (span->problem != NULL && !span->found)
            change(s, span, NULL, now_ms);
        span->found = false;
    }
    spans_expire(s, now_ms);
}

void spans_expire(struct spans *s, int64_t now_ms)
{
    sw_list_each_safe(l, &s->list)
    {
        struct span *span = sw_list_entry(l, struct span, link);

        if (span->problem == NULL && (s->n > SPANS_MAX || span->changed_ms < now_ms - PAST_MS))
            drop(s, span);
    }
}

static json_t *list_json(const struct spans *s, bool with_problems)
{
    json_t *list = json_array();

    sw_list_each(l, &s->list)
    {
        const struct span *span = sw_list_entry(l, struct span, link);
        json_t *j = json_pack("{s:s,s:I,s:I}", "kind", span->kind, "key", span->key, "from",
                              (json_int_t)span->from_ms);

        text_put(j, "name", span->name, STATE_NAME_MAX);
        state_put_int(j, "to", span->problem == NULL ? span->changed_ms : 0);
        if (with_problems && span->problem != NULL) {
            (void)json_object_set(j, "problem", span->problem);
            state_put_int(j, "changed", span->changed_ms);
        }
        (void)json_array_append_new(list, j);
    }
    return list;
}

json_t *spans_json(const struct spans *s)
{
    return list_json(s, false);
}

json_t *spans_problems(const struct spans *s, int64_t at_ms)
{
    json_t *list = json_array();

    sw_list_each(l, &s->list)
    {
        const struct span *span = sw_list_entry(l, struct span, link);

        if (span->problem != NULL && span->changed_ms <= at_ms)
            (void)json_array_append(list, span->problem);
    }
    return list;
}

/* ---- across restarts ------------------------------------------------------------------------- */

json_t *spans_save(const struct spans *s)
{
    return list_json(s, true);
}

static int restore_span(struct spans *s, const json_t *saved, int64_t end_ms)
{
    const json_t *problem = json_object_get(saved, "problem");
    const int64_t from_ms = json_integer_value(json_object_get(saved, "from"));
    const int64_t changed_ms =
        json_integer_value(json_object_get(saved, problem != NULL ? "changed" : "to"));
    struct span *span;

    if (sw_json_text(saved, "kind")[0] == '\0' || !past_is_time(from_ms) ||
        !past_is_time(changed_ms) || (problem != NULL && !json_is_object(problem)))
        return SW_E_CORRUPT;
    span = add(s, saved, from_ms);
    span->changed_ms = problem != NULL ? end_ms : changed_ms;
    if (problem != NULL)
        past_keep(s->past, "problems", problem, changed_ms, end_ms);
    return 0;
}

int spans_restore(struct spans *s, const json_t *saved, int64_t end_ms)
{
    int r = json_is_array(saved) ? 0 : SW_E_CORRUPT;

    for (size_t i = 0; r == 0 && i < json_array_size(saved); i++)
        r = restore_span(s, json_array_get(saved, i), end_ms);
    return r;
}

void spans_add_gap(struct spans *s, int64_t from_ms, int64_t to_ms)
{
    struct span *span = add(s, NULL, from_ms);

    strcpy(span->kind, "gap");
    span->changed_ms = to_ms;
}
