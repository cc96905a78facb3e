/* SPDX-License-Identifier: Apache-2.0
 * parse.c - reads a template in one pass: text up to "{{", then tokens up to "}}". */
#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/bytes.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/template/tree.h"

#define DEPTH_MAX  64           /* of blocks and parentheses */
#define QUOTED_MAX ((size_t)80) /* longest token that an error message quotes */

enum token_kind {
    TOKEN_END,
    TOKEN_CLOSE,
    TOKEN_WORD,
    TOKEN_FIELD,
    TOKEN_DOT,
    TOKEN_VARIABLE,
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_OTHER
};

enum list_end { ENDS_AT_EOF, ENDS_AT_ELSE, ENDS_AT_END };

struct token {
    enum token_kind kind;
    size_t at, len;
    bool spaced; /* white space came before it */
};

struct parser {
    const struct sw_tmpl_syntax *syntax;
    struct sw_tmpl_arena *arena;
    struct sw_tmpl_value source;
    size_t pos;
    bool trim; /* the last action ended with "-}}" */
    bool has_actions;
    struct token token;
    unsigned depth;
    struct sw_err *err;
};

/* ---- errors ---------------------------------------------------------------------------------- */

void sw_tmpl_position(struct sw_tmpl_value source, size_t at, unsigned *line, unsigned *column)
{
    *line = 1;
    *column = 0;
    for (size_t i = 0; i < at && i < source.len; i++) {
        *line += source.bytes[i] == '\n';
        *column = source.bytes[i] == '\n' ? 0 : *column + 1;
    }
}

int sw_tmpl_short_error(unsigned line, const char *reason, struct sw_err *err)
{
    return line > 1 ? sw_err_set(err, SW_E_INVALID, "line %u: %s", line, reason)
                    : sw_err_set(err, SW_E_INVALID, "%s", reason);
}

static int fail(struct parser *p, size_t at, const char *reason)
{
    unsigned line, column;

    sw_tmpl_position(p->source, at, &line, &column);
    if (p->syntax->short_errors)
        return sw_tmpl_short_error(line, reason, p->err);
    return sw_err_set(p->err, SW_E_INVALID, "template: :%u: %s", line, reason);
}

static int fail_quoting(struct parser *p, const char *before, const char *after, const char *last)
{
    char reason[2 * QUOTED_MAX];

    (void)snprintf(reason, sizeof(reason), "%s \"%.*s\" %s %s", before,
                   (int)SW_MIN(p->token.len, QUOTED_MAX), p->source.bytes + p->token.at, after,
                   last);
    return fail(p, p->token.at, reason);
}

static int fail_token(struct parser *p, const char *where)
{
    return p->token.kind == TOKEN_END ? fail(p, p->token.at, "unclosed action")
                                      : fail_quoting(p, "unexpected", "in", where);
}

static void *allocate(struct parser *p, size_t len)
{
    void *memory = sw_tmpl_arena_alloc(p->arena, 1, len);

    if (memory == NULL && p->arena->failed)
        (void)sw_err_set(p->err, -ENOMEM, "out of memory");
    else if (memory == NULL)
        (void)fail(p, p->pos, "template too large");
    return memory;
}

/* ---- tokens ---------------------------------------------------------------------------------- */

/* Return: the byte at @at, or 0 beyond the end. */
static unsigned char peek(const struct parser *p, size_t at)
{
    return at < p->source.len ? (unsigned char)p->source.bytes[at] : 0;
}

static bool has_at(const struct parser *p, size_t at, const char *s)
{
    return at + strlen(s) <= p->source.len && memcmp(p->source.bytes + at, s, strlen(s)) == 0;
}

/* Return: the offset of the next @s from @at on, or the length of the source. */
static size_t find(const struct parser *p, size_t at, const char *s)
{
    const char *found = sw_memmem(p->source.bytes + at, p->source.len - at, s, strlen(s));

    return found != NULL ? (size_t)(found - p->source.bytes) : p->source.len;
}

static struct sw_tmpl_value slice(const struct parser *p, size_t from, size_t to)
{
    return sw_tmpl_bytes(p->source.bytes + from, to - from);
}

static struct sw_tmpl_value token_text(const struct parser *p)
{
    return slice(p, p->token.at, p->token.at + p->token.len);
}

static bool token_is(const struct parser *p, const char *s)
{
    return sw_tmpl_equals(token_text(p), s);
}

