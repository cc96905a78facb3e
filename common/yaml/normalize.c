/* SPDX-License-Identifier: Apache-2.0
 * normalize.c - one pass over the tokens. It tracks the indentation and the open brackets only
 * because they determine where a scalar ends. Section numbers refer to YAML 1.2.2. */
#include "common/yaml/normalize.h"

#include <ctype.h>
#include <string.h>

#include "common/base/buf.h"
#include "common/base/bytes.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/yaml/yaml.h"

#define LEVELS_MAX       (2 * SW_YAML_DEPTH_MAX)
#define IMPLICIT_KEY_MAX 1000 /* bytes; libyaml allows 1024 characters */
#define BLANKS           " \t"
#define FLOW_INDICATORS  ",[]{}"

/* In a scalar, this private use character and two hexadecimal digits encode one byte. */
#define MARKER      "\xee\x80\x80"
#define MARKER_CODE 0xe000

/* The start of a node, which is an implicit key if a colon follows. */
struct node_start {
    const char *line; /* NULL: no node has started */
    size_t offset;    /* in the output */
    long column;
    bool needs_indent; /* if it is not a key */
};

/* The block context, or one flow collection. */
struct level {
    char bracket;
    bool explicit_key; /* the current entry of a flow collection has a "?" or ":" already */
    struct node_start node;
};

struct indent {
    long column;
    bool explicit_key; /* the last entry began with "?" */
};

struct scanner {
    const char *p;
    const char *line; /* the start of the line that contains p */
    struct sw_buf out;
    struct level levels[LEVELS_MAX + 1];
    size_t flow; /* the index of the current level */
    struct indent indents[LEVELS_MAX + 1];
    size_t block;         /* the index of the current indentation */
    const char *tab_line; /* the last line whose indentation had a tab */
    size_t tab_offset;    /* of the space that replaced it */
    long tab_column;
    char previous; /* the first character of the last token; 'a' for a plain scalar */
    bool in_document, has_tag_directive, has_colon_anchor;
};

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\0';
}

static bool is_separator(const struct scanner *s, char c)
{
    return is_space(c) || (s->flow > 0 && is_one_of(c, FLOW_INDICATORS));
}

static bool is_document_marker(const char *line)
{
    return (strncmp(line, "---", 3) == 0 || strncmp(line, "...", 3) == 0) && is_space(line[3]);
}

static long indentation(const struct scanner *s)
{
    return s->indents[s->block].column;
}

/* Return: the value of @n hexadecimal digits, or -1. */
static int64_t hex_value(const char *p, size_t n)
{
    int64_t value = 0;

    for (size_t i = 0; i < n; i++) {
        int c = tolower((unsigned char)p[i]);

        if (!isxdigit(c))
            return -1;
        value = value * 16 + (isdigit(c) ? c - '0' : c - 'a' + 10);
    }
    return value;
}

/* ---- output ---- */

static void copy(struct scanner *s, size_t n)
{
    sw_buf_add(&s->out, s->p, n);
    s->p += n;
    if (n > 0 && s->p[-1] == '\n')
        s->line = s->p;
}

static void replace(struct scanner *s, size_t n, const char *text)
{
    sw_buf_puts(&s->out, text);
    s->p += n;
}

static void insert(struct scanner *s, size_t offset, const char *text)
{
    size_t n = strlen(text);

    sw_buf_puts(&s->out, text);
    if (sw_buf_failed(&s->out))
        return;
    memmove(s->out.data + offset + n, s->out.data + offset, s->out.len - n - offset);
    memcpy(s->out.data + offset, text, n);
}

static void encode(struct scanner *s, size_t n)
{
    for (; n > 0; n--)
        sw_buf_printf(&s->out, MARKER "%02x", (unsigned char)*s->p++);
}

/* libyaml refuses these characters, or reads them as line breaks or as a byte order mark. */
static bool needs_encoding(const char *p)
{
    static const char *const others[] = {
        MARKER, "\u2028", "\u2029", "\ufeff", "\xef\xbf\xbe", "\xef\xbf\xbf",
    };
    unsigned char c = (unsigned char)*p;

    if (c < 0x80)
        return c == 0x7f || (c < ' ' && !is_space(*p));
    for (size_t i = 0; i < SW_ARRAY_LEN(others); i++)
        if (strncmp(p, others[i], 3) == 0)
            return true;
    return c == 0xc2 && (unsigned char)p[1] < 0xa0;
}

static void copy_character(struct scanner *s)
{
    size_t n = sw_text_char_len(s->p);

    if (needs_encoding(s->p))
        encode(s, n);
    else
        copy(s, n);
}

/* ---- white space ---- */

