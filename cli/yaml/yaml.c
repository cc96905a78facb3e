/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/yaml/yaml.h"

#include <string.h>

#include "cli/base/text.h"
#include "common/base/text.h"
#include "common/yaml/yaml.h"

struct load {
    const char *file;
    size_t nodes, bytes;
    struct sw_buf path; /* "services.web" */
    struct sw_err *err;
};

static int build(struct load *l, const struct sw_yaml_node *f, unsigned depth, struct yn **out);

static int fail(struct load *l, const struct yn *at, const char *what)
{
    const char *path = sw_buf_str(&l->path);

    return sw_err_set(l->err, SW_E_INVALID, "%s:%u: %.200s%syaml: %s", l->file, at->line, path,
                      *path != '\0' ? ": " : "", what);
}

static int fail_too_many_nodes(struct load *l, const struct yn *at)
{
    SW_CLEANUP(sw_free_ptr)
    char *what = cli_printf("document is too large: more than %d keys and values, with its aliases",
                            YAML_NODES_MAX);

    return fail(l, at, what);
}

/* Appends @key to the current path. Return: the previous length, for path_truncate(). */
static size_t path_append(struct load *l, const char *key)
{
    size_t n = l->path.len;

    sw_buf_printf(&l->path, "%s%.100s", n > 0 ? "." : "", key);
    return n;
}

static void path_truncate(struct load *l, size_t n)
{
    l->path.len = n;
    if (l->path.data != NULL)
        l->path.data[n] = '\0';
}

static enum yn_tag tag_of(const struct sw_yaml_node *f)
{
    const char *tag = f->tag != NULL ? f->tag : "";

    return strcmp(tag, "!reset") == 0      ? YN_RESET
           : strcmp(tag, "!override") == 0 ? YN_OVERRIDE
                                           : YN_MERGE;
}

static int build_scalar(struct load *l, const struct sw_yaml_node *f, struct yn *n)
{
    const char *type = f->tag != NULL ? strrchr(f->tag, ':') : NULL;

    l->bytes += f->len;
    if (l->bytes > YAML_BYTES_MAX)
        return fail(l, n, "document is too large: more than 32 MiB of text, with its aliases");
    n->text = cli_strndup(f->text, f->len);
    if (strlen(n->text) != f->len)
        return fail(l, n, "control characters are not allowed");
    n->kind = YN_STRING;
    if (f->plain && (type == NULL || strcmp(type, ":str") != 0))
        yn_type_scalar(n);
    return 0;
}

/* "<<: *base" or "<<: [*a, *b]": what the mapping itself says wins, then the earlier one. */
static int merge_in(struct load *l, struct yn *into, const struct yn *from)
{
    if (from->kind == YN_SEQ) {
        for (size_t i = 0; i < from->n; i++) {
            if (merge_in(l, into, from->items[i].value) < 0)
                return l->err->code;
        }
        return 0;
    }
    if (from->kind != YN_MAP)
        return fail(l, from, "map merge requires map or sequence of maps as the value");
    for (size_t i = 0; i < from->n; i++) {
        if (yn_get(into, from->items[i].key) != NULL)
            continue;
        l->nodes++;
        yn_set(into, from->items[i].key, yn_copy(from->items[i].value));
    }
    return l->nodes > YAML_NODES_MAX ? fail_too_many_nodes(l, from) : 0;
}

static int fail_duplicate_key(struct load *l, const struct yn *key, const struct yn *first)
{
    SW_CLEANUP(sw_free_ptr)
    char *what =
        cli_printf("the key \"%.100s\" occurs twice, first on line %u", key->text, first->line);

    return fail(l, key, what);
}

static int build_map(struct load *l, const struct sw_yaml_node *f, unsigned depth, struct yn *n)
{
    SW_CLEANUP(yn_free_ptr) struct yn *merges = yn_new(YN_SEQ, n);

    n->kind = YN_MAP;
    for (const struct sw_yaml_node *item = f->first; item != NULL; item = item->next->next) {
        SW_CLEANUP(yn_free_ptr) struct yn *key = NULL;
        struct yn *value = NULL;
        size_t before;

        if (build(l, item, depth + 1, &key) < 0)
            return l->err->code;
        if (key->kind == YN_MAP || key->kind == YN_SEQ)
            return fail(l, key, "a key must be a scalar; a value with {{...}} needs quotes");
        if (yn_get(n, key->text) != NULL)
            return fail_duplicate_key(l, key, yn_get(n, key->text));
        before = path_append(l, key->text);
        if (build(l, item->next, depth + 1, &value) < 0)
            return l->err->code;
        path_truncate(l, before);
        value->line = key->line; /* people look for the key */
        if (strcmp(key->text, "<<") == 0) {
            yn_append(merges, value);
            continue;
        }
        yn_set(n, key->text, value);
    }
    for (size_t i = 0; i < merges->n; i++) {
        if (merge_in(l, n, merges->items[i].value) < 0)
            return l->err->code;
    }
    return 0;
}