static size_t word_end(const struct parser *p, size_t at, bool with_dots)
{
    while (isalnum(peek(p, at)) || peek(p, at) == '_' || (with_dots && peek(p, at) == '.'))
        at++;
    return at;
}

/* Return: the offset after the closing quote; 0 if there is none. */
static size_t string_end(const struct parser *p, size_t at)
{
    unsigned char quote = peek(p, at);

    for (size_t i = at + 1; i < p->source.len; i++) {
        if (quote != '`' && peek(p, i) == '\\')
            i++;
        else if (peek(p, i) == quote)
            return i + 1;
        else if (quote != '`' && peek(p, i) == '\n')
            return 0;
    }
    return 0;
}

/* Reads the next token of an action. */
static int next(struct parser *p)
{
    struct token *t = &p->token;
    size_t at = p->pos;
    size_t end;
    unsigned char c;

    while (isspace(peek(p, at)))
        at++;
    *t = (struct token){ TOKEN_END, at, 0, at > p->pos };
    if (at >= p->source.len)
        return 0;
    c = peek(p, at);
    if (has_at(p, at, "}}") || (t->spaced && has_at(p, at, "-}}"))) {
        t->kind = TOKEN_CLOSE;
        p->trim = c == '-';
        end = at + 2 + p->trim;
    } else if (c == '"' || c == '`' || c == '\'') {
        t->kind = TOKEN_STRING;
        end = string_end(p, at);
        if (end == 0)
            return fail(p, at, "unterminated quoted string");
    } else if (isdigit(c) || ((c == '-' || c == '+') && isdigit(peek(p, at + 1)))) {
        t->kind = TOKEN_NUMBER;
        end = word_end(p, at + 1, true);
    } else if (c == '.') {
        end = word_end(p, at + 1, false);
        t->kind = end > at + 1 ? TOKEN_FIELD : TOKEN_DOT;
    } else if (c == '$' || c == '_' || isalpha(c)) {
        t->kind = c == '$' ? TOKEN_VARIABLE : TOKEN_WORD;
        end = word_end(p, at + 1, false);
    } else {
        t->kind = TOKEN_OTHER;
        end = at + (has_at(p, at, ":=") ? 2 : 1);
    }
    t->len = end - at;
    p->pos = end;
    return 0;
}

/* ---- literals -------------------------------------------------------------------------------- */

/* Return: the number that the @n digits at @at have in @base; -1 if they are not all digits. */
static long digits_at(const struct parser *p, size_t at, size_t n, int base)
{
    static const char digits[] = "0123456789abcdef";
    long value = 0;

    for (size_t i = 0; i < n; i++) {
        const char *digit = memchr(digits, tolower(peek(p, at + i)), (size_t)base);

        if (digit == NULL)
            return -1;
        value = value * base + (digit - digits);
    }
    return value;
}

/* RFC 3629, section 3, for a code point below 0x10000. */
static char *put_utf8(char *to, long code)
{
    if (code >= 0x800) {
        *to++ = (char)(0xe0 | code >> 12);
        *to++ = (char)(0x80 | (code >> 6 & 0x3f));
    } else if (code >= 0x80) {
        *to++ = (char)(0xc0 | code >> 6);
    }
    *to++ = (char)(code >= 0x80 ? 0x80 | (code & 0x3f) : code);
    return to;
}

/* Decodes the escape sequence that follows a backslash. Return: its length. */
static size_t unescape(const struct parser *p, size_t at, char **to)
{
    static const char letters[] = "ntrbfva";
    static const char controls[] = "\n\t\r\b\f\v\a";
    unsigned char c = peek(p, at);
    const char *letter = memchr(letters, c, strlen(letters));
    long code = c == 'u'   ? digits_at(p, at + 1, 4, 16)
                : c == 'x' ? digits_at(p, at + 1, 2, 16)
                           : digits_at(p, at, 3, 8);

    if (code >= 0 && c == 'u') {
        *to = put_utf8(*to, code);
        return 5;
    }
    *(*to)++ = (char)(code >= 0 ? code : letter != NULL ? controls[letter - letters] : c);
    return code >= 0 ? 3 : 1;
}

static int parse_string(struct parser *p, struct sw_tmpl_value *out)
{
    size_t end = p->token.at + p->token.len - 1;
    char *bytes;
    char *to;

    *out = slice(p, p->token.at + 1, end);
    if (peek(p, end) == '`' || memchr(out->bytes, '\\', out->len) == NULL)
        return 0;
    to = bytes = allocate(p, out->len);
    if (bytes == NULL)
        return p->err->code;
    for (size_t i = p->token.at + 1; i < end; i++) {
        if (peek(p, i) == '\\')
            i += unescape(p, i + 1, &to);
        else
            *to++ = (char)peek(p, i);
    }
    *out = sw_tmpl_bytes(bytes, (size_t)(to - bytes));
    return 0;
}

