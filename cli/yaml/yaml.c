/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/yaml/yaml.h"

#include <errno.h>
#include <libfyaml.h>
#include <limits.h>
#include <string.h>

#include "cli/base/text.h"
#include "common/base/macro.h"
#include "common/base/text.h"

struct load {
    const char *file;
    size_t nodes, bytes;
    unsigned line;      /* of the last node whose line is known */
    struct sw_buf path; /* "services.web" */
    struct sw_err *err;
};

static int build(struct load *l, struct fy_node *f, unsigned depth, struct yn **out);

/* The first scalar token at or below @f. libfyaml records positions for scalars only. */
static struct fy_token *first_token(struct fy_node *f, unsigned depth)
{
    struct fy_node_pair *pair;
    struct fy_token *t = NULL;

    if (f == NULL || depth > YAML_DEPTH_MAX)
        return NULL;
    if (fy_node_get_type(f) == FYNT_SCALAR)
        return fy_node_get_scalar_token(f);
    if (fy_node_get_type(f) == FYNT_SEQUENCE)
        return first_token(fy_node_sequence_get_by_index(f, 0), depth + 1);
    pair = fy_node_mapping_get_by_index(f, 0);
    if (pair != NULL)
        t = first_token(fy_node_pair_key(pair), depth + 1);
    return t != NULL || pair == NULL ? t : first_token(fy_node_pair_value(pair), depth + 1);
}

static void place(struct load *l, struct fy_node *f, struct yn *n)
{
    struct fy_token *t = first_token(f, 0);
    const struct fy_mark *mark = t != NULL ? fy_token_start_mark(t) : NULL;

    n->file = l->file;
    if (mark != NULL && mark->line >= 0)
        l->line = n->line = (unsigned)mark->line + 1;
}

