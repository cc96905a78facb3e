/* SPDX-License-Identifier: Apache-2.0
 * functions.c - the built-in functions of templates: those of Go, of Docker's client and of
 * SwarmKit. */
#include <ctype.h>

#include "common/base/bytes.h"
#include "common/base/macro.h"
#include "common/template/tree.h"

#define WIDTH_MAX  4096 /* of pad and of "%5s" */
#define PIECES_MAX 1000000u
#define ANY        SIZE_MAX

static bool is_string(struct sw_tmpl_value v)
{
    return v.type == SW_TMPL_STRING;
}

static bool is_number(struct sw_tmpl_value v)
{
    return v.type == SW_TMPL_INT || v.type == SW_TMPL_FLOAT;
}

static int64_t as_integer(struct sw_tmpl_value v)
{
    return v.type == SW_TMPL_INT ? v.integer : 0;
}

static double as_real(struct sw_tmpl_value v)
{
    return v.type == SW_TMPL_FLOAT ? v.real : (double)as_integer(v);
}

bool sw_tmpl_is_true(struct sw_tmpl_value v)
{
    if (v.type == SW_TMPL_BOOL)
        return v.boolean;
    return is_number(v) ? as_real(v) != 0 : v.len > 0;
}

const struct sw_tmpl_value *sw_tmpl_find_member(struct sw_tmpl_value map, struct sw_tmpl_value key)
{
    for (size_t i = 0; i < map.len; i++) {
        if (strnlen(map.members[i].key, key.len + 1) == key.len &&
            memcmp(map.members[i].key, key.bytes, key.len) == 0)
            return &map.members[i].value;
    }
    return NULL;
}

static int want_string(struct sw_tmpl_value v, struct sw_err *err)
{
    return is_string(v) ? 0
                        : sw_err_set(err, SW_E_INVALID, "wrong type for value; expected string");
}

static int return_value(struct sw_tmpl_call *c, struct sw_tmpl_value v)
{
    c->result = v;
    return 0;
}

static int return_text(struct sw_tmpl_call *c, const struct sw_tmpl_text *t)
{
    return return_value(c, sw_tmpl_result(t));
}

static int return_bool(struct sw_tmpl_call *c, bool b)
{
    return return_value(c, (struct sw_tmpl_value){ .type = SW_TMPL_BOOL, .boolean = b });
}

/* ---- strings --------------------------------------------------------------------------------- */

static int f_json(struct sw_tmpl_call *c, struct sw_err *err)
{
    struct sw_tmpl_text t = { .budget = c->budget };

    (void)err;
    if (c->options->header)
        return return_value(c, c->argv[0]);
    sw_tmpl_print_json(&t, c->argv[0], !c->options->json_order);
    return return_text(c, &t);
}

static int keep_case(int c)
{
    return c;
}

/* Applies @first to the first byte of each word, and @rest to the others. */
static int change_case(struct sw_tmpl_call *c, int (*first)(int), int (*rest)(int),
                       struct sw_err *err)
{
    const struct sw_tmpl_value s = c->argv[0];
    struct sw_tmpl_text t = { .budget = c->budget };
    char *to;

    if (want_string(s, err) < 0)
        return err->code;
    if (c->options->header)
        return return_value(c, s);
    to = sw_tmpl_extend(&t, s.len);
    for (size_t i = 0; to != NULL && i < s.len; i++) {
        bool starts = i == 0 || isspace((unsigned char)s.bytes[i - 1]);

        to[i] = (char)(starts ? first : rest)((unsigned char)s.bytes[i]);
    }
    return return_text(c, &t);
}

static int f_lower(struct sw_tmpl_call *c, struct sw_err *err)
{
    return change_case(c, tolower, tolower, err);
}

static int f_upper(struct sw_tmpl_call *c, struct sw_err *err)
{
    return change_case(c, toupper, toupper, err);
}