static int parse_number(struct parser *p, struct sw_tmpl_value *out)
{
    char text[QUOTED_MAX] = "";
    const char *rest = text;
    char *end;
    int r;

    if (p->token.len >= sizeof(text))
        return fail(p, p->token.at, "number too long");
    memcpy(text, p->source.bytes + p->token.at, p->token.len);
    *out = (struct sw_tmpl_value){ .type = SW_TMPL_INT };
    r = sw_int_scan(&rest, 0, &out->integer);
    if (r == -ERANGE) { /* saturate, unless the digits begin a float */
        out->integer = *text == '-' ? INT64_MIN : INT64_MAX;
        rest += *text == '-' || *text == '+';
        rest +=
            strspn(rest, strpbrk(text, "xX") != NULL ? "0123456789abcdefABCDEFxX" : "0123456789");
    }
    if (*rest == '\0')
        return 0;
    *out = (struct sw_tmpl_value){ .type = SW_TMPL_FLOAT, .real = strtod(text, &end) };
    return *end == '\0' && isfinite(out->real) ? 0 : fail_quoting(p, "number", "has bad", "syntax");
}

/* ---- expressions ----------------------------------------------------------------------------- */

/* Stores a new node at @link. Return: the node, or NULL with the error set. */
static struct sw_tmpl_node *add_node(struct parser *p, struct sw_tmpl_node **link,
                                     enum sw_tmpl_kind kind)
{
    *link = allocate(p, sizeof(**link));
    if (*link != NULL)
        **link = (struct sw_tmpl_node){ .kind = kind, .at = p->token.at };
    return *link;
}

/* Like add_node(), for the current token without its first @skip bytes. */
static struct sw_tmpl_name *add_name(struct parser *p, struct sw_tmpl_name **link, size_t skip)
{
    *link = allocate(p, sizeof(**link));
    if (*link != NULL)
        **link = (struct sw_tmpl_name){ slice(p, p->token.at + skip, p->pos), NULL };
    return *link;
}

/* The fields directly after an operand, as in (x).a.b or $x.a.b */
static int parse_fields(struct parser *p, struct sw_tmpl_node *n)
{
    for (struct sw_tmpl_name **link = &n->names; p->token.kind == TOKEN_FIELD && !p->token.spaced;
         link = &(*link)->next) {
        if (add_name(p, link, 1) == NULL || next(p) < 0)
            return p->err->code;
    }
    return 0;
}

static int parse_function(struct parser *p, struct sw_tmpl_node *n)
{
    n->kind = TMPL_CALL;
    n->value = token_text(p);
    n->function = sw_tmpl_find_function(n->value);
    if (n->function != NULL)
        return 0;
    for (const char *const *name = p->syntax->functions; name != NULL && *name != NULL; name++) {
        if (token_is(p, *name)) {
            n->value = sw_tmpl_string(*name); /* terminated, for sw_tmpl_options.call() */
            if (p->syntax->names_function != NULL)
                *p->syntax->names_function = true;
            return 0;
        }
    }
    return fail_quoting(p, "function", "not", "defined");
}

static int parse_pipe(struct parser *p, struct sw_tmpl_node **link, bool in_parentheses);

static int parse_parentheses(struct parser *p, struct sw_tmpl_node *n)
{
    n->kind = TMPL_CHAIN;
    if (++p->depth > DEPTH_MAX)
        return fail(p, p->token.at, "too deeply nested");
    if (next(p) < 0 || parse_pipe(p, &n->pipe, true) < 0 || next(p) < 0)
        return p->err->code;
    p->depth--;
    return parse_fields(p, n);
}

static bool starts_operand(const struct parser *p)
{
    return p->token.kind == TOKEN_OTHER ? token_is(p, "(") : p->token.kind > TOKEN_CLOSE;
}