/* Tabs may separate tokens (6.2), but libyaml refuses them wherever a key could start. */
static void scan_blanks(struct scanner *s)
{
    size_t spaces = strspn(s->p, " ");

    if (s->p == s->line && s->p[spaces] == '\t') {
        s->tab_line = s->line;
        s->tab_offset = s->out.len + spaces;
        s->tab_column = (long)spaces;
    }
    while (is_one_of(*s->p, BLANKS))
        replace(s, 1, " ");
}

/* Restores the tab in the indentation of this line, if any, so that libyaml reports it. */
static void forbid_tab(struct scanner *s)
{
    if (s->tab_line == s->line && !sw_buf_failed(&s->out))
        s->out.data[s->tab_offset] = '\t';
}

static void scan_line_break(struct scanner *s)
{
    struct node_start *node = &s->levels[0].node;

    if (s->flow == 0) {
        if (node->line != NULL && node->needs_indent)
            insert(s, node->offset, " ");
        node->line = NULL;
    }
    copy(s, 1);
}

/* ---- scalars ---- */

static void scan_escape(struct scanner *s)
{
    size_t digits = s->p[1] == 'u' ? 4 : s->p[1] == 'U' ? 8 : 0;
    int64_t code = hex_value(s->p + 2, digits);
    bool is_high = code >= 0xd800 && code < 0xdc00 && strncmp(s->p + 2 + digits, "\\u", 2) == 0;
    int64_t low = is_high ? hex_value(s->p + digits + 4, 4) : -1;

    if (low >= 0xdc00 && low < 0xe000) { /* a surrogate pair, as in JSON */
        sw_buf_printf(&s->out, "\\U%08x",
                      (unsigned)(0x10000 + (code - 0xd800) * 0x400 + (low - 0xdc00)));
        s->p += digits + 8;
    } else if (code == MARKER_CODE) {
        replace(s, 2 + digits, MARKER "ee" MARKER "80" MARKER "80");
    } else if (s->p[1] == '\'') { /* not YAML, but Docker accepts it */
        replace(s, 2, "'");
    } else {
        copy(s, 1);
        copy_character(s);
    }
}

static void scan_quoted(struct scanner *s)
{
    char quote = *s->p;

    copy(s, 1);
    while (*s->p != '\0') {
        if (quote == '\'' && strncmp(s->p, "''", 2) == 0) {
            copy(s, 2);
        } else if (quote == '"' && *s->p == '\\') {
            scan_escape(s);
        } else if (*s->p == quote) {
            copy(s, 1);
            return;
        } else {
            copy_character(s);
        }
    }
}

static bool ends_plain(const struct scanner *s, const char *p)
{
    if (*p != ':')
        return is_separator(s, *p);
    /* Docker reads "[host:, b]" as two strings. */
    if (s->levels[s->flow].bracket == '[' && is_one_of(p[1], ",]"))
        return false;
    return is_separator(s, p[1]);
}

/* Copies the white space before the next word of a plain scalar. Return: false if there is none. */
static bool continue_plain(struct scanner *s)
{
    size_t n = strspn(s->p, BLANKS "\n");
    const char *word = s->p + n;
    const char *line_break = sw_memrchr(s->p, '\n', n);

    if (*word == '#' || ends_plain(s, word))
        return false;
    if (line_break == NULL) {
        copy(s, n);
        return true;
    }
    if (is_document_marker(line_break + 1) ||
        (s->flow == 0 && word - (line_break + 1) <= indentation(s)))
        return false;
    for (scan_blanks(s); s->p < word; scan_blanks(s))
        copy(s, 1);
    return true;
}

static void scan_plain(struct scanner *s)
{
    do {
        do {
            /* Both are indicators for libyaml within brackets, and so is the end of "key::" once that
             * key has been made explicit. */
            if (is_one_of(*s->p, ":?") && (s->flow > 0 || s->p[1] == ':'))
                encode(s, 1);
            else
                copy_character(s);
        } while (!ends_plain(s, s->p));
    } while (continue_plain(s));
}

static bool starts_entry_or_comment(const char *p)
{
    size_t n = strcspn(p, BLANKS "\n");
    const char *end = is_one_of(*p, "\"'") ? memchr(p + 1, *p, strcspn(p + 1, "\n")) : NULL;

    end = end != NULL ? end + 1 : p + n;
    end += strspn(end, BLANKS);
    if (*end == ':' && is_space(end[1]))
        return true;
    return n == 0 || *p == '#' || p[n - 1] == ':' || (n == 1 && is_one_of(*p, "-?"));
}