static int build_seq(struct load *l, const struct sw_yaml_node *f, unsigned depth, struct yn *n)
{
    n->kind = YN_SEQ;
    for (const struct sw_yaml_node *item = f->first; item != NULL; item = item->next) {
        SW_CLEANUP(sw_free_ptr) char *index = cli_printf("%zu", n->n);
        size_t before = path_append(l, index);
        struct yn *value = NULL;

        if (build(l, item, depth + 1, &value) < 0)
            return l->err->code;
        path_truncate(l, before);
        yn_append(n, value);
    }
    return 0;
}

static int build(struct load *l, const struct sw_yaml_node *f, unsigned depth, struct yn **out)
{
    SW_CLEANUP(yn_free_ptr) struct yn *n = yn_new(YN_NULL, NULL);
    int r;

    n->file = l->file;
    n->line = f->line;
    if (depth > SW_YAML_DEPTH_MAX) {
        path_truncate(l, 0); /* a path this deep would fill the message */
        return fail(l, n, "nested too deeply, or an anchor contains itself");
    }
    if (++l->nodes > YAML_NODES_MAX)
        return fail_too_many_nodes(l, n);
    if (f->kind == SW_YAML_ALIAS)
        return f->target != NULL ? build(l, f->target, depth + 1, out)
                                 : fail(l, n, "unknown anchor");
    n->tag = tag_of(f);
    if (f->kind == SW_YAML_SCALAR)
        r = build_scalar(l, f, n);
    else if (f->kind == SW_YAML_MAPPING)
        r = build_map(l, f, depth, n);
    else
        r = build_seq(l, f, depth, n);
    if (r == 0)
        *out = sw_steal(n);
    return r;
}

/* Whether a value begins with a character that YAML reserves, as cron schedules and wildcards do. */
static bool needs_quotes(const char *line)
{
    for (const char *p = line; (p = strpbrk(p, ":-[,")) != NULL; p++) {
        const char *value = p + 1 + strspn(p + 1, " ");

        if ((*p == '[' || p[1] == ' ') &&
            (*value == '@' || (*value == '*' && strchr(" /.,]*", value[1]) != NULL)))
            return true;
    }
    return false;
}

/* Whether an item between brackets begins or ends with a colon, as in "[::1]" and "[host:, b]". */
static bool has_bare_colon(const char *line)
{
    const char *p = strpbrk(line, "[{");

    while (p != NULL && (p = strchr(p + 1, ':')) != NULL) {
        if (strchr("[{, ", p[-1]) != NULL || (p[1] != '\0' && strchr(",?[]{}", p[1]) != NULL))
            return true;
    }
    return false;
}

/* Return: advice to append to a syntax error on that line, or "". */
static const char *hint_for_line(const char *text, size_t n, unsigned line)
{
    SW_CLEANUP(sw_free_ptr) char *whole = cli_strndup(text, n);
    char *rest = whole;
    const char *copy = "";

    for (; line > 0; line--)
        copy = rest != NULL ? strsep(&rest, "\n") : "";
    if (sw_text_hides(copy))
        return " (" YN_HIDDEN ")";
    if (has_bare_colon(copy))
        return " (between brackets, put a space after the colon of a key, and quotes around a "
               "value with a colon)";
    return needs_quotes(copy) ? " (put quotes around a value that begins with * or @)" : "";
}

static int syntax_error(const char *file, const char *text, size_t n, unsigned line,
                        struct sw_err *err)
{
    const struct sw_err why = *err;

    return sw_err_set(err, why.code, "%s:%u: yaml: %.300s%s", file, line, why.msg,
                      strcmp(why.msg, SW_TEXT_INVISIBLE) != 0 ? hint_for_line(text, n, line) : "");
}

int yaml_parse(const char *file, const char *text, size_t n, struct yn **out, struct sw_err *err)
{
    SW_CLEANUP(sw_yaml_free_ptr) struct sw_yaml *y = sw_yaml_new(text, n, YAML_NODES_MAX);
    SW_CLEANUP(yn_free_ptr) struct yn *list = yn_new(YN_SEQ, NULL);
    struct load l = { .file = file, .err = err };
    const struct sw_yaml_node *document = NULL;
    int r;

    while ((r = sw_yaml_next(y, &document, err)) == 0) {
        SW_CLEANUP(yn_free_ptr) struct yn *root = NULL;

        r = build(&l, document, 0, &root);
        sw_buf_fini(&l.path);
        if (r < 0)
            return r;
        if (!yn_is(root, YN_NULL))
            yn_append(list, sw_steal(root));
    }
    if (r < 0)
        return syntax_error(file, text, n, sw_yaml_error_line(y), err);
    if (list->n == 0) {
        struct yn *empty = yn_string("", &(struct yn){ .file = file });

        empty->kind = YN_NULL;
        yn_append(list, empty);
    }
    *out = sw_steal(list);
    return 0;
}