static int f_title(struct sw_tmpl_call *c, struct sw_err *err)
{
    return change_case(c, toupper, keep_case, err);
}

/* Docker's client has "join LIST SEPARATOR", and SwarmKit has "join SEPARATOR STRING...". */
static int f_join(struct sw_tmpl_call *c, struct sw_err *err)
{
    struct sw_tmpl_text t = { .budget = c->budget };
    struct sw_tmpl_value list = { .type = SW_TMPL_LIST, .len = c->argc - 1, .items = c->argv + 1 };
    struct sw_tmpl_value separator = c->argv[0];

    if (!is_string(separator)) {
        if (c->argc != 2 || (c->argv[0].type != SW_TMPL_LIST && c->argv[0].type != SW_TMPL_NIL))
            return sw_err_set(err, SW_E_INVALID, "wrong type for value; expected []string");
        list = c->argv[0];
        separator = c->argv[1];
    }
    if (want_string(separator, err) < 0)
        return err->code;
    for (size_t i = 0; i < list.len && sw_tmpl_spend(c->budget, 1); i++) {
        sw_tmpl_add(&t, separator.bytes, i > 0 ? separator.len : 0);
        sw_tmpl_print(&t, list.items[i]);
    }
    return return_text(c, &t);
}

/* Return: the number of pieces, at most PIECES_MAX + 1. They are written to @out unless that is
 * NULL. */
static size_t split(struct sw_tmpl_value s, struct sw_tmpl_value separator,
                    struct sw_tmpl_value *out)
{
    const char *end = s.bytes + s.len;
    size_t n = 0;

    for (const char *from = s.bytes; from != NULL && n <= PIECES_MAX; n++) {
        const char *to = from < end ? from + 1 : NULL;

        if (separator.len > 0)
            to = sw_memmem(from, (size_t)(end - from), separator.bytes, separator.len);
        if (out != NULL)
            out[n] = sw_tmpl_bytes(from, (size_t)((to != NULL ? to : end) - from));
        from = to != NULL ? to + separator.len : NULL;
    }
    return n;
}

static int f_split(struct sw_tmpl_call *c, struct sw_err *err)
{
    struct sw_tmpl_value *items;
    size_t n;

    if (want_string(c->argv[0], err) < 0 || want_string(c->argv[1], err) < 0)
        return err->code;
    n = split(c->argv[0], c->argv[1], NULL);
    if (n > PIECES_MAX)
        return sw_err_set(err, SW_E_INVALID, "more than %u pieces", PIECES_MAX);
    items = sw_tmpl_arena_alloc(c->budget->arena, n, sizeof(*items));
    if (items == NULL || !sw_tmpl_spend(c->budget, n))
        return 0;
    (void)split(c->argv[0], c->argv[1], items);
    return return_value(c, (struct sw_tmpl_value){ SW_TMPL_LIST, .len = n, .items = items });
}

static int f_pad(struct sw_tmpl_call *c, struct sw_err *err)
{
    struct sw_tmpl_text t = { .budget = c->budget };
    int64_t left = as_integer(c->argv[1]);
    int64_t right = as_integer(c->argv[2]);

    if (want_string(c->argv[0], err) < 0)
        return err->code;
    if (left < 0 || left > WIDTH_MAX || right < 0 || right > WIDTH_MAX)
        return sw_err_set(err, SW_E_INVALID, "width out of range");
    if (c->argv[0].len > 0) {
        sw_tmpl_fill(&t, ' ', (size_t)left);
        sw_tmpl_print(&t, c->argv[0]);
        sw_tmpl_fill(&t, ' ', (size_t)right);
    }
    return return_text(c, &t);
}

static int f_truncate(struct sw_tmpl_call *c, struct sw_err *err)
{
    int64_t len = as_integer(c->argv[1]);

    if (want_string(c->argv[0], err) < 0)
        return err->code;
    c->result = c->argv[0];
    if (!c->options->header && len >= 0 && (uint64_t)len < c->result.len)
        c->result.len = (size_t)len;
    return 0;
}

