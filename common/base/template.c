/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/template.h"

#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"

#define LABELS    ".Service.Labels"
#define NAMED_MAX 200 /* longest placeholder that an error message quotes */

/* index .Service.Labels "a.b": for keys that are no Go name. */
static const char *indexed_label(const char *s, size_t n, const struct sw_template *t)
{
    static const char head[] = "index " LABELS " ";
    size_t skip = strlen(head);

    if (n < skip + 2 || memcmp(s, head, skip) != 0)
        return NULL;
    for (; skip < n && s[skip] == ' '; skip++)
        ;
    if (n < skip + 2 || s[skip] != '"' || s[n - 1] != '"')
        return NULL;
    return t->label(t->arg, s + skip + 1, n - skip - 2);
}

/* Return: the value, NULL when there is no such field. */
static const char *field(const char *s, size_t n, const struct sw_template *t)
{
    const struct {
        const char *name;
        const char *value;
    } fields[] = {
        { ".Service.ID", t->service_id },    { ".Service.Name", t->service_name },
        { ".Node.ID", t->node_id },          { ".Node.Hostname", t->node_hostname },
        { ".Node.Platform.OS", t->node_os }, { ".Node.Platform.Architecture", t->node_arch },
        { ".Task.ID", t->task_id },          { ".Task.Name", t->task_name },
        { ".Task.Slot", t->task_slot },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(fields); i++) {
        if (strlen(fields[i].name) == n && memcmp(fields[i].name, s, n) == 0)
            return fields[i].value;
    }
    if (n > strlen(LABELS ".") && memcmp(s, LABELS ".", strlen(LABELS ".")) == 0)
        return t->label(t->arg, s + strlen(LABELS "."), n - strlen(LABELS "."));
    return indexed_label(s, n, t);
}

/* Evaluates a call such as: secret "name". Only the contents of secrets and configs may use
 * these. */
static struct sw_template_data call_function(const char *s, size_t n, const struct sw_template *t)
{
    static const char *const functions[] = { "secret", "config", "env" };

    for (size_t i = 0; t->call != NULL && i < SW_ARRAY_LEN(functions); i++) {
        size_t at = strlen(functions[i]);

        if (n <= at || memcmp(s, functions[i], at) != 0 || s[at] != ' ')
            continue;
        for (; at < n && s[at] == ' '; at++)
            ;
        if (n - at >= 2 && s[at] == '"' && s[n - 1] == '"')
            return t->call(t->call_arg, functions[i], s + at + 1, n - at - 2);
    }
    return (struct sw_template_data){ NULL, 0 };
}

static struct sw_template_data value_of(const char *s, size_t n, const struct sw_template *t)
{
    const char *value = field(s, n, t);

    return value != NULL ? (struct sw_template_data){ value, strlen(value) }
                         : call_function(s, n, t);
}

struct sink {
    char *out; /* NULL: only compute the length */
    size_t len;
};

static void put(struct sink *s, const void *p, size_t n)
{
    if (s->out != NULL && n > 0)
        memcpy(s->out + s->len, p, n);
    s->len += n;
}

int sw_template_fill(const void *text, size_t len, const struct sw_template *t, char *out,
                     size_t *out_len, struct sw_err *err)
{
    const char *end = (const char *)text + len;
    struct sink s = { out, 0 };
    const char *p = text;

    while (p < end) {
        const char *open = memmem(p, (size_t)(end - p), "{{", 2);
        struct sw_template_data value;
        const char *close;

        if (open == NULL)
            break;
        close = memmem(open, (size_t)(end - open), "}}", 2);
        if (close == NULL)
            return sw_err_set(err, SW_E_INVALID, "\"{{\" is never closed");
        put(&s, p, (size_t)(open - p));
        for (open += 2; *open == ' '; open++)
            ;
        p = close + 2;
        while (close > open && close[-1] == ' ')
            close--;
        value = value_of(open, (size_t)(close - open), t);
        if (value.p == NULL)
            return sw_err_set(err, SW_E_INVALID, "no value for \"%.*s\"",
                              (int)SW_MIN(close - open, NAMED_MAX), open);
        put(&s, value.p, value.len);
    }
    if (p < end)
        put(&s, p, (size_t)(end - p));
    *out_len = s.len;
    return 0;
}

int sw_template_expand(const char *text, const struct sw_template *t, char **out,
                       struct sw_err *err)
{
    size_t len = strlen(text);
    struct sw_err why;
    char *filled;
    size_t n = 0;

    if (sw_template_fill(text, len, t, NULL, &n, &why) < 0)
        return sw_err_set(err, why.code, "template \"%s\": %s", text, why.msg);
    filled = sw_malloc(n + 1);
    if (filled == NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    (void)sw_template_fill(text, len, t, filled, &n, &why);
    filled[n] = '\0';
    *out = filled;
    return 0;
}
