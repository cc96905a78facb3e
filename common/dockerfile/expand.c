/* SPDX-License-Identifier: Apache-2.0
 * expand.c - a recursive scanner for variables and quotes.
 *
 * scan() reads up to a stop character, or to the end of the string at the top level. Quotes and
 * variables have their own functions, which call scan() again for the word in ${x:-word}. Each
 * scan() appends to its own buffer. Word splitting happens during the outermost scan(), because
 * only there is it known which text was quoted. */
#include "common/dockerfile/expand.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/dockerfile/substitute.h"

#define DEPTH_MAX     32 /* nesting limit for ${a:-${b:-...}} */
#define WORD_OVERHEAD 48 /* bytes that a list needs for each word */

struct cut { /* word-splitting state of the outermost scan() */
    struct sw_strs *out;
    struct sw_buf word;
    bool inside;
};

struct scan {
    const struct expand *x;
    const char *at;
    unsigned depth;
    bool raw_escapes;
};

static int scan(struct scan *c, char stop, struct sw_buf *out, struct cut *cut, struct sw_err *err);

/* ---- words ---------------------------------------------------------------------------------- */

static void cut_raw(struct cut *cut, const char *s, size_t n)
{
    if (cut == NULL)
        return;
    sw_buf_add(&cut->word, s, n);
    cut->inside = true;
}

static void cut_end(struct cut *cut)
{
    if (cut->word.len == 0 || sw_buf_failed(&cut->word)) /* expand_words() reports a failure */
        return;
    sw_strs_take(cut->out, sw_buf_steal(&cut->word));
    cut->inside = false;
}

/* Adds unquoted text, in which whitespace ends a word. */
static void cut_unquoted(struct cut *cut, const char *s, size_t n)
{
    for (size_t i = 0; cut != NULL && i < n; i++) {
        if (!isspace((unsigned char)s[i]))
            cut_raw(cut, &s[i], 1);
        else if (cut->inside)
            cut_end(cut);
    }
}

/* ---- variables ------------------------------------------------------------------------------ */

static const char *value_of(const struct expand *x, const char *name, size_t n)
{
    size_t end = x->env->n;

    if (x->index != NULL) {
        SW_CLEANUP(sw_free_ptr) char *copy = sw_strndup(name, n);
        size_t at = env_index_get(x->index, copy);

        end = at != ENV_INDEX_ABSENT ? at + 1 : 0;
    }
    for (size_t i = end; i > 0; i--) {
        const char *e = x->env->v[i - 1];

        if (strncmp(e, name, n) == 0 && (e[n] == '=' || e[n] == '\0'))
            return e[n] == '=' ? e + n + 1 : "";
    }
    return NULL;
}

static size_t name_length(const char *s)
{
    size_t n = 0;

    if (*s != '\0' && strchr("@*#?-$!", *s) != NULL)
        return 1;
    if (isdigit((unsigned char)*s)) {
        while (isdigit((unsigned char)s[n]))
            n++;
        return n;
    }
    while (isalnum((unsigned char)s[n]) || s[n] == '_')
        n++;
    return n;
}

static int missing_brace(struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID, "syntax error: missing '}'");
}

/* Reads the word that follows an operator, up to @stop. */
static int operand(struct scan *c, char stop, bool raw, struct sw_buf *out, struct sw_err *err)
{
    bool before = c->raw_escapes;
    int r;

    if (++c->depth > DEPTH_MAX)
        return sw_err_set(err, SW_E_INVALID, "variables are nested more than %d deep", DEPTH_MAX);
    c->raw_escapes = raw;
    r = scan(c, stop, out, NULL, err);
    c->raw_escapes = before;
    c->depth--;
    if (r < 0 && *c->at == '\0' && err->code == SW_E_INVALID)
        return missing_brace(err);
    return r;
}