/* Return: the indentation of the block scalar whose content starts at s->p (8.1.1.1). */
static long detect_indentation(struct scanner *s, size_t header_offset)
{
    const char *first = s->p + strspn(s->p, " \n");
    long parent = SW_MAX(indentation(s), 0L);
    long column = 0;

    while (first[-column - 1] == ' ')
        column++;
    if (column == parent && (indentation(s) < 0 || (parent > 0 && !starts_entry_or_comment(first))))
        return column;
    /* libyaml's own detection fails if the text starts with a tab. */
    if (*first == '\t' && column > parent + 9) {
        while (s->p < first)
            copy(s, 1);
        encode(s, 1);
    } else if (*first == '\t' && column > parent) {
        insert(s, header_offset, (const char[]){ (char)('0' + column - parent), '\0' });
    }
    return SW_MAX(column, parent + 1);
}

static void scan_block_scalar(struct scanner *s)
{
    size_t header_offset = s->out.len + 1;
    long parent = SW_MAX(indentation(s), 0L);
    long column = 0;

    s->levels[0].node.line = NULL;
    for (copy(s, 1); is_one_of(*s->p, "+-123456789"); copy(s, 1))
        if (isdigit((unsigned char)*s->p))
            column = parent + (*s->p - '0');
    while (s->p != s->line)
        copy_character(s);
    if (column == 0)
        column = detect_indentation(s, header_offset);
    while (*s->p != '\0' && !is_document_marker(s->line)) {
        long spaces = (long)strspn(s->line, " ");

        if (spaces < column && s->line[spaces] != '\n')
            break;
        if (column == parent)
            sw_buf_putc(&s->out, ' ');
        do
            copy_character(s);
        while (s->p != s->line);
    }
    /* With spaces for its tabs, a comment or a blank line would become part of the scalar. */
    if (s->p[strspn(s->p, " ")] == '\t' && is_one_of(s->p[strspn(s->p, BLANKS)], "#\n"))
        replace(s, strcspn(s->p, "\n"), "#");
}

/* ---- properties ---- */

/* libyaml allows only letters, digits, "-" and "_" in a name, so other bytes become "_XX". */
static void scan_anchor(struct scanner *s)
{
    const char *end = s->p + strcspn(s->p, BLANKS "\n" FLOW_INDICATORS);

    /* The colon of "*name: value" belongs to the name in YAML 1.2, but not for Docker. */
    if (end[-1] == ':' && *s->p == '&')
        s->has_colon_anchor = true;
    else if (end[-1] == ':' && !s->has_colon_anchor)
        end--;
    for (copy(s, 1); s->p < end;) {
        if (isalnum((unsigned char)*s->p))
            copy(s, 1);
        else
            sw_buf_printf(&s->out, "_%02x", (unsigned char)*s->p++);
    }
    sw_buf_putc(&s->out, ' ');
}

static void scan_tag(struct scanner *s)
{
    const char *start = s->p;
    bool verbatim = s->p[1] == '<';

    while (!is_space(*s->p) && (verbatim || *s->p == '[' || !is_separator(s, *s->p))) {
        verbatim = verbatim && *s->p != '>';
        if (*s->p == '!' && s->p > start + 1 && s->has_tag_directive)
            replace(s, 1, ":");
        else if (is_one_of(*s->p, ",[]") ||
                 (*s->p == '!' && s->p == start + 1 && is_separator(s, s->p[1])))
            sw_buf_printf(&s->out, "%%%02x", *s->p++);
        else
            copy_character(s);
    }
    sw_buf_putc(&s->out, ' ');
}

/* ---- collections ---- */

static void start_block_entry(struct scanner *s, long column)
{
    forbid_tab(s);
    if (column > indentation(s))
        s->block++;
    s->indents[s->block] = (struct indent){ .column = column, .explicit_key = *s->p == '?' };
}

/* libyaml requires an implicit key to be short, on one line and not empty. */
static void scan_block_colon(struct scanner *s)
{
    const struct node_start *key = &s->levels[0].node;
    long column = key->line != NULL ? key->column : s->p - s->line;
    bool has_key =
        key->line != NULL || (column == indentation(s) && s->indents[s->block].explicit_key);

    start_block_entry(s, column);
    if (!has_key) {
        if (s->previous == ':') /* "key: : value" */
            sw_buf_printf(&s->out, "\r%*s", (int)column, "");
        sw_buf_puts(&s->out, "''");
    } else if (key->line == s->line && s->out.len - key->offset > IMPLICIT_KEY_MAX) {
        insert(s, key->offset, "? ");
        sw_buf_printf(&s->out, "\r%*s", (int)column, "");
    }
}

static void scan_flow_colon(struct scanner *s)
{
    const struct level *level = &s->levels[s->flow];
    const struct node_start *key = &level->node;

    if (key->line == NULL)
        sw_buf_puts(&s->out, "''");
    else if (!level->explicit_key &&
             (key->line != s->line || s->out.len - key->offset > IMPLICIT_KEY_MAX))
        insert(s, key->offset, "? ");
}