static int fail(struct load *l, const struct yn *at, const char *what)
{
    unsigned line = at != NULL && at->line > 0 ? at->line : l->line;
    const char *path = sw_buf_str(&l->path);

    return sw_err_set(l->err, SW_E_INVALID, "%s:%u: %.200s%syaml: %s", l->file, SW_MAX(line, 1u),
                      path, *path != '\0' ? ": " : "", what);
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

static enum yn_tag tag_of(struct fy_node *f)
{
    size_t len = 0;
    const char *tag = fy_node_get_tag(f, &len);
    SW_CLEANUP(sw_free_ptr) char *text = tag != NULL ? cli_strndup(tag, len) : cli_strdup("");

    return strcmp(text, "!reset") == 0      ? YN_RESET
           : strcmp(text, "!override") == 0 ? YN_OVERRIDE
                                            : YN_MERGE;
}

static int build_scalar(struct load *l, struct fy_node *f, struct yn *n)
{
    size_t len = 0;
    size_t tag_len = 0;
    const char *s = fy_node_get_scalar(f, &len);
    const char *tag = fy_node_get_tag(f, &tag_len);
    enum fy_node_style style = fy_node_get_style(f);

    l->bytes += len;
    if (l->bytes > YAML_BYTES_MAX)
        return fail(l, n, "document is too large: more than 32 MiB of text, with its aliases");
    n->text = cli_strndup(s != NULL ? s : "", len);
    if (strlen(n->text) != len)
        return fail(l, n, "control characters are not allowed");
    n->kind = YN_STRING;
    if (tag != NULL && tag_len > 4 && memcmp(tag + tag_len - 4, ":str", 4) == 0)
        return 0;
    if (style == FYNS_PLAIN || s == NULL)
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

static int build_map(struct load *l, struct fy_node *f, unsigned depth, struct yn *n)
{
    SW_CLEANUP(yn_free_ptr) struct yn *merges = yn_new(YN_SEQ, n);
    struct fy_node_pair *pair;
    void *it = NULL;

    n->kind = YN_MAP;
    while ((pair = fy_node_mapping_iterate(f, &it)) != NULL) {
        SW_CLEANUP(yn_free_ptr) struct yn *key = NULL;
        struct yn *value = NULL;
        size_t before;

        if (build(l, fy_node_pair_key(pair), depth + 1, &key) < 0)
            return l->err->code;
        if (key->kind == YN_MAP || key->kind == YN_SEQ)
            return fail(l, key, "a key must be a scalar; a value with {{...}} needs quotes");
        if (yn_get(n, key->text) != NULL)
            return fail_duplicate_key(l, key, yn_get(n, key->text));
        before = path_append(l, key->text);
        if (build(l, fy_node_pair_value(pair), depth + 1, &value) < 0)
            return l->err->code;
        path_truncate(l, before);
        if (key->line != 0)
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

static int build_seq(struct load *l, struct fy_node *f, unsigned depth, struct yn *n)
{
    struct fy_node *item;
    void *it = NULL;

    n->kind = YN_SEQ;
    while ((item = fy_node_sequence_iterate(f, &it)) != NULL) {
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

static int build(struct load *l, struct fy_node *f, unsigned depth, struct yn **out)
{
    SW_CLEANUP(yn_free_ptr) struct yn *n = yn_new(YN_NULL, NULL);
    int r = 0;

    if (f == NULL) { /* "key:" with nothing behind it */
        n->text = cli_strdup("");
        n->file = l->file;
        *out = sw_steal(n);
        return 0;
    }
    place(l, f, n);
    if (depth > YAML_DEPTH_MAX) {
        path_truncate(l, 0); /* a path this deep would fill the message */
        return fail(l, n, "nested too deeply, or an anchor contains itself");
    }
    if (++l->nodes > YAML_NODES_MAX)
        return fail_too_many_nodes(l, n);
    if (fy_node_is_alias(f)) {
        struct fy_node *target = fy_node_resolve_alias(f);

        if (target == NULL)
            return fail(l, n, "unknown anchor");
        return build(l, target, depth + 1, out);
    }
    n->tag = tag_of(f);
    switch (fy_node_get_type(f)) {
    case FYNT_SCALAR:
        r = build_scalar(l, f, n);
        break;
    case FYNT_MAPPING:
        r = build_map(l, f, depth, n);
        break;
    case FYNT_SEQUENCE:
        r = build_seq(l, f, depth, n);
        break;
    default:
        r = fail(l, n, "unknown kind of node");
        break;
    }
    if (r == 0)
        *out = sw_steal(n);
    return r;
}

static void silent(struct fy_diag *diag, void *user, const char *buf, size_t len)
{
    (void)diag;
    (void)user;
    (void)buf;
    (void)len;
}

/* Whether a value begins with a character that YAML reserves, as cron schedules and wildcards do. */
static bool needs_quotes(const char *line)
{
    for (const char *p = line; (p = strpbrk(p, ":-[,")) != NULL; p++) {
        const char *value = p + 1 + strspn(p + 1, " ");

        if ((*p == '[' || p[1] == ' ') &&
            (*value == '@' || (*value == '*' && strchr(" /.,]", value[1]) != NULL)))
            return true;
    }
    return false;
}

/* Return: advice to append to a syntax error on that line, or "". */
static const char *hint_for_line(const char *text, int line)
{
    SW_CLEANUP(sw_free_ptr) char *copy = NULL;

    for (; line > 1 && text != NULL; line--) {
        const char *end = strchr(text, '\n');

        text = end != NULL ? end + 1 : NULL;
    }
    copy = cli_strndup(text != NULL ? text : "", text != NULL ? strcspn(text, "\n") : 0);
    if (sw_text_hides(copy))
        return " (" YN_HIDDEN ")";
    return needs_quotes(copy) ? " (put quotes around a value that begins with * or @)" : "";
}

/* Return: 0 when there was nothing to complain about. */
static int report(const char *file, const char *text, struct fy_diag *diag, struct sw_err *err)
{
    void *it = NULL;
    const struct fy_diag_error *e = fy_diag_errors_iterate(diag, &it);

    if (e == NULL)
        return 0;
    return sw_err_set(err, SW_E_INVALID, "%s:%d: yaml: %.300s%s", file, SW_MAX(e->line, 1), e->msg,
                      hint_for_line(text, e->line));
}

/* What the parser is not given: it does not return from a directive that it does not know and that
 * ends in the middle of a letter. A compose file has no directives but "%YAML". */
static int check_text(const char *file, const char *text, size_t n, struct sw_err *err)
{
    unsigned line = 1;

    if (memchr(text, '\0', n) != NULL)
        return sw_err_set(err, SW_E_INVALID, "%s: yaml: control characters are not allowed", file);
    for (const char *p = text; *p != '\0';) {
        size_t len = strcspn(p, "\n");

        if (*p == '%' && strncmp(p, "%YAML ", 6) != 0)
            return sw_err_set(err, SW_E_INVALID, "%s:%u: yaml: unknown directive", file, line);
        for (size_t i = 0; i < len;) {
            size_t char_len = sw_text_char_len(p + i);

            if (char_len == 0)
                return sw_err_set(err, SW_E_INVALID, "%s:%u: " SW_TEXT_NOT_UTF8, file, line);
            i += char_len;
        }
        p += len + (p[len] == '\n');
        line++;
    }
    return 0;
}

static int build_documents(struct load *l, struct fy_parser *parser, struct yn *list)
{
    struct fy_document *doc;
    int r = 0;

    while (r == 0 && (doc = fy_parse_load_document(parser)) != NULL) {
        SW_CLEANUP(yn_free_ptr) struct yn *root = NULL;

        r = build(l, fy_document_root(doc), 0, &root);
        fy_parse_document_destroy(parser, doc);
        if (r == 0 && !yn_is(root, YN_NULL))
            yn_append(list, sw_steal(root));
    }
    return r;
}

static int parse_text(struct load *l, const char *text, struct fy_diag *diag, struct yn *list)
{
    /* Duplicate keys are reported by build_map(), which can name both lines. */
    const struct fy_parse_cfg cfg = {
        .flags = FYPCF_QUIET | FYPCF_COLLECT_DIAG | FYPCF_ALLOW_DUPLICATE_KEYS, .diag = diag
    };
    struct fy_parser *parser = sw_allocated(fy_parser_create(&cfg));
    int r;

    if (fy_parser_set_string(parser, text, strlen(text)) != 0)
        sw_out_of_memory();
    r = build_documents(l, parser, list);
    if (r == 0)
        r = report(l->file, text, diag, l->err);
    if (r == 0 && fy_parser_get_stream_error(parser))
        r = fail(l, NULL, "syntax error");
    fy_parser_destroy(parser);
    return r;
}

int yaml_parse(const char *file, const char *text, size_t n, struct yn **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) /* ends with a newline in any case */
    char *whole = cli_printf("%.*s\n", (int)SW_MIN(n, (size_t)INT_MAX), text);
    SW_CLEANUP(yn_free_ptr) struct yn *list = yn_new(YN_SEQ, NULL);
    struct load l = { .file = file, .err = err };
    struct fy_diag_cfg diag_cfg;
    struct fy_diag *diag;
    struct yn *empty = NULL;
    int r;

    if (check_text(file, whole, n, err) < 0)
        return err->code;
    fy_diag_cfg_default(&diag_cfg);
    diag_cfg.fp = NULL;
    diag_cfg.output_fn = silent;
    diag_cfg.colorize = false;
    diag = fy_diag_create(&diag_cfg);
    if (diag == NULL)
        return sw_err_set(err, -ENOMEM, "%s: out of memory", file);
    fy_diag_set_collect_errors(diag, true);
    r = parse_text(&l, whole, diag, list);
    if (r == 0 && list->n == 0 && build(&l, NULL, 0, &empty) == 0)
        yn_append(list, empty);
    fy_diag_destroy(diag);
    sw_buf_fini(&l.path);
    if (r == 0)
        *out = sw_steal(list);
    return r;
}
