/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/yaml/interp.h"

#include <ctype.h>
#include <string.h>

#include "cli/yaml/unset.h"

#define NESTED_MAX 32

static size_t name_len(const char *s)
{
    size_t n = 0;

    if (*s != '_' && !isalpha((unsigned char)*s))
        return 0;
    while (s[n] == '_' || isalnum((unsigned char)s[n]))
        n++;
    return n;
}

/* Appends the value of a variable. One that is unset is recorded for a warning. */
static int put_variable(struct sw_buf *out, const char *name, const char *value, bool has_braces,
                        struct interp *x, struct sw_err *err)
{
    unset_insert(x->table, name, value, has_braces);
    if (value == NULL) {
        if (!strv_has(&x->unset, name))
            strv_add(&x->unset, name);
        return 0;
    }
    x->inserted_bytes += strlen(value);
    if (x->inserted_bytes > INTERP_BYTES_MAX)
        return sw_err_set(err, SW_E_EXHAUSTED, "variables expand to more than %u MiB of text",
                          INTERP_BYTES_MAX >> 20);
    sw_buf_puts(out, value);
    return 0;
}

/* Appends the text after the operator "-" or "+". */
static int put_operand(struct sw_buf *out, const char *text, struct interp *x, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *replaced = NULL;
    bool changed;

    if (x->nested && interp_string(text, x, &replaced, &changed, err) < 0)
        return err->code;
    sw_buf_puts(out, x->nested ? replaced : text);
    return 0;
}

/* The brace that closes the one at @s, or NULL. */
static const char *closing_brace(const char *s, bool nested)
{
    unsigned open = 0;

    for (const char *p = s; nested && *p != '\0'; p++) {
        if (*p == '{' && ++open > NESTED_MAX)
            return NULL;
        if (*p == '}' && --open == 0)
            return p;
    }
    return strchr(s, '}');
}

/* What is between the braces. @body: "A:-default". */
static int braced(struct sw_buf *out, const char *body, struct interp *x, struct sw_err *err)
{
    size_t n = name_len(body);
    SW_CLEANUP(sw_free_ptr) char *name = cli_strndup(body, n);
    const char *value = n > 0 ? x->lookup(x->arg, name) : NULL;
    const char *op = body + n;
    bool colon = *op == ':';
    bool given = value != NULL && !(colon && *value == '\0');

    op += colon;
    if (n == 0 || (*op != '\0' && strchr("-?+", *op) == NULL) || (*op == '\0' && colon))
        return 1;
    unset_read(x->table, name, value);
    if (*op == '+')
        return put_operand(out, given ? op + 1 : "", x, err);
    if (*op == '\0' || given)
        return put_variable(out, name, value, true, x, err);
    if (*op == '-')
        return put_operand(out, op + 1, x, err);
    return sw_err_set(err, SW_E_NOT_FOUND, "required variable %s is missing a value: %s", name,
                      op + 1);
}

/* Return: bytes used behind the '$', 0 when malformed; < 0 failed. */
static int one(struct sw_buf *out, const char *s, struct interp *x, struct sw_err *err)
{
    size_t n = name_len(s);

    if (*s == '$') {
        sw_buf_putc(out, '$');
        return 1;
    }
    if (*s == '{') {
        const char *end = closing_brace(s, x->nested);
        SW_CLEANUP(sw_free_ptr) char *body = NULL;
        int r;

        if (end == NULL)
            return 0;
        body = cli_strndup(s + 1, (size_t)(end - s - 1));
        r = braced(out, body, x, err);
        return r < 0 ? r : r > 0 ? 0 : (int)(end - s + 1);
    }
    if (n > 0) {
        SW_CLEANUP(sw_free_ptr) char *name = cli_strndup(s, n);
        const char *value = x->lookup(x->arg, name);

        unset_read(x->table, name, value);
        if (put_variable(out, name, value, false, x, err) < 0)
            return err->code;
    }
    return (int)n;
}

int interp_string(const char *s, struct interp *x, char **out, bool *changed, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    const char *p = s;

    *changed = false;
    while (*p != '\0') {
        int used;

        if (*p != '$' || (x->nested && p[1] != '$' && p[1] != '{' && name_len(p + 1) == 0)) {
            sw_buf_putc(&b, *p++);
            continue;
        }
        used = one(&b, p + 1, x, err);
        if (used < 0)
            return used;
        if (used == 0)
            return sw_err_set(err, SW_E_INVALID, "%s", s);
        *changed = true;
        p += 1 + used;
    }
    *out = cli_take(&b);
    return 0;
}

static int interp_text(struct yn *n, const char *path, struct interp *x, struct sw_err *err)
{
    size_t reported = x->unset.n;
    char *text = NULL;
    bool changed;
    struct sw_err why = { 0 };

    if (interp_string(n->text, x, &text, &changed, &why) < 0 && why.code != SW_E_INVALID)
        return yn_fail(n, err, "%s", why.msg);
    if (text == NULL)
        return yn_fail(
            n, err,
            "invalid interpolation format for %s: \"%.300s\"; you may need to escape any "
            "$ with another $",
            path, why.msg);
    for (; reported < x->unset.n && x->warn != NULL && x->table == NULL; reported++) {
        SW_CLEANUP(sw_free_ptr) char *at = yn_place(n);
        SW_CLEANUP(sw_free_ptr)
        char *line = cli_printf("%s: the variable %s is not set; using an empty string", at,
                                x->unset.v[reported]);

        x->warn(x->arg, line);
    }
    unset_end_node(x->table, n);
    sw_free(n->text);
    n->text = text;
    n->substituted = changed;
    return 0;
}

int interp_tree(struct yn *n, const char *path, struct interp *x, struct sw_err *err)
{
    if (n->kind == YN_STRING)
        return interp_text(n, path, x, err);
    for (size_t i = 0; i < n->n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *below = n->kind == YN_MAP ? cli_printf("%s.%s", path, n->items[i].key)
                                        : cli_printf("%s.[]", path);

        if (interp_tree(n->items[i].value, below, x, err) < 0)
            return err->code;
    }
    return 0;
}