/* Reads everything between an operator and the closing brace. */
static int operands(struct scan *c, struct substitute *s, struct sw_buf *pattern,
                    struct sw_buf *word, struct sw_err *err)
{
    int r = 0;

    if (s->how == '}')
        return 0;
    if (s->how == '/') {
        s->all = *c->at == '/';
        c->at += s->all;
        r = operand(c, '/', true, pattern, err);
    }
    return r == 0 ? operand(c, '}', strchr("#%/", s->how) != NULL, word, err) : r;
}

static int read_operator(struct scan *c, struct substitute *s, struct sw_err *err)
{
    s->colon = *c->at == ':';
    c->at += s->colon;
    s->how = *c->at;
    if (s->how == '\0')
        return missing_brace(err);
    c->at++;
    if (strchr(s->colon ? "-+?" : "}-+?#%/", s->how) != NULL)
        return 0;
    return sw_err_set(err, SW_E_INVALID, "unsupported modifier (%.*s) in substitution",
                      s->colon + 1, c->at - 1 - s->colon);
}

/* Expands a reference in braces. The opening "${" has been consumed. */
static int braces(struct scan *c, struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf pattern = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf word = SW_BUF_INIT;
    const char *start = c->at;
    struct substitute s = { .name = start, .name_len = name_length(start), .out = out };
    int r;

    if (*start == '\0')
        return missing_brace(err);
    if (s.name_len == 0)
        return sw_err_set(err, SW_E_INVALID, "syntax error: bad substitution");
    s.value = value_of(c->x, s.name, s.name_len);
    c->at += s.name_len;
    r = read_operator(c, &s, err);
    if (r == 0)
        r = operands(c, &s, &pattern, &word, err);
    if (r < 0)
        return r;
    if (s.value == NULL && (c->x->flags & EXPAND_KEEP_UNSET) != 0) {
        sw_buf_puts(out, "${");
        sw_buf_add(out, start, (size_t)(c->at - start));
        return 0;
    }
    s.pattern = sw_buf_str(&pattern);
    s.word = sw_buf_str(&word);
    return substitute(&s, err);
}

static int replace(struct scan *c, struct sw_buf *out, struct sw_err *err)
{
    const char *value;
    size_t n;

    c->at++; /* skip the "$" */
    if (*c->at == '{') {
        c->at++;
        return braces(c, out, err);
    }
    n = name_length(c->at);
    value = n > 0 ? value_of(c->x, c->at, n) : NULL;
    if (n == 0 || (value == NULL && (c->x->flags & EXPAND_KEEP_UNSET) != 0)) {
        sw_buf_putc(out, '$');
        sw_buf_add(out, c->at, n);
    } else if (value != NULL) {
        sw_buf_puts(out, value);
    }
    c->at += n;
    return 0;
}

/* The result is limited, because about thirty lines of "ENV A=$A$A" would exhaust memory. */
static int variable(struct scan *c, struct sw_buf *out, struct sw_err *err)
{
    int r = replace(c, out, err);

    if (r == 0 && out->len > EXPANDED_MAX)
        r = sw_err_set(err, SW_E_INVALID, "its variables expand to more than %zu KB",
                       EXPANDED_MAX / 1024);
    return r;
}

/* ---- quotes --------------------------------------------------------------------------------- */

static int unterminated_quote(char quote, struct sw_err *err)
{
    return sw_err_set(err, SW_E_INVALID,
                      "unexpected end of statement while looking for matching %s-quote",
                      quote == '"' ? "double" : "single");
}