/* Go's fmt.Sprint() puts a space between two operands if neither is a string. */
static int f_print(struct sw_tmpl_call *c, struct sw_err *err)
{
    struct sw_tmpl_text t = { .budget = c->budget };

    (void)err;
    for (size_t i = 0; i < c->argc; i++) {
        if (i > 0 && !is_string(c->argv[i]) && !is_string(c->argv[i - 1]))
            sw_tmpl_puts(&t, " ");
        sw_tmpl_print(&t, c->argv[i]);
    }
    return return_text(c, &t);
}

static int f_println(struct sw_tmpl_call *c, struct sw_err *err)
{
    struct sw_tmpl_text t = { .budget = c->budget };

    (void)err;
    for (size_t i = 0; i < c->argc; i++) {
        sw_tmpl_puts(&t, i > 0 ? " " : "");
        sw_tmpl_print(&t, c->argv[i]);
    }
    sw_tmpl_puts(&t, "\n");
    return return_text(c, &t);
}

/* RFC 3986, section 2.3, except that a space becomes a plus sign. */
static int f_urlquery(struct sw_tmpl_call *c, struct sw_err *err)
{
    struct sw_tmpl_text t = { .budget = c->budget };

    (void)f_print(c, err);
    for (size_t i = 0; i < c->result.len && sw_tmpl_spend(c->budget, 1); i++) {
        unsigned char byte = (unsigned char)c->result.bytes[i];

        if (isalnum(byte) || (byte != '\0' && strchr("-._~ ", byte) != NULL))
            sw_tmpl_fill(&t, (char)(byte == ' ' ? '+' : byte), 1);
        else
            sw_tmpl_printf(&t, "%%%02X", byte);
    }
    return return_text(c, &t);
}

/* ---- printf ---------------------------------------------------------------------------------- */

struct directive {
    bool left, zero;
    int width;
    int precision; /* -1 if absent */
    char verb;     /* 0 if the format ends before it */
};

static const char *read_number(const char *f, const char *end, int *out)
{
    for (*out = 0; f < end && isdigit((unsigned char)*f); f++)
        *out = SW_MIN(10 * *out + (*f - '0'), WIDTH_MAX);
    return f;
}

/* @f points after the percent sign. Return: where the format continues. */
static const char *read_directive(const char *f, const char *end, struct directive *d)
{
    *d = (struct directive){ .precision = -1 };
    for (; f < end && *f != '\0' && strchr("-+0 #", *f) != NULL; f++) {
        d->left |= *f == '-';
        d->zero |= *f == '0';
    }
    f = read_number(f, end, &d->width);
    if (f < end && *f == '.')
        f = read_number(f + 1, end, &d->precision);
    if (f < end)
        d->verb = *f++;
    return f;
}

/* @v is NULL if the arguments have run out. */
static void apply_directive(struct sw_tmpl_text *out, const struct directive *d,
                            const struct sw_tmpl_value *v)
{
    struct sw_tmpl_text t = { .budget = out->budget };
    size_t padding;

    if (v == NULL)
        sw_tmpl_printf(&t, "%%!%c(MISSING)", d->verb);
    else if (d->verb == 'q')
        sw_tmpl_print_json(&t, *v, true);
    else if ((d->verb == 'x' || d->verb == 'o') && v->type == SW_TMPL_INT)
        sw_tmpl_printf(&t, d->verb == 'x' ? "%llx" : "%llo", (unsigned long long)v->integer);
    else if ((d->verb == 'f' || d->verb == 'g' || d->verb == 'e') && is_number(*v))
        sw_tmpl_printf(&t, "%.*f", d->precision >= 0 ? d->precision : 6, as_real(*v));
    else
        sw_tmpl_print(&t, *v);
    if (d->verb == 's' && d->precision >= 0)
        t.len = SW_MIN(t.len, (size_t)d->precision);
    padding = (size_t)d->width - SW_MIN(t.len, (size_t)d->width);
    sw_tmpl_fill(out, d->zero ? '0' : ' ', d->left ? 0 : padding);
    sw_tmpl_add(out, t.bytes, t.len);
    sw_tmpl_fill(out, ' ', d->left ? padding : 0);
}