static int parse_operand(struct parser *p, struct sw_tmpl_node *n)
{
    int r = 0;

    if (token_is(p, "("))
        return parse_parentheses(p, n);
    if (p->token.kind == TOKEN_FIELD) {
        n->kind = TMPL_FIELD;
        p->token.spaced = false;
        return parse_fields(p, n);
    }
    if (p->token.kind == TOKEN_VARIABLE) {
        n->kind = TMPL_VARIABLE;
        n->value = token_text(p);
        return next(p) < 0 ? p->err->code : parse_fields(p, n);
    }
    if (p->token.kind == TOKEN_DOT)
        n->kind = TMPL_FIELD;
    else if (p->token.kind == TOKEN_STRING)
        r = parse_string(p, &n->value);
    else if (p->token.kind == TOKEN_NUMBER)
        r = parse_number(p, &n->value);
    else if (token_is(p, "true") || token_is(p, "false"))
        n->value = (struct sw_tmpl_value){ .type = SW_TMPL_BOOL, .boolean = token_is(p, "true") };
    else if (!token_is(p, "nil"))
        r = parse_function(p, n);
    return r < 0 ? r : next(p);
}

static int parse_command(struct parser *p, struct sw_tmpl_node *n)
{
    for (struct sw_tmpl_node **link = &n->children; starts_operand(p); link = &(*link)->next) {
        if (add_node(p, link, TMPL_LITERAL) == NULL || parse_operand(p, *link) < 0)
            return p->err->code;
    }
    if (n->children == NULL)
        return p->token.kind == TOKEN_CLOSE ? fail(p, p->token.at, "missing value for command")
                                            : fail_token(p, "command");
    if (n->children->next != NULL && n->children->kind != TMPL_CALL)
        return fail(p, n->at, "can't give argument to non-function");
    return 0;
}

/* Reads "$x :=", "$k, $v :=" or "$x =" if the pipeline starts with that. */
static int parse_declaration(struct parser *p, struct sw_tmpl_node *pipe)
{
    const struct parser saved = *p;
    struct sw_tmpl_name **link = &pipe->names;

    for (int i = 0; i < 2 && p->token.kind == TOKEN_VARIABLE; i++, link = &(*link)->next) {
        if (add_name(p, link, 0) == NULL || next(p) < 0)
            return p->err->code;
        if (token_is(p, ":=") || token_is(p, "=")) {
            pipe->assigns = token_is(p, "=");
            return next(p);
        }
        if (!token_is(p, ","))
            break;
        if (next(p) < 0)
            return p->err->code;
    }
    *p = saved;
    pipe->names = NULL;
    return 0;
}

/* On return, the current token is the closing "}}" or ")". */
static int parse_pipe(struct parser *p, struct sw_tmpl_node **link, bool in_parentheses)
{
    if (add_node(p, link, TMPL_PIPE) == NULL || parse_declaration(p, *link) < 0)
        return p->err->code;
    for (link = &(*link)->children;; link = &(*link)->next) {
        if (add_node(p, link, TMPL_COMMAND) == NULL || parse_command(p, *link) < 0)
            return p->err->code;
        if (!token_is(p, "|"))
            break;
        if (next(p) < 0)
            return p->err->code;
    }
    if (in_parentheses ? !token_is(p, ")") : p->token.kind != TOKEN_CLOSE)
        return fail_token(p, in_parentheses ? "parenthesized pipeline" : "operand");
    return 0;
}

/* ---- statements ------------------------------------------------------------------------------ */

static int parse_list(struct parser *p, struct sw_tmpl_node **link, enum list_end *end);

static enum sw_tmpl_kind statement_kind(const struct parser *p)
{
    return token_is(p, "if")      ? TMPL_IF
           : token_is(p, "range") ? TMPL_RANGE
           : token_is(p, "with")  ? TMPL_WITH
                                  : TMPL_ACTION;
}

/* The current token is the keyword. */
static int parse_block(struct parser *p, struct sw_tmpl_node *n)
{
    enum list_end end = ENDS_AT_EOF;

    if (++p->depth > DEPTH_MAX)
        return fail(p, n->at, "too deeply nested");
    if (next(p) < 0 || parse_pipe(p, &n->pipe, false) < 0 || parse_list(p, &n->children, &end) < 0)
        return p->err->code;
    if (end == ENDS_AT_ELSE && (token_is(p, "if") || token_is(p, "with"))) {
        /* "else if" is a block inside the else branch, and both have the same "end". */
        if (add_node(p, &n->other, statement_kind(p)) == NULL || parse_block(p, n->other) < 0)
            return p->err->code;
        end = ENDS_AT_END;
    } else if (end == ENDS_AT_ELSE) {
        if (p->token.kind != TOKEN_CLOSE)
            return fail_token(p, "else");
        if (parse_list(p, &n->other, &end) < 0)
            return p->err->code;
    }
    if (end == ENDS_AT_EOF)
        return fail(p, p->source.len, "unexpected EOF");
    if (end == ENDS_AT_ELSE)
        return fail(p, n->at, "expected end; found {{else}}");
    p->depth--;
    return 0;
}

