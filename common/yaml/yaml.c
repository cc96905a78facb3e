/* SPDX-License-Identifier: Apache-2.0
 * yaml.c - build nodes from libyaml's events. Its own loader is not used, because that has no limit
 * on the depth, searches anchors linearly and refuses a second anchor of the same name. */
#include "common/yaml/yaml.h"

#include <errno.h>
#include <string.h>
#include <yaml.h>

#include "common/base/map.h"
#include "common/base/text.h"

#define ANCHOR_NAME "the name of an anchor has only letters, digits, - and _"

struct sw_yaml {
    char *text; /* ends with LF; NULL if text_err is set */
    struct sw_err text_err;
    yaml_parser_t parser;
    yaml_event_t event;
    size_t offset, index; /* of the last plain scalar, in bytes and in characters */
    unsigned line;        /* of the event or the error */
    struct sw_yaml_node *root;
    size_t nodes, nodes_max;
};

static const char *line_at(const struct sw_yaml *y, const yaml_mark_t *mark)
{
    const char *line = y->text;

    for (size_t i = 0; i < mark->line && *line != '\0'; i++)
        line = strchr(line, '\n') + 1;
    return line;
}

/* @text_end: where the last event ended, if it was a plain scalar; otherwise NULL. */
static int syntax_error(struct sw_yaml *y, const yaml_mark_t *text_end, struct sw_err *err)
{
    const yaml_parser_t *p = &y->parser;
    unsigned start = p->context != NULL ? (unsigned)p->context_mark.line + 1 : 0;
    unsigned last_event = y->line;
    const char *line;

    if (p->problem == NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    if (p->error == YAML_READER_ERROR) { /* has an offset, but no mark */
        y->line = 1;
        for (size_t i = 0; i < p->problem_offset; i++)
            y->line += y->text[i] == '\n';
        return sw_err_set(err, SW_E_INVALID, "%s", p->problem);
    }
    y->line = (unsigned)p->problem_mark.line + 1;
    line = line_at(y, &p->problem_mark);
    if (strspn(line, " -") == p->problem_mark.column && line[p->problem_mark.column] == '\t')
        return sw_err_set(err, SW_E_INVALID, "tab character may not be used as indentation");
    if (p->context != NULL && strcmp(p->context, "while scanning a tag") == 0)
        return sw_err_set(err, SW_E_INVALID, "%s after a tag", p->problem);
    if (p->context != NULL && strcmp(p->context, "while scanning an anchor") == 0)
        return sw_err_set(err, SW_E_INVALID, ANCHOR_NAME);
    if (text_end != NULL && text_end->line == p->problem_mark.line && p->context == NULL &&
        last_event < y->line) {
        (void)sw_err_set(err, SW_E_INVALID,
                         "text without quotes continues to the colon on line %u; check the colons "
                         "and the indentation",
                         y->line);
        y->line = last_event;
        return err->code;
    }
    /* A missing colon is noticed on a later line, and a missing bracket at the end of the file. */
    if (*line == '\0' && (start == 0 || start == y->line))
        y->line = last_event;
    else if (*line == '\0' || (p->context != NULL && strstr(p->context, "simple key") != NULL))
        y->line = start;
    if (start == 0 || start >= y->line)
        return sw_err_set(err, SW_E_INVALID, "%s", p->problem);
    return sw_err_set(err, SW_E_INVALID, "%s %s that starts on line %u", p->problem, p->context,
                      start);
}

static int next_event(struct sw_yaml *y, struct sw_err *err)
{
    const bool after_plain =
        y->event.type == YAML_SCALAR_EVENT && y->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    const yaml_mark_t end = y->event.end_mark;

    yaml_event_delete(&y->event);
    if (!yaml_parser_parse(&y->parser, &y->event))
        return syntax_error(y, after_plain ? &end : NULL, err);
    y->line = (unsigned)y->event.start_mark.line + 1;
    return 0;
}

static void set_properties(struct sw_yaml_node *n, const yaml_char_t *anchor,
                           const yaml_char_t *tag)
{
    n->anchor = anchor != NULL ? sw_strdup((const char *)anchor) : NULL;
    n->tag = tag != NULL ? sw_strdup((const char *)tag) : NULL;
}

static struct sw_yaml_node *node_new(const yaml_event_t *e)
{
    struct sw_yaml_node *n = sw_calloc(1, sizeof(*n));

    if (e->type == YAML_ALIAS_EVENT) {
        n->kind = SW_YAML_ALIAS;
        n->text = sw_strdup((const char *)e->data.alias.anchor);
    } else if (e->type == YAML_SEQUENCE_START_EVENT) {
        n->kind = SW_YAML_SEQUENCE;
        set_properties(n, e->data.sequence_start.anchor, e->data.sequence_start.tag);
    } else if (e->type == YAML_MAPPING_START_EVENT) {
        n->kind = SW_YAML_MAPPING;
        set_properties(n, e->data.mapping_start.anchor, e->data.mapping_start.tag);
    } else {
        n->kind = SW_YAML_SCALAR;
        n->plain = e->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
        n->text = sw_calloc(e->data.scalar.length + 1, 1);
        memcpy(n->text, e->data.scalar.value, e->data.scalar.length);
        n->len = e->data.scalar.length;
        set_properties(n, e->data.scalar.anchor, e->data.scalar.tag);
    }
    return n;
}

static void nodes_free(struct sw_yaml_node *n)
{
    while (n != NULL) {
        struct sw_yaml_node *next = n->next;

        nodes_free(n->first);
        sw_free(n->text);
        sw_free(n->tag);
        sw_free(n->anchor);
        sw_free(n);
        n = next;
    }
}

/* Between brackets, libyaml takes the "?" of "?x" for the indicator of a key. */
static bool follows_question_mark(struct sw_yaml *y)
{
    for (; y->index < y->event.start_mark.index && y->text[y->offset] != '\0'; y->index++)
        y->offset += sw_text_char_len(y->text + y->offset);
    return y->offset > 0 && y->text[y->offset - 1] == '?';
}

/* Reads the node that starts with the current event. @slot owns it, also after an error. */
static int read_node(struct sw_yaml *y, unsigned depth, struct sw_yaml_node **slot,
                     struct sw_err *err)
{
    struct sw_yaml_node *n = node_new(&y->event);

    *slot = n;
    n->line = y->line;
    /* This also bounds libyaml's time per token, which grows with the number of open brackets. */
    if (depth > SW_YAML_DEPTH_MAX)
        return sw_err_set(err, SW_E_INVALID, "nested too deeply: more than %d levels",
                          SW_YAML_DEPTH_MAX);
    if (++y->nodes > y->nodes_max)
        return sw_err_set(err, SW_E_INVALID, "document is too large: more than %zu keys and values",
                          y->nodes_max);
    if (n->plain && sw_text_is_padded(n->text))
        return sw_err_set(err, SW_E_INVALID, SW_TEXT_INVISIBLE);
    if (n->plain && n->len > 0 && follows_question_mark(y))
        return sw_err_set(err, SW_E_INVALID, "put quotes around a value that begins with ?");
    /* libyaml reads "&a:b c" as the anchor "a" and the text ":b c". */
    if (n->plain && n->anchor != NULL && (*n->text == ':' || *n->text == '?'))
        return sw_err_set(err, SW_E_INVALID,
                          ANCHOR_NAME "; put quotes around a value that begins with : or ?");
    if (n->kind == SW_YAML_SCALAR || n->kind == SW_YAML_ALIAS)
        return 0;
    for (slot = &n->first;; slot = &(*slot)->next) {
        if (next_event(y, err) < 0)
            return err->code;
        if (y->event.type == YAML_SEQUENCE_END_EVENT || y->event.type == YAML_MAPPING_END_EVENT)
            return 0;
        if (read_node(y, depth + 1, slot, err) < 0)
            return err->code;
        n->line = n->first->line;
    }
}

/* @anchors maps a name to the last node with it. */
static void resolve(struct sw_map *anchors, struct sw_yaml_node *n)
{
    if (n->anchor != NULL)
        sw_strmap_set(anchors, n->anchor, n);
    if (n->kind == SW_YAML_ALIAS && n->target == NULL)
        n->target = sw_strmap_get(anchors, n->text);
    for (struct sw_yaml_node *item = n->first; item != NULL; item = item->next)
        resolve(anchors, item);
}

int sw_yaml_next(struct sw_yaml *y, const struct sw_yaml_node **root, struct sw_err *err)
{
    SW_CLEANUP(sw_map_fini) struct sw_map anchors = { 0 };

    if (y->text == NULL) {
        *err = y->text_err;
        return err->code;
    }
    nodes_free(sw_steal(y->root));
    while (y->event.type != YAML_DOCUMENT_START_EVENT) {
        if (next_event(y, err) < 0)
            return err->code;
        if (y->event.type == YAML_STREAM_END_EVENT)
            return SW_YAML_END;
    }
    if (next_event(y, err) < 0 || read_node(y, 0, &y->root, err) < 0)
        return err->code;
    resolve(&anchors, y->root);
    resolve(&anchors, y->root); /* for an alias that precedes its anchor */
    *root = y->root;
    return 0;
}

/* Checks the encoding and converts line breaks to LF, in place. @text[@len] is NUL. */
static int prepare_text(struct sw_yaml *y, char *text, size_t len, struct sw_err *err)
{
    char *out = text;
    size_t n;

    for (size_t i = strncmp(text, "\ufeff", 3) == 0 ? 3 : 0; i < len; i += n) {
        if (text[i] == '\0')
            return sw_err_set(err, SW_E_INVALID, SW_TEXT_ZERO_BYTE);
        n = sw_text_char_len(text + i);
        if (n == 0)
            return sw_err_set(err, SW_E_INVALID, SW_TEXT_NOT_UTF8);
        if (text[i] == '\r' && text[i + 1] == '\n')
            continue;
        if (text[i] == '\r')
            text[i] = '\n';
        /* libyaml takes these for line breaks, which would change a value without an error. */
        if (strncmp(text + i, "\xc2\x85", 2) == 0 || strncmp(text + i, "\u2028", 3) == 0 ||
            strncmp(text + i, "\u2029", 3) == 0)
            return sw_err_set(err, SW_E_INVALID,
                              "found U+0085, U+2028 or U+2029: remove it, or write \\N, \\L or \\P "
                              "in double quotes");
        y->line += text[i] == '\n';
        memmove(out, text + i, n);
        out += n;
    }
    *out = '\0';
    y->line = 1;
    return 0;
}

struct sw_yaml *sw_yaml_new(const char *text, size_t len, size_t nodes_max)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_calloc(len + 2, 1);
    struct sw_yaml *y = sw_calloc(1, sizeof(*y));

    y->line = 1;
    y->nodes_max = nodes_max;
    if (!yaml_parser_initialize(&y->parser))
        sw_out_of_memory();
    memcpy(copy, text, len);
    copy[len] = '\n';
    if (prepare_text(y, copy, len + 1, &y->text_err) < 0)
        return y;
    y->text = sw_steal(copy);
    yaml_parser_set_input_string(&y->parser, (const unsigned char *)y->text, strlen(y->text));
    return y;
}

void sw_yaml_free(struct sw_yaml *y)
{
    if (y == NULL)
        return;
    nodes_free(y->root);
    yaml_event_delete(&y->event);
    yaml_parser_delete(&y->parser);
    sw_free(y->text);
    sw_free(y);
}

unsigned sw_yaml_error_line(const struct sw_yaml *y)
{
    return y->line;
}
