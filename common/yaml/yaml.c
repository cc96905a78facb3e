/* SPDX-License-Identifier: Apache-2.0
 * yaml.c - build nodes from libyaml's events. Its own loader is not used, because that has no limit
 * on the depth, searches anchors linearly and refuses a second anchor of the same name. */
#include "common/yaml/yaml.h"

#include <errno.h>
#include <string.h>
#include <yaml.h>

#include "common/base/text.h"
#include "common/yaml/alias.h"
#include "common/yaml/normalize.h"

#define PATH_STEPS_MAX 10000000u

/* The start of a line of the normalized text. */
struct position {
    size_t offset;
    size_t parser_line; /* from 0 */
    unsigned file_line; /* from 0 */
};

struct sw_yaml {
    char *text; /* normalized; NULL if text_err is set */
    struct sw_err text_err;
    yaml_parser_t parser;
    yaml_event_t event;
    struct position position;
    unsigned line; /* of the event or the error */
    struct sw_yaml_node *root;
    size_t nodes, nodes_max, path_steps;
};

/* Moves y->position to the line of @mark. Return: its number in the file, from 1. */
static unsigned seek_line(struct sw_yaml *y, const yaml_mark_t *mark)
{
    struct position *at = &y->position;

    for (; at->parser_line > mark->line; at->parser_line--) {
        at->file_line -= y->text[--at->offset] == '\n';
        while (at->offset > 0 && strchr("\r\n", y->text[at->offset - 1]) == NULL)
            at->offset--;
    }
    for (; at->parser_line < mark->line; at->parser_line++) {
        size_t end = at->offset + strcspn(y->text + at->offset, "\r\n");

        if (y->text[end] == '\0')
            break;
        at->file_line += y->text[end] == '\n';
        at->offset = end + 1;
    }
    return at->file_line + 1;
}

/* @text_end: where the last event ended, if it was a plain scalar; otherwise NULL. */
static int syntax_error(struct sw_yaml *y, const yaml_mark_t *text_end, struct sw_err *err)
{
    const yaml_parser_t *p = &y->parser;
    unsigned start = p->context != NULL ? seek_line(y, &p->context_mark) : 0;
    unsigned last_event = y->line;
    const char *line;

    if (p->problem == NULL)
        return sw_err_set(err, -ENOMEM, "out of memory");
    y->line = seek_line(y, &p->problem_mark);
    line = y->text + y->position.offset;
    if (strspn(line, " ") == p->problem_mark.column && line[p->problem_mark.column] == '\t')
        return sw_err_set(err, SW_E_INVALID, "tab character may not be used as indentation");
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
    y->line = seek_line(y, &y->event.start_mark);
    return 0;
}

static char *copy_anchor(const yaml_char_t *name)
{
    char *copy = sw_strdup((const char *)name);

    sw_yaml_decode_anchor(copy);
    return copy;
}

static void set_properties(struct sw_yaml_node *n, const yaml_char_t *anchor,
                           const yaml_char_t *tag)
{
    n->anchor = anchor != NULL ? copy_anchor(anchor) : NULL;
    n->tag = tag != NULL ? sw_strdup((const char *)tag) : NULL;
}

static struct sw_yaml_node *node_new(const yaml_event_t *e)
{
    struct sw_yaml_node *n = sw_calloc(1, sizeof(*n));

    if (e->type == YAML_ALIAS_EVENT) {
        n->kind = SW_YAML_ALIAS;
        n->text = copy_anchor(e->data.alias.anchor);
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
        n->len = sw_yaml_decode_scalar(n->text, e->data.scalar.length);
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

int sw_yaml_next(struct sw_yaml *y, const struct sw_yaml_node **root, struct sw_err *err)
{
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
    sw_yaml_resolve_aliases(y->root, &y->path_steps);
    *root = y->root;
    return 0;
}

/* Checks the encoding and converts line breaks to LF, in place. @text[@len] is NUL. */
static int prepare_text(struct sw_yaml *y, char *text, size_t len, struct sw_err *err)
{
    char *out = text;
    bool is_1_1 = false;
    size_t n;

    for (size_t i = strncmp(text, "\ufeff", 3) == 0 ? 3 : 0; i < len; i += n) {
        if (text[i] == '\0')
            return sw_err_set(err, SW_E_INVALID, "control characters are not allowed");
        n = sw_text_char_len(text + i);
        if (n == 0)
            return sw_err_set(err, SW_E_INVALID, SW_TEXT_NOT_UTF8);
        if (text[i] == '\r' && text[i + 1] == '\n')
            continue;
        if (text[i] == '\r')
            text[i] = '\n';
        if ((out == text || out[-1] == '\n') && strncmp(text + i, "%YAML ", 6) == 0)
            is_1_1 = strncmp(text + i + 6, "1.1", 3) == 0;
        if (is_1_1 && strncmp(text + i, "\xc2\x85", 2) == 0) { /* a line break in that version */
            text[++i] = '\n';
            n = 1;
        }
        y->line += text[i] == '\n';
        memmove(out, text + i, n);
        out += n;
    }
    *out = '\0';
    y->line = 1;
    y->text = sw_yaml_normalize(text);
    return y->text != NULL ? 0 : sw_err_set(err, -ENOMEM, "out of memory");
}

struct sw_yaml *sw_yaml_new(const char *text, size_t len, size_t nodes_max)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_calloc(len + 2, 1);
    struct sw_yaml *y = sw_calloc(1, sizeof(*y));

    y->line = 1;
    y->nodes_max = nodes_max;
    y->path_steps = PATH_STEPS_MAX;
    if (!yaml_parser_initialize(&y->parser))
        sw_out_of_memory();
    memcpy(copy, text, len);
    copy[len] = '\n';
    if (prepare_text(y, copy, len + 1, &y->text_err) == 0 && y->text != NULL)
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
