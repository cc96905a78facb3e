/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/values.h"

#include <string.h>

#include "cli/deploy/read/record.h"
#include "common/base/macro.h"

static constexpr size_t SCOPE_SYNTAX_BYTES = sizeof("\"\":{},") - 1;
static constexpr size_t NAME_SYNTAX_BYTES = sizeof("\"\":,") - 1;

struct span {
    int64_t after, until;
};

static struct span span_of(const json_t *stored)
{
    return (struct span){ json_integer_value(json_array_get(stored, 0)),
                          json_integer_value(json_array_get(stored, 1)) };
}

/* Whether the stack has the effect of a deploy that began on the revision @base. That may have changed nothing, and
 * added no revision. */
static bool has_effect(const json_t *record, int64_t base)
{
    return record_deployed(record) > base ||
           (js_int(record, "Revision") == base && !record_is_withdrawn(record));
}

static bool has_value(const json_t *record, struct span s)
{
    if (js_int(record, "Revision") == 0) /* it was removed */
        return s.until == 0;
    return has_effect(record, s.after) && (s.until == 0 || !has_effect(record, s.until));
}

/* Return: borrowed; NULL unless the files use @name without a value. */
static json_t *empty_use(const json_t *uses, const char *scope, const char *name)
{
    json_t *names = json_object_get(uses, scope);
    json_t *use = json_is_string(names) ? names : json_object_get(names, name);

    return json_is_string(use) ? use : nullptr;
}

static void put(json_t *scopes, const char *scope, const char *name, json_t *owned)
{
    if (json_object_get(scopes, scope) == nullptr)
        (void)json_object_set_new(scopes, scope, json_object());
    (void)json_object_set_new(json_object_get(scopes, scope), name, owned);
}

json_t *values_lost(const json_t *record, const json_t *uses)
{
    json_t *lost = json_object(), *names, *span;
    const char *scope, *name;

    json_object_foreach(js_get(record, "Inputs.Values"), scope, names)
    {
        json_object_foreach(names, name, span)
        {
            json_t *use = empty_use(uses, scope, name);

            if (use != nullptr && has_value(record, span_of(span)))
                put(lost, scope, name, json_incref(use));
        }
    }
    return lost;
}

/* Return: false if @name is new and needs more than @room. */
static bool add(json_t *values, size_t *room, const char *scope, const char *name, struct span s)
{
    const json_t *names = json_object_get(values, scope);
    json_auto_t *stored = json_pack("[I,I]", (json_int_t)s.after, (json_int_t)s.until);
    const size_t bytes = (names == nullptr ? strlen(scope) + SCOPE_SYNTAX_BYTES : 0) +
                         strlen(name) + NAME_SYNTAX_BYTES +
                         json_dumpb(stored, nullptr, 0, JSON_COMPACT);

    if (json_object_get(names, name) != nullptr)
        return true;
    if (bytes > *room)
        return false;
    *room -= bytes;
    put(values, scope, name, json_incref(stored));
    return true;
}

/* @s with the running revision, which has the value, and with no end. */
static struct span extend(const json_t *record, struct span s)
{
    return (struct span){ SW_MAX(SW_MIN(s.after, record_deployed(record) - 1), 0), 0 };
}

/* The span of a name that has a value in this deploy. */
static struct span span_with_value(const json_t *record, const char *scope, const char *name)
{
    const json_t *values = js_get(record, "Inputs.Values");
    const json_t *stored = json_object_get(json_object_get(values, scope), name);

    if (stored != nullptr && has_value(record, span_of(stored)))
        return extend(record, span_of(stored));
    /* If nothing is known of the earlier revisions, they may have had the value. */
    return (struct span){ values != nullptr ? js_int(record, "Revision") : 0, 0 };
}

json_t *values_remember(const json_t *record, const json_t *uses, size_t *n_omitted)
{
    const int64_t running = js_int(record, "Revision");
    json_t *values = json_object(), *names, *each;
    size_t room = VALUES_BYTES_MAX - 1;
    const char *scope, *name;

    *n_omitted = 0;
    json_object_foreach((json_t *)(uintptr_t)uses, scope, names)
    {
        json_object_foreach(names, name, each)
        {
            if (json_is_true(each))
                *n_omitted +=
                    !add(values, &room, scope, name, span_with_value(record, scope, name));
        }
    }
    json_object_foreach(js_get(record, "Inputs.Values"), scope, names)
    {
        json_object_foreach(names, name, each)
        {
            const bool had_value = has_value(record, span_of(each));
            const bool keeps_value = had_value && empty_use(uses, scope, name) == nullptr;
            struct span s = had_value ? extend(record, span_of(each)) : span_of(each);

            if (!keeps_value && s.until == 0)
                s.until = running;
            if (keeps_value || running > 0) /* or else there is no revision to return to */
                (void)add(values, &room, scope, name, s);
        }
    }
    return values;
}