static int f_printf(struct sw_tmpl_call *c, struct sw_err *err)
{
    struct sw_tmpl_text t = { .budget = c->budget };
    const char *f;
    const char *end;
    size_t used = 1;

    if (want_string(c->argv[0], err) < 0)
        return err->code;
    f = c->argv[0].bytes;
    end = f + c->argv[0].len;
    while (f < end && sw_tmpl_spend(c->budget, 1)) {
        const char *percent = memchr(f, '%', (size_t)(end - f));
        struct directive d;

        sw_tmpl_add(&t, f, (size_t)((percent != NULL ? percent : end) - f));
        if (percent == NULL)
            break;
        f = read_directive(percent + 1, end, &d);
        if (d.verb == '%' || d.verb == '\0')
            sw_tmpl_puts(&t, d.verb == '%' ? "%" : "%!(NOVERB)");
        else
            apply_directive(&t, &d, used < c->argc ? &c->argv[used++] : NULL);
    }
    return return_text(c, &t);
}

/* ---- lists and maps -------------------------------------------------------------------------- */

static int f_len(struct sw_tmpl_call *c, struct sw_err *err)
{
    const struct sw_tmpl_value v = c->argv[0];

    if (!is_string(v) && v.type != SW_TMPL_LIST && v.type != SW_TMPL_MAP)
        return sw_err_set(err, SW_E_INVALID, "error calling len: len of nil or number");
    return return_value(c, (struct sw_tmpl_value){ SW_TMPL_INT, .integer = (int64_t)v.len });
}

static int f_index(struct sw_tmpl_call *c, struct sw_err *err)
{
    struct sw_tmpl_value v = c->argv[0];

    for (size_t i = 1; i < c->argc; i++) {
        const struct sw_tmpl_value key = c->argv[i];
        const struct sw_tmpl_value *member;

        if (v.type == SW_TMPL_MAP && is_string(key)) {
            (void)sw_tmpl_spend(c->budget, v.len * (1 + key.len / TMPL_BYTES_PER_STEP));
            member = sw_tmpl_find_member(v, key);
            if (member == NULL)
                return return_value(c, v.string_map ? sw_tmpl_string("")
                                                    : (struct sw_tmpl_value){ 0 });
            v = *member;
        } else if (v.type != SW_TMPL_LIST || key.type != SW_TMPL_INT) {
            return sw_err_set(err, SW_E_INVALID,
                              "error calling index: can't index item of this type");
        } else if (key.integer < 0 || (uint64_t)key.integer >= v.len) {
            return sw_err_set(err, SW_E_INVALID, "error calling index: index out of range: %lld",
                              (long long)key.integer);
        } else {
            v = v.items[key.integer];
        }
    }
    return return_value(c, v);
}

static int f_slice(struct sw_tmpl_call *c, struct sw_err *err)
{
    struct sw_tmpl_value v = c->argv[0];
    int64_t from = c->argc > 1 ? as_integer(c->argv[1]) : 0;
    int64_t to = c->argc > 2 ? as_integer(c->argv[2]) : (int64_t)v.len;

    if (!is_string(v) && v.type != SW_TMPL_LIST)
        return sw_err_set(err, SW_E_INVALID, "error calling slice: can't slice item of this type");
    if (from < 0 || to > (int64_t)v.len || from > to)
        return sw_err_set(err, SW_E_INVALID, "error calling slice: index out of range");
    if (is_string(v))
        v.bytes += from;
    else if (from > 0)
        v.items += from;
    v.len = (size_t)(to - from);
    return return_value(c, v);
}

/* ---- comparisons ----------------------------------------------------------------------------- */

