/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/render/template.h"

#include "cli/render/omitted.h"
#include "common/base/text.h"
#include "common/template/template.h"

#define OUTPUT_BYTES_MAX ((size_t)64 << 20)
#define MEMORY_BYTES_MAX (4 * OUTPUT_BYTES_MAX)
#define STEPS_MAX        ((size_t)100 * 1000 * 1000)

struct tmpl {
    char *source;
    struct sw_tmpl_arena arena;
    struct sw_tmpl parsed;
};

struct evaluation {
    const struct tmpl_options *opt;
    struct sw_tmpl_arena arena;
    json_t *supplied; /* the results of tmpl_options.zero(), which values point into */
};

int tmpl_parse(struct tmpl **out, const char *text, struct sw_err *err)
{
    static const struct sw_tmpl_syntax syntax = { 0 };
    SW_CLEANUP(tmpl_free_ptr) struct tmpl *t = cli_alloc(sizeof(*t));

    t->source = cli_strdup(text);
    t->arena.max_bytes = MEMORY_BYTES_MAX;
    if (sw_tmpl_parse(&t->parsed, sw_tmpl_string(t->source), &syntax, &t->arena, err) < 0)
        return err->code;
    *out = sw_steal(t);
    return 0;
}

void tmpl_free(struct tmpl *t)
{
    if (t == NULL)
        return;
    sw_tmpl_arena_fini(&t->arena);
    sw_free(t->source);
    sw_free(t);
}

static struct sw_tmpl_value from_json(struct evaluation *e, json_t *j);

static struct sw_tmpl_value from_array(struct evaluation *e, json_t *array)
{
    size_t n = json_array_size(array);
    struct sw_tmpl_value *items = sw_tmpl_arena_alloc(&e->arena, n, sizeof(*items));

    if (items == NULL)
        return (struct sw_tmpl_value){ 0 };
    for (size_t i = 0; i < n; i++)
        items[i] = from_json(e, json_array_get(array, i));
    return (struct sw_tmpl_value){ .type = SW_TMPL_LIST, .len = n, .items = items };
}

static struct sw_tmpl_value from_object(struct evaluation *e, json_t *object)
{
    struct sw_tmpl_member *members =
        sw_tmpl_arena_alloc(&e->arena, json_object_size(object), sizeof(*members));
    struct sw_tmpl_value map = sw_tmpl_map(members, 0);
    const char *key;
    json_t *member;

    if (members == NULL)
        return map;
    map.string_map = e->opt->zero != NULL;
    json_object_foreach(object, key, member)
    {
        members[map.len++] = (struct sw_tmpl_member){ key, from_json(e, member) };
        map.string_map &= json_is_string(member);
    }
    return map;
}

/* The result borrows the strings of @j. A failure of the arena is sticky, and sw_tmpl_exec() reports
 * it. */
static struct sw_tmpl_value from_json(struct evaluation *e, json_t *j)
{
    if (json_is_object(j))
        return from_object(e, j);
    if (json_is_array(j))
        return from_array(e, j);
    if (json_is_string(j))
        return sw_tmpl_bytes(json_string_value(j), json_string_length(j));
    if (json_is_integer(j))
        return (struct sw_tmpl_value){ .type = SW_TMPL_INT, .integer = json_integer_value(j) };
    if (json_is_real(j))
        return (struct sw_tmpl_value){ .type = SW_TMPL_FLOAT, .real = json_real_value(j) };
    if (json_is_boolean(j))
        return (struct sw_tmpl_value){ .type = SW_TMPL_BOOL, .boolean = json_is_true(j) };
    return (struct sw_tmpl_value){ 0 };
}

static bool absent(void *arg, struct sw_tmpl_value parent, struct sw_tmpl_value field,
                   struct sw_tmpl_value *out)
{
    SW_CLEANUP(sw_free_ptr) char *parent_name = cli_strndup(parent.bytes, parent.len);
    SW_CLEANUP(sw_free_ptr) char *field_name = cli_strndup(field.bytes, field.len);
    struct evaluation *e = arg;
    json_t *zero = e->opt->zero(parent_name, field_name);

    if (zero == NULL && omitted_is_pointer(field_name)) {
        *out = (struct sw_tmpl_value){ .nil_pointer = true };
        return true;
    }
    if (zero == NULL)
        return false;
    json_array_append_new(e->supplied, zero);
    *out = from_json(e, zero);
    return true;
}

/* "truncate" and "slice" count bytes, so they can cut a character in two. */
static void append_as_utf8(struct sw_buf *out, struct sw_tmpl_value text)
{
    size_t from = 0;

    for (size_t i = 0; i < text.len;) {
        size_t n = sw_text_char_len(text.bytes + i);

        if (n == 0) {
            sw_buf_add(out, text.bytes + from, i - from);
            sw_buf_puts(out, "\xef\xbf\xbd");
            from = ++i;
        }
        i += n;
    }
    sw_buf_add(out, text.bytes + from, text.len - from);
}

int tmpl_exec(const struct tmpl *t, const json_t *dot, const struct tmpl_options *opt,
              struct sw_buf *out, struct sw_err *err)
{
    struct evaluation e = { opt, { .max_bytes = MEMORY_BYTES_MAX }, json_array() };
    const struct sw_tmpl_options options = { .max_steps = STEPS_MAX,
                                             .max_bytes = OUTPUT_BYTES_MAX,
                                             .ignore_case = true,
                                             .header = opt->header,
                                             .json_order = opt->json_order,
                                             .lax = opt->lax,
                                             .absent = opt->zero != NULL ? absent : NULL,
                                             .arg = &e };
    struct sw_tmpl_value data = from_json(&e, (json_t *)(uintptr_t)dot);
    struct sw_tmpl_value text;
    int r = sw_tmpl_exec(&t->parsed, data, &options, &e.arena, &text, err);

    append_as_utf8(out, text);
    sw_tmpl_arena_fini(&e.arena);
    json_decref(e.supplied);
    return r;
}

char *tmpl_unescape(const char *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    bool in_action = false;
    char quote = '\0'; /* of the literal that @s is in */

    for (; *s != '\0'; s++) {
        if (s[0] == '\\' && s[1] != '\0' && quote != '\0' && quote != '`') {
            sw_buf_add(&b, s++, 2); /* the parser decodes it, and would refuse a newline here */
            continue;
        }
        if (quote != '\0')
            quote = *s == quote ? '\0' : quote;
        else if (in_action && strchr("\"'`", *s) != NULL)
            quote = *s;
        else if (in_action && strncmp(s, "/*", 2) == 0) /* a comment fills its action */
            in_action = false;
        else if (strncmp(s, in_action ? "}}" : "{{", 2) == 0)
            in_action = !in_action;
        if (s[0] == '\\' && (s[1] == 't' || s[1] == 'n'))
            sw_buf_putc(&b, *++s == 't' ? '\t' : '\n');
        else
            sw_buf_putc(&b, *s);
    }
    return cli_take(&b);
}
