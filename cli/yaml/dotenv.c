/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/yaml/dotenv.h"

#include <ctype.h>
#include <string.h>

#include "cli/base/js.h"
#include "cli/base/text.h"
#include "cli/yaml/unset.h"
#include "common/base/text.h"

struct dotenv {
    const char *at; /* the unread rest of the file */
    const char *file;
    unsigned line;
    json_t *table; /* see unset.h */
    env_lookup lookup;
    void *arg;
    struct strv *out;
    json_t *values; /* those of @out, by name */
    struct interp interp;
    bool unexpanded;               /* the current value has an unset variable or "$(" */
    struct strv *unexpanded_names; /* or NULL */
};

const char *dotenv_get(const struct strv *list, const char *name)
{
    size_t n = strlen(name);

    for (size_t i = list->n; i-- > 0;) {
        if (strncmp(list->v[i], name, n) == 0 && list->v[i][n] == '=')
            return list->v[i] + n + 1;
    }
    return NULL;
}

static const char *lookup_variable(void *arg, const char *name)
{
    const struct dotenv *d = arg;
    const char *from_environment = d->lookup(d->arg, name);

    return from_environment != NULL ? from_environment
                                    : json_string_value(json_object_get(d->values, name));
}

static void skip_blanks(struct dotenv *d)
{
    d->at += strspn(d->at, " \t");
}

/* @pair is "NAME=value". */
static void remember(struct dotenv *d, const char *pair)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    const char *value = text_cut(pair, '=', &name);

    if (value != NULL)
        json_object_set_new_nocheck(d->values, name, json_string_nocheck(value));
}

static void define(struct dotenv *d, const char *name, const char *value)
{
    strv_take(d->out, cli_printf("%s=%s", name, value));
    remember(d, d->out->v[d->out->n - 1]);
}

/* Copies one character for interp_string(). A '$' that does not start a variable is escaped,
 * because passwords often contain one. Return: the position of the next character. */
static const char *copy_char(struct sw_buf *b, const char *s)
{
    bool variable = s[1] == '{' || s[1] == '_' || isalpha((unsigned char)s[1]);

    sw_buf_putc(b, *s);
    if (*s != '$' || variable)
        return s + 1;
    sw_buf_putc(b, '$');
    return s + 1 + (s[1] == '$');
}

/* Copies the escape sequence at @s, in double quotes. Return: the position after it. */
static const char *copy_escape(struct sw_buf *b, const char *s)
{
    static const char escapes[] = "abfnrtv\"\\", unescaped[] = "\a\b\f\n\r\t\v\"\\";
    const char *escape = s[1] != '\0' ? strchr(escapes, s[1]) : NULL;
    bool octal = s[1] == '0' && strspn(s + 2, "01234567") > 2;
    int code = octal ? (s[2] - '0') * 64 + (s[3] - '0') * 8 + (s[4] - '0') : 0;

    if (s[1] == '$' || code == '$')
        sw_buf_puts(b, "$$");
    else if (escape != NULL)
        sw_buf_putc(b, unescaped[escape - escapes]);
    else if (code > 0 && code < 0x80)
        sw_buf_putc(b, (char)code);
    else if (code >= 0x80 && code <= 0xff) /* a code point, not a byte */
        sw_buf_printf(b, "%c%c", 0xc0 | code >> 6, 0x80 | (code & 0x3f));
    else
        return copy_char(b, s);
    return s + (octal ? 5 : 2);
}

/* Reads from after the opening quote to after the closing quote. */
static int read_quoted(struct dotenv *d, char quote, struct sw_buf *b, struct sw_err *err)
{
    while (*d->at != quote) {
        if (*d->at == '\0')
            return sw_err_set(err, SW_E_INVALID, "the quote is never closed");
        d->line += *d->at == '\n';
        if (quote == '"') {
            d->unexpanded |= text_prefix(d->at, "$(");
            d->at = *d->at == '\\' ? copy_escape(b, d->at) : copy_char(b, d->at);
        } else if (text_prefix(d->at, "\\\\")) { /* both are kept, and neither escapes a quote */
            sw_buf_add(b, d->at, 2);
            d->at += 2;
        } else {
            d->at += text_prefix(d->at, "\\'");
            sw_buf_putc(b, *d->at++);
        }
    }
    d->at++;
    return 0;
}

/* Reads up to the end of the line or a comment, without trailing white space. */
static int read_unquoted(struct dotenv *d, struct sw_buf *b, struct sw_err *err)
{
    size_t n = strcspn(d->at, "\n");
    SW_CLEANUP(sw_free_ptr) char *value = cli_strndup(d->at, n);
    char *comment = strstr(value, " #");
    size_t len = comment != NULL ? (size_t)(comment - value) : n;

    while (len > 0 && isspace((unsigned char)value[len - 1]))
        len--;
    value[len] = '\0';
    if (sw_text_is_padded(value))
        return sw_err_set(err, SW_E_INVALID, SW_TEXT_INVISIBLE);
    for (const char *p = value; *p != '\0'; p = copy_char(b, p))
        d->unexpanded |= text_prefix(p, "$(");
    d->at += n;
    return 0;
}

/* Names may have letters of any script. */
static size_t name_len(const char *s)
{
    size_t n = 0;

    while (s[n] != '\0' && (isalnum((unsigned char)s[n]) || (unsigned char)s[n] >= 0x80 ||
                            strchr("_.-[]", s[n]) != NULL))
        n++;
    return n;
}