/* Sets @order to a negative number, 0 or a positive number. */
static int compare(struct sw_tmpl_value a, struct sw_tmpl_value b, int *order, struct sw_err *err)
{
    if (is_number(a) && is_number(b)) {
        *order = (as_real(a) > as_real(b)) - (as_real(a) < as_real(b));
        return 0;
    }
    if (!is_string(a) || !is_string(b))
        return sw_err_set(err, SW_E_INVALID, "incompatible types for comparison");
    *order = memcmp(a.bytes, b.bytes, SW_MIN(a.len, b.len));
    if (*order == 0)
        *order = (a.len > b.len) - (a.len < b.len);
    return 0;
}

static int f_not(struct sw_tmpl_call *c, struct sw_err *err)
{
    (void)err;
    return return_bool(c, !sw_tmpl_is_true(c->argv[0]));
}

static int f_eq(struct sw_tmpl_call *c, struct sw_err *err)
{
    const struct sw_tmpl_value a = c->argv[0];
    int order = 1;

    for (size_t i = 1; i < c->argc && order != 0; i++) {
        if (a.type == SW_TMPL_BOOL || a.type == SW_TMPL_NIL)
            order = c->argv[i].type != a.type || sw_tmpl_is_true(c->argv[i]) != sw_tmpl_is_true(a);
        else if (compare(a, c->argv[i], &order, err) < 0)
            return err->code;
    }
    return return_bool(c, order == 0);
}

static int f_ne(struct sw_tmpl_call *c, struct sw_err *err)
{
    return f_eq(c, err) < 0 ? err->code : return_bool(c, !c->result.boolean);
}

static int is_ordered(struct sw_tmpl_call *c, bool less, bool equal, struct sw_err *err)
{
    int order = 0;

    if (compare(c->argv[0], c->argv[1], &order, err) < 0)
        return err->code;
    return return_bool(c, order == 0 ? equal : (order < 0) == less);
}

static int f_lt(struct sw_tmpl_call *c, struct sw_err *err)
{
    return is_ordered(c, true, false, err);
}

static int f_le(struct sw_tmpl_call *c, struct sw_err *err)
{
    return is_ordered(c, true, true, err);
}

static int f_gt(struct sw_tmpl_call *c, struct sw_err *err)
{
    return is_ordered(c, false, false, err);
}

static int f_ge(struct sw_tmpl_call *c, struct sw_err *err)
{
    return is_ordered(c, false, true, err);
}

static const struct sw_tmpl_function functions[] = {
    { "and", NULL, 1, ANY, false },
    { "eq", f_eq, 2, ANY, true },
    { "ge", f_ge, 2, 2, true },
    { "gt", f_gt, 2, 2, true },
    { "index", f_index, 1, ANY, false },
    { "join", f_join, 1, ANY, false },
    { "json", f_json, 1, 1, false },
    { "le", f_le, 2, 2, true },
    { "len", f_len, 1, 1, false },
    { "lower", f_lower, 1, 1, false },
    { "lt", f_lt, 2, 2, true },
    { "ne", f_ne, 2, 2, true },
    { "not", f_not, 1, 1, false },
    { "or", NULL, 1, ANY, false },
    { "pad", f_pad, 3, 3, false },
    { "print", f_print, 0, ANY, false },
    { "printf", f_printf, 1, ANY, false },
    { "println", f_println, 0, ANY, false },
    { "slice", f_slice, 1, 3, false },
    { "split", f_split, 2, 2, false },
    { "title", f_title, 1, 1, false },
    { "truncate", f_truncate, 2, 2, false },
    { "upper", f_upper, 1, 1, false },
    { "urlquery", f_urlquery, 0, ANY, false },
};

const struct sw_tmpl_function *sw_tmpl_find_function(struct sw_tmpl_value name)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(functions); i++) {
        if (sw_tmpl_equals(name, functions[i].name))
            return &functions[i];
    }
    return NULL;
}