/* "-", "?", ":" or "," */
static void scan_indicator(struct scanner *s)
{
    struct level *level = &s->levels[s->flow];

    if (*s->p == ':' && s->flow > 0)
        scan_flow_colon(s);
    else if (*s->p == ':')
        scan_block_colon(s);
    else if (s->flow == 0)
        start_block_entry(s, s->p - s->line);
    level->explicit_key = *s->p != ',';
    level->node.line = NULL;
    copy(s, 1);
    if (s->flow > 0)
        sw_buf_putc(&s->out, ' ');
}

static bool at_indicator(const struct scanner *s)
{
    /* After a quoted key, the value may follow the colon directly, as in JSON (7.4.2). */
    if (*s->p == ':')
        return is_separator(s, s->p[1]) || (s->flow > 0 && is_one_of(s->previous, "\"']}"));
    return *s->p == ',' || (is_one_of(*s->p, "-?") && is_space(s->p[1]));
}

static void start_node(struct scanner *s)
{
    struct node_start *node = &s->levels[s->flow].node;

    if (node->line != NULL)
        return;
    *node = (struct node_start){ .line = s->line, .offset = s->out.len, .column = s->p - s->line };
    node->needs_indent = node->column == indentation(s) && is_one_of(s->previous, ":-?&!");
}

/* Return: the value for s->previous. */
static char scan_token(struct scanner *s)
{
    char c = *s->p;

    if (at_indicator(s)) {
        scan_indicator(s);
        return c;
    }
    start_node(s);
    if (c == '[' || c == '{') {
        s->levels[++s->flow] = (struct level){ .bracket = c };
        copy(s, 1);
    } else if (c == ']' || c == '}') {
        s->flow -= s->flow > 0;
        copy(s, 1);
    } else if (c == '&' || c == '*') {
        scan_anchor(s);
    } else if (c == '!') {
        scan_tag(s);
    } else if (c == '"' || c == '\'') {
        scan_quoted(s);
    } else if ((c == '|' || c == '>') && s->flow == 0) {
        scan_block_scalar(s);
    } else {
        scan_plain(s);
        return 'a';
    }
    return c;
}

/* ---- documents ---- */

/* No directive reaches libyaml: it refuses unknown names and versions, and takes quadratic time in
 * the number of %TAG lines. */
static void scan_directive(struct scanner *s)
{
    bool misplaced = s->in_document && strncmp(s->p, "%YAML ", 6) != 0;

    s->has_tag_directive = s->has_tag_directive || strncmp(s->p, "%TAG", 4) == 0;
    replace(s, strcspn(s->p, "\n"), misplaced ? "%misplaced" : "#");
}

/* libyaml requires "---" before every document but the first, even after "...". */
static void scan_document_marker(struct scanner *s)
{
    bool is_start = *s->p == '-';

    replace(s, 3, is_start || s->in_document ? "---" : "   ");
    s->in_document = is_start;
    s->block = 0;
    s->previous = '\0';
}

static void end_block_collections(struct scanner *s)
{
    while (indentation(s) > s->p - s->line)
        s->block--;
    if (s->tab_line == s->line && s->levels[0].node.line == NULL && s->tab_column <= indentation(s))
        forbid_tab(s);
}

char *sw_yaml_normalize(const char *text)
{
    struct scanner s = { .p = text, .line = text, .indents[0].column = -1 };

    while (*s.p != '\0' && s.flow < LEVELS_MAX && s.block < LEVELS_MAX) {
        if (is_one_of(*s.p, BLANKS)) {
            scan_blanks(&s);
        } else if (*s.p == '\n') {
            scan_line_break(&s);
        } else if (*s.p == '#') {
            replace(&s, strcspn(s.p, "\n"), "#");
        } else if (s.p == s.line && *s.p == '%') {
            scan_directive(&s);
        } else if (s.p == s.line && is_document_marker(s.p)) {
            scan_document_marker(&s);
        } else {
            if (s.flow == 0)
                end_block_collections(&s);
            s.in_document = true;
            s.previous = scan_token(&s);
        }
    }
    return sw_buf_steal(&s.out);
}

/* ---- decoding ---- */

static size_t decode(char *text, size_t len, const char *prefix)
{
    size_t prefix_len = strlen(prefix);
    size_t n = 0;

    for (size_t i = 0; i < len; n++) {
        int64_t byte = text[i] == *prefix && strncmp(text + i, prefix, prefix_len) == 0
                           ? hex_value(text + i + prefix_len, 2)
                           : -1;

        text[n] = (char)(byte >= 0 ? byte : text[i]);
        i += byte >= 0 ? prefix_len + 2 : 1;
    }
    text[n] = '\0';
    return n;
}

size_t sw_yaml_decode_scalar(char *text, size_t len)
{
    return decode(text, len, MARKER);
}

void sw_yaml_decode_anchor(char *name)
{
    (void)decode(name, strlen(name), "_");
}
