/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/depends_on.h"

#include <string.h>
#include <strings.h>

#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/rules/name.h"

#define ENTRY_MAX 160 /* characters */

static const struct {
    const char *name, *in_compose;
} conditions[] = {
    [SW_CONDITION_STARTED] = { "started", "service_started" },
    [SW_CONDITION_HEALTHY] = { "healthy", "service_healthy" },
    [SW_CONDITION_COMPLETED] = { "completed", "service_completed_successfully" },
};

const char *sw_condition_name(enum sw_condition c)
{
    return conditions[c].name;
}

bool sw_condition_parse(const char *text, enum sw_condition *out)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(conditions); i++) {
        if (strcmp(text, conditions[i].name) == 0 || strcmp(text, conditions[i].in_compose) == 0) {
            *out = (enum sw_condition)i;
            return true;
        }
    }
    return false;
}

/* Return: the next field of the entry at @rest without blanks, or NULL if there is none. */
static const char *next_field(char **rest)
{
    char *field = strsep(rest, ":");

    return field != NULL ? sw_text_trim_stored(field) : NULL;
}

static int parse_entry(const char *text, size_t len, struct sw_dependency *d,
                       struct sw_label_err *e)
{
    char entry[ENTRY_MAX + 1];
    char *rest = entry;
    const char *field;
    struct sw_err why;

    if (len > ENTRY_MAX)
        return sw_label_fail(e, SW_LABEL_DEPENDS_ON, "\"%.64s...\" is too long", text);
    memcpy(entry, text, len);
    entry[len] = '\0';
    field = next_field(&rest);
    if (strlen(field) > SW_DEPENDENCY_NAME_MAX || sw_name_service(field, &why) < 0)
        return sw_label_fail(e, SW_LABEL_DEPENDS_ON, "\"%s\" is not a valid service name", field);
    *d = (struct sw_dependency){ .condition = SW_CONDITION_STARTED };
    memcpy(d->service, field, strlen(field));
    field = next_field(&rest);
    if (field != NULL && sw_condition_parse(field, &d->condition))
        field = next_field(&rest);
    d->optional = field != NULL && strcmp(field, "optional") == 0;
    if (d->optional)
        field = next_field(&rest);
    if (field != NULL)
        return sw_label_fail(e, SW_LABEL_DEPENDS_ON,
                             "unexpected \"%s\" after %s: the form is "
                             "SERVICE[:started|healthy|completed][:optional]",
                             field, d->service);
    return 0;
}

int sw_dependencies_parse(const struct sw_labels *l, struct sw_dependencies *out,
                          struct sw_label_err *e)
{
    const char *text = sw_label_get(l, SW_LABEL_DEPENDS_ON);
    size_t n = 0;

    out->n = 0;
    for (; text != NULL; n++) {
        size_t len = strcspn(text, ",");

        if (n == SW_DEPENDENCIES_MAX)
            return sw_label_fail(e, SW_LABEL_DEPENDS_ON, "more than %d services",
                                 SW_DEPENDENCIES_MAX);
        if (parse_entry(text, len, &out->v[n], e) < 0)
            return e->err.code;
        if (strcasecmp(out->v[n].service, l->service) == 0)
            return sw_label_fail(e, SW_LABEL_DEPENDS_ON, "dependency cycle: %s -> %s", l->service,
                                 l->service);
        text = text[len] != '\0' ? text + len + 1 : NULL;
    }
    out->n = n;
    return 0;
}

int sw_dependencies_check(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    struct sw_dependencies ignored;

    (void)label;
    return sw_dependencies_parse(l, &ignored, e);
}
