/* SPDX-License-Identifier: Apache-2.0
 *
 * Docker validates a stack file against a JSON schema. This is the same check, with the same
 * messages, driven by the stack column of cli/schema/keys.c. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/stackfile/stages.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/base/time.h"

#define NUMBER (YN_BIT(YN_INT) | YN_BIT(YN_FLOAT))

static int validate(struct yn *n, const struct schema *s, const char *path, struct sw_err *err);

static unsigned accepted_kinds(const struct schema *s)
{
    static const unsigned of_type[] = {
        [SCHEMA_STRING] = YN_BIT(YN_STRING),   [SCHEMA_PATH] = YN_BIT(YN_STRING),
        [SCHEMA_INT] = YN_BIT(YN_INT),         [SCHEMA_REAL] = NUMBER,
        [SCHEMA_BOOL] = YN_BIT(YN_BOOL),       [SCHEMA_SIZE] = YN_BIT(YN_STRING) | NUMBER,
        [SCHEMA_DURATION] = YN_BIT(YN_STRING), [SCHEMA_FILE_MODE] = NUMBER,
        [SCHEMA_MAP] = YN_BIT(YN_MAP),
    };

    if (s->stack.kinds != 0)
        return s->stack.kinds;
    if (s->container != SCHEMA_SINGLE)
        return s->container == SCHEMA_LIST ? YN_BIT(YN_SEQ) : YN_BIT(YN_MAP);
    return of_type[s->type] | (s->short_key != NULL ? YN_BIT(YN_STRING) : 0);
}

/* Variables always produce strings, and some programs print numbers in quotes. */
static void cast(struct yn *n, unsigned types)
{
    if (n->kind != YN_STRING || (types & YN_BIT(YN_STRING)) != 0)
        return;
    if ((types & YN_BIT(YN_BOOL)) != 0 && yn_cast_bool(n))
        return;
    if ((types & NUMBER) != 0) {
        struct yn typed = { .text = n->text };

        yn_type_scalar(&typed);
        if (typed.kind == YN_INT || typed.kind == YN_FLOAT) {
            n->kind = typed.kind;
            n->number = typed.number;
            n->real = typed.real;
        }
    }
    if (n->substituted && (types & YN_BIT(YN_NULL)) != 0 && *n->text == '\0')
        n->kind = YN_NULL;
}

static void type_names(struct sw_buf *b, unsigned types)
{
    static const struct {
        unsigned bit;
        const char *name;
    } names[] = {
        { YN_BIT(YN_STRING), "string" }, { YN_BIT(YN_FLOAT), "number" },
        { YN_BIT(YN_INT), "integer" },   { YN_BIT(YN_BOOL), "boolean" },
        { YN_BIT(YN_SEQ), "list" },      { YN_BIT(YN_MAP), "mapping" },
        { YN_BIT(YN_NULL), "null" },
    };
    unsigned left;

    if ((types & YN_BIT(YN_FLOAT)) != 0)
        types &= ~YN_BIT(YN_INT); /* every integer is a number */
    left = types;
    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        if ((types & names[i].bit) == 0)
            continue;
        left &= ~names[i].bit;
        if (b->len > 0)
            sw_buf_puts(b, left != 0 ? ", " : " or ");
        sw_buf_puts(b, names[i].name);
    }
}

static bool allowed(const struct yn *n, unsigned types)
{
    if ((types & YN_BIT(n->kind)) != 0)
        return true;
    if (n->kind == YN_INT)
        return (types & YN_BIT(YN_FLOAT)) != 0;
    return n->kind == YN_FLOAT && (types & YN_BIT(YN_INT)) != 0 && n->real >= -0x1p63 &&
           n->real < 0x1p63 && n->real == (double)(int64_t)n->real;
}

static int unknown_key(const struct yn *value, const char *path, const char *key,
                       struct sw_err *err)
{
    return yn_fail(value, err, "%s Additional property %s is not allowed%s",
                   *path != '\0' ? path : "(root)", key,
                   sw_text_hides(key) ? " (" YN_HIDDEN ")" : "");
}

static int check_map(struct yn *n, const struct schema *s, const char *path, struct sw_err *err)
{
    for (size_t i = 0; i < n->n; i++) {
        const char *key = n->items[i].key;
        struct yn *value = n->items[i].value;
        const struct schema child = schema_child(s, key, STACK_FILE);
        SW_CLEANUP(sw_free_ptr)
        char *down = cli_printf("%s%s%s", path, *path != '\0' ? "." : "", key);

        if (s->container == SCHEMA_SINGLE && schema_member(s, key, STACK_FILE) == NULL) {
            const struct schema *row = schema_member(s, key, COMPOSE_FILE);

            if (text_prefix(key, "x-"))
                continue;
            if (row != NULL && row->unsupported != NULL)
                return yn_fail(value, err, "%s is not supported: %s", key, row->unsupported);
            return unknown_key(value, path, key, err);
        }
        if (s->container == SCHEMA_NAMED && (s->stack.flags & STACK_NAMES) != 0 &&
            !schema_is_name(key))
            return unknown_key(value, path, key, err);
        if (validate(value, &child, down, err) < 0)
            return err->code;
    }
    return 0;
}

static bool same_scalar(const struct yn *a, const struct yn *b)
{
    return a->kind == b->kind && a->text != NULL && b->text != NULL &&
           strcmp(a->text, b->text) == 0;
}

static int check_list(struct yn *n, const struct schema *s, const char *path, struct sw_err *err)
{
    struct schema item = schema_item(s);

    /* Where a mapping is accepted too, a list has strings such as "name=value". */
    if ((accepted_kinds(s) & YN_BIT(YN_MAP)) != 0)
        item.stack.kinds = YN_BIT(YN_STRING);
    for (size_t i = 0; i < n->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *down = cli_printf("%s.%zu", path, i);

        if (validate(n->items[i].value, &item, down, err) < 0)
            return err->code;
        for (size_t k = 0; (s->stack.flags & STACK_REPEATS) == 0 && k < i; k++) {
            if (same_scalar(n->items[i].value, n->items[k].value))
                return yn_fail(n->items[i].value, err, "%s items[%zu,%zu] must be unique", path, k,
                               i);
        }
    }
    return 0;
}

static int validate(struct yn *n, const struct schema *s, const char *path, struct sw_err *err)
{
    unsigned kinds = accepted_kinds(s);
    int64_t ns;

    cast(n, kinds);
    if (!allowed(n, kinds)) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;

        type_names(&names, kinds);
        return yn_fail(n, err, "%s must be a %s", *path != '\0' ? path : "(root)",
                       sw_buf_str(&names));
    }
    if (s->container == SCHEMA_SINGLE && (s->stack.flags & STACK_VERBATIM) != 0)
        return 0;
    if (n->kind == YN_MAP)
        return check_map(n, s, path, err);
    if (n->kind == YN_SEQ)
        return check_list(n, s, path, err);
    if (s->type == SCHEMA_DURATION && !sw_duration_parse(n->text, &ns))
        return yn_fail(n, err, "%s Does not match format 'duration'", path);
    if (s->stack.is_valid != NULL && !s->stack.is_valid(n->text))
        return yn_fail(n, err, "%s Does not match format '%s'", path, s->key);
    return 0;
}

int validate_stack_file(struct yn *root, struct sw_err *err)
{
    return validate(root, &schema_root, "", err);
}