static int quoted(struct scan *c, struct sw_buf *out, struct sw_err *err)
{
    bool keep = (c->x->flags & EXPAND_KEEP_QUOTES) != 0;
    char quote = *c->at++;
    int r = 0;

    if (keep)
        sw_buf_putc(out, quote);
    while (*c->at != quote && r == 0) {
        if (*c->at == '\0')
            return unterminated_quote(quote, err);
        if (quote == '"' && *c->at == '$') {
            r = variable(c, out, err);
            continue;
        }
        if (quote == '"' && *c->at == c->x->escape) {
            char next = c->at[1];

            if (next == '\0')
                return unterminated_quote(quote, err);
            if (next == '"' || next == '$' || next == c->x->escape) {
                if (c->raw_escapes)
                    sw_buf_putc(out, *c->at);
                c->at++;
            }
        }
        sw_buf_putc(out, *c->at++);
    }
    if (r < 0)
        return r;
    c->at++;
    if (keep)
        sw_buf_putc(out, quote);
    return 0;
}

/* ---- the scanner ----------------------------------------------------------------------------- */

static void literal_char(struct scan *c, struct sw_buf *out, struct cut *cut)
{
    if (*c->at != c->x->escape) {
        cut_unquoted(cut, c->at, 1);
        sw_buf_putc(out, *c->at++);
        return;
    }
    if (c->raw_escapes) {
        cut_raw(cut, c->at, 1);
        sw_buf_putc(out, *c->at);
    }
    c->at++;
    if (*c->at == '\0')
        return;
    cut_raw(cut, c->at, 1);
    sw_buf_putc(out, *c->at++);
}

static int scan(struct scan *c, char stop, struct sw_buf *out, struct cut *cut, struct sw_err *err)
{
    bool quotes = (c->x->flags & EXPAND_IGNORE_QUOTES) == 0;

    while (*c->at != '\0') {
        size_t before = out->len;
        int r = 0;

        if (*c->at == stop) {
            c->at++;
            return 0;
        }
        if (*c->at == '$') {
            r = variable(c, out, err);
            if (r == 0)
                cut_unquoted(cut, sw_buf_str(out) + before, out->len - before);
        } else if (quotes && (*c->at == '"' || *c->at == '\'')) {
            r = quoted(c, out, err);
            if (r == 0)
                cut_raw(cut, sw_buf_str(out) + before, out->len - before);
        } else {
            literal_char(c, out, cut);
        }
        if (r < 0)
            return r;
    }
    if (stop != '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "unexpected end of statement while looking for matching %c", stop);
    return 0;
}

int expand_total_add(struct expand_total *total, size_t bytes, struct sw_err *err)
{
    if (total == NULL)
        return 0;
    total->bytes += bytes;
    if (total->bytes <= EXPAND_TOTAL_MAX)
        return 0;
    return sw_err_set(err, SW_E_INVALID, "the Dockerfile expands to more than %zu MiB at line %u",
                      EXPAND_TOTAL_MAX >> 20, total->line);
}

static int run(const struct expand *x, const char *s, struct sw_buf *out, struct cut *cut,
               struct sw_err *err)
{
    struct scan c = { x, s, 0, (x->flags & EXPAND_KEEP_QUOTES) != 0 };
    int r = scan(&c, '\0', out, cut, err);

    if (r < 0)
        return sw_err_wrap(err, "failed to process \"%.200s\"", s);
    if (sw_buf_failed(out))
        return sw_err_set(err, -ENOMEM, "read a Dockerfile");
    return expand_total_add(x->total, out->len, err);
}

int expand_word(const struct expand *x, const char *s, char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r = run(x, s, &text, NULL, err);

    if (r < 0)
        return r;
    *out = text.len > 0 ? sw_buf_steal(&text) : sw_strdup("");
    return 0;
}

int expand_words(const struct expand *x, const char *s, struct sw_strs *out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct cut cut = { out, SW_BUF_INIT, false };
    const size_t before = out->n;
    int r = run(x, s, &text, &cut, err);

    if (r == 0) {
        cut_end(&cut);
        if (sw_buf_failed(&cut.word))
            r = sw_err_set(err, -ENOMEM, "read a Dockerfile");
    }
    sw_buf_fini(&cut.word);
    return r < 0 ? r : expand_total_add(x->total, (out->n - before) * WORD_OVERHEAD, err);
}