/* Another assignment may follow on the line. Docker Compose would drop any other text. */
static int check_after_quote(struct dotenv *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    size_t n;

    skip_blanks(d);
    n = name_len(d->at);
    if (*d->at == '\n' || *d->at == '\0' || *d->at == '#' || (n > 0 && d->at[n] == '='))
        return 0;
    name = cli_strndup(d->at, n);
    if (sw_text_hides(name))
        return sw_err_set(err, SW_E_INVALID, SW_TEXT_INVISIBLE);
    return sw_err_set(err, SW_E_INVALID, "unexpected text after the closing quote");
}

static int read_value(struct dotenv *d, char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    char quote = *d->at == '"' || *d->at == '\'' ? *d->at : '\0';
    bool changed;
    int r;

    if (quote == '\0') {
        if (read_unquoted(d, &b, err) < 0)
            return err->code;
    } else {
        d->at++;
        if (read_quoted(d, quote, &b, err) < 0 || check_after_quote(d, err) < 0)
            return err->code;
    }
    if (quote == '\'') {
        *out = cli_take(&b);
        return 0;
    }
    r = interp_string(sw_buf_str(&b), &d->interp, out, &changed, err);
    d->unexpanded |= d->interp.unset.n > 0;
    strv_fini(&d->interp.unset);
    /* The message of interp_string() has the value, which may be a password. */
    return r == SW_E_INVALID ? sw_err_set(err, r, "malformed variable; write \"$$\" for a \"$\"")
                             : r;
}

static int read_assignment(struct dotenv *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    unsigned line = d->line;
    size_t n;

    if (text_prefix(d->at, "export ") || text_prefix(d->at, "export\t"))
        d->at += 7;
    skip_blanks(d);
    n = name_len(d->at);
    name = cli_strndup(d->at, n);
    d->at += n;
    skip_blanks(d);
    if (!sw_text_is_utf8(name))
        return sw_err_set(err, SW_E_INVALID, SW_TEXT_NOT_UTF8);
    if (sw_text_hides(name))
        return sw_err_set(err, SW_E_INVALID, SW_TEXT_INVISIBLE);
    if (n > 0 && (*d->at == '\n' || *d->at == '\0')) { /* only a name: use the environment */
        const char *value = d->lookup(d->arg, name);

        if (value == nullptr) {
            unset_use_variable(d->table, name, nullptr, d->file, line);
            return 0;
        }
        define(d, name, value);
        unset_read(d->table, name, value);
        unset_end_pair(d->table, d->out->v[d->out->n - 1], d->file, line);
        return 0;
    }
    if (n == 0 || (*d->at != '=' && *d->at != ':'))
        return sw_err_set(err, SW_E_INVALID, "not of the form NAME=value");
    d->at++;
    skip_blanks(d);
    d->unexpanded = false;
    if (read_value(d, &text, err) < 0)
        return sw_err_wrap(err, "%s", name);
    if (!sw_text_is_utf8(text))
        return sw_err_set(err, SW_E_INVALID, "%s: " SW_TEXT_NOT_UTF8, name);
    define(d, name, text);
    unset_end_pair(d->table, d->out->v[d->out->n - 1], d->file, line);
    if (d->unexpanded && d->unexpanded_names != NULL)
        strv_add(d->unexpanded_names, name);
    return 0;
}

static int parse(struct dotenv d, struct sw_buf *text, const char *name, struct sw_err *err)
{
    json_auto_t *values = json_object();

    if (sw_text_clean(text, err) < 0)
        return sw_err_wrap(err, "%s", name);
    d.file = name;
    d.line = 1;
    d.values = values;
    d.interp =
        (struct interp){ .lookup = lookup_variable, .arg = &d, .nested = true, .table = d.table };
    for (size_t i = 0; i < d.out->n; i++) /* from earlier files */
        remember(&d, d.out->v[i]);
    for (d.at = sw_buf_str(text), skip_blanks(&d); *d.at != '\0'; skip_blanks(&d)) {
        unsigned line = d.line;

        if (*d.at == '#')
            d.at += strcspn(d.at, "\n");
        else if (isspace((unsigned char)*d.at))
            d.line += *d.at++ == '\n';
        else if (read_assignment(&d, err) < 0)
            return sw_err_wrap(err, "%s:%u", name, line);
    }
    return 0;
}

int dotenv_parse(struct sw_buf *text, const char *name, env_lookup lookup, void *arg,
                 struct strv *out, struct sw_err *err)
{
    return parse((struct dotenv){ .lookup = lookup, .arg = arg, .out = out }, text, name, err);
}

int dotenv_parse_with(struct sw_buf *text, const char *name, const struct interp *x,
                      struct strv *out, struct sw_err *err)
{
    const struct dotenv d = { .lookup = x->lookup, .arg = x->arg, .table = x->table, .out = out };

    return parse(d, text, name, err);
}

void dotenv_find_unexpanded(struct sw_buf *text, env_lookup lookup, void *arg, struct strv *names)
{
    SW_CLEANUP(strv_fini) struct strv pairs = { 0 };
    const struct dotenv d = {
        .lookup = lookup, .arg = arg, .out = &pairs, .unexpanded_names = names
    };
    struct sw_err ignored;

    (void)parse(d, text, "", &ignored);
}