static int skip_comment(struct parser *p)
{
    size_t close = find(p, p->pos, "*/");

    if (close == p->source.len)
        return fail(p, p->pos, "unclosed comment");
    p->pos = close + 2;
    if (next(p) < 0)
        return p->err->code;
    return p->token.kind == TOKEN_CLOSE ? 0
                                        : fail(p, p->pos, "comment ends before closing delimiter");
}

/* Return: true if the caller of the parser has a value for the action after the current "{{". */
static bool take_placeholder(struct parser *p, struct sw_tmpl_value *out)
{
    size_t from = p->pos;
    size_t close;
    size_t to;

    if (p->syntax->placeholder == NULL || p->depth > 0)
        return false;
    to = close = find(p, from, "}}");
    while (from < to && peek(p, from) == ' ')
        from++;
    while (to > from && peek(p, to - 1) == ' ')
        to--;
    if (close == p->source.len || !p->syntax->placeholder(p->syntax->arg, slice(p, from, to), out))
        return false;
    p->pos = close + 2;
    return true;
}

/* Parses what follows "{{" or "{{-". It stores at most one node at @link. */
static int parse_action(struct parser *p, struct sw_tmpl_node **link, bool trimmed,
                        enum list_end *end)
{
    struct sw_tmpl_value value;

    if (!trimmed && take_placeholder(p, &value)) {
        if (add_node(p, link, TMPL_TEXT) == NULL)
            return p->err->code;
        (*link)->value = value;
        return 0;
    }
    p->has_actions = true;
    while (trimmed && isspace(peek(p, p->pos)))
        p->pos++;
    if (has_at(p, p->pos, "/*"))
        return skip_comment(p);
    if (next(p) < 0)
        return p->err->code;
    if (token_is(p, "end") || token_is(p, "else")) {
        *end = token_is(p, "end") ? ENDS_AT_END : ENDS_AT_ELSE;
        if (next(p) < 0)
            return p->err->code;
        return *end == ENDS_AT_END && p->token.kind != TOKEN_CLOSE ? fail_token(p, "end") : 0;
    }
    if (add_node(p, link, statement_kind(p)) == NULL)
        return p->err->code;
    return (*link)->kind == TMPL_ACTION ? parse_pipe(p, &(*link)->pipe, false)
                                        : parse_block(p, *link);
}

/* Parses statements up to {{else}}, {{end}} or the end of the source. */
static int parse_list(struct parser *p, struct sw_tmpl_node **link, enum list_end *end)
{
    for (*end = ENDS_AT_EOF; *end == ENDS_AT_EOF;) {
        size_t open = find(p, p->pos, "{{");
        bool trimmed = peek(p, open + 2) == '-' && isspace(peek(p, open + 3));
        size_t from = p->pos;
        size_t to = open;

        while (p->trim && from < to && isspace(peek(p, from)))
            from++;
        while (trimmed && to > from && isspace(peek(p, to - 1)))
            to--;
        p->trim = false;
        if (to > from) {
            if (add_node(p, link, TMPL_TEXT) == NULL)
                return p->err->code;
            (*link)->at = from;
            (*link)->value = slice(p, from, to);
            link = &(*link)->next;
        }
        if (open == p->source.len)
            break;
        p->pos = open + 2 + trimmed;
        if (parse_action(p, link, trimmed, end) < 0)
            return p->err->code;
        if (*link != NULL)
            link = &(*link)->next;
    }
    return 0;
}

int sw_tmpl_parse(struct sw_tmpl *out, struct sw_tmpl_value source,
                  const struct sw_tmpl_syntax *syntax, struct sw_tmpl_arena *arena,
                  struct sw_err *err)
{
    struct parser p = { .syntax = syntax, .arena = arena, .source = source, .err = err };
    struct sw_tmpl_node *root = NULL;
    enum list_end end;

    if (parse_list(&p, &root, &end) < 0)
        return err->code;
    if (end != ENDS_AT_EOF)
        return fail(&p, p.token.at,
                    end == ENDS_AT_END ? "unexpected {{end}}" : "unexpected {{else}}");
    *out = (struct sw_tmpl){ source, root, syntax->short_errors, p.has_actions };
    return 0;
}
