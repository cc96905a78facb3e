/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/yaml/dotenv.h"

#include <ctype.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/yaml/interp.h"
#include "common/base/text.h"

struct dotenv {
    const char *at; /* the unread rest of the file */
    unsigned line;
    env_lookup lookup;
    void *arg;
    struct strv *out;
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

    return from_environment != NULL ? from_environment : dotenv_get(d->out, name);
}

static void skip_blanks(struct dotenv *d)
{
    d->at += strspn(d->at, " \t");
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

/* Reads from after the opening quote to after the closing quote. */
static int read_quoted(struct dotenv *d, char quote, struct sw_buf *b, struct sw_err *err)
{
    static const char escapes[] = "nrt\"\\", unescaped[] = "\n\r\t\"\\";

    while (*d->at != quote) {
        bool escaped = quote == '"' && *d->at == '\\' && d->at[1] != '\0';
        const char *escape = escaped ? strchr(escapes, d->at[1]) : NULL;

        if (*d->at == '\0')
            return sw_err_set(err, SW_E_INVALID, "the quote is never closed");
        d->line += *d->at == '\n';
        if (escape != NULL) {
            sw_buf_putc(b, unescaped[escape - escapes]);
            d->at += 2;
        } else if (escaped && d->at[1] == '$') {
            sw_buf_puts(b, "$$");
            d->at += 2;
        } else if (quote == '\'') {
            sw_buf_putc(b, *d->at++);
        } else {
            d->at = copy_char(b, d->at);
        }
    }
    d->at++;
    return 0;
}

/* Reads up to the end of the line or a comment, without trailing white space. */
static void read_unquoted(struct dotenv *d, struct sw_buf *b)
{
    const char *start = d->at;
    size_t n = strcspn(start, "\n");
    size_t len = 0;

    while (len < n && !(start[len] == '#' && (len == 0 || isspace((unsigned char)start[len - 1]))))
        len++;
    while (len > 0 && isspace((unsigned char)start[len - 1]))
        len--;
    for (const char *p = start; p < start + len;)
        p = copy_char(b, p);
    d->at += n;
}

static int read_value(struct dotenv *d, char **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    struct interp x = { .lookup = lookup_variable, .arg = d, .nested = true };
    char quote = *d->at == '"' || *d->at == '\'' ? *d->at : '\0';
    bool changed;
    int r;

    if (quote == '\0') {
        read_unquoted(d, &b);
    } else {
        d->at++;
        if (read_quoted(d, quote, &b, err) < 0)
            return err->code;
        skip_blanks(d);
        if (*d->at != '\n' && *d->at != '\0' && *d->at != '#')
            return sw_err_set(err, SW_E_INVALID, "unexpected text after the closing quote");
    }
    if (quote == '\'') {
        *out = cli_take(&b);
        return 0;
    }
    r = interp_string(sw_buf_str(&b), &x, out, &changed, err);
    strv_fini(&x.unset);
    return r == SW_E_INVALID ? sw_err_wrap(err, "malformed variable") : r;
}

static int read_line(struct dotenv *d, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    size_t n;

    if (text_prefix(d->at, "export ") || text_prefix(d->at, "export\t"))
        d->at += 7;
    skip_blanks(d);
    for (n = 0;
         d->at[n] == '_' || d->at[n] == '.' || d->at[n] == '-' || isalnum((unsigned char)d->at[n]);
         n++)
        ;
    name = cli_strndup(d->at, n);
    d->at += n;
    skip_blanks(d);
    if (n > 0 && (*d->at == '\n' || *d->at == '\0')) { /* only a name: use the environment */
        if (d->lookup(d->arg, name) != NULL)
            strv_take(d->out, cli_printf("%s=%s", name, d->lookup(d->arg, name)));
        return 0;
    }
    if (n == 0 || *d->at != '=')
        return sw_err_set(err, SW_E_INVALID, "not of the form NAME=value");
    d->at++;
    skip_blanks(d);
    if (read_value(d, &text, err) < 0)
        return sw_err_wrap(err, "%s", name);
    if (!sw_text_is_utf8(text))
        return sw_err_set(err, SW_E_INVALID, "%s: " SW_TEXT_NOT_UTF8, name);
    strv_take(d->out, cli_printf("%s=%s", name, text));
    return 0;
}

int dotenv_parse(struct sw_buf *text, const char *name, env_lookup lookup, void *arg,
                 struct strv *out, struct sw_err *err)
{
    struct dotenv d = { NULL, 1, lookup, arg, out };

    if (sw_text_clean(text, err) < 0)
        return sw_err_wrap(err, "%s", name);
    for (d.at = sw_buf_str(text); *d.at != '\0';) {
        unsigned line = d.line;

        d.at += strspn(d.at, " \t\r");
        if (*d.at != '#' && *d.at != '\n' && *d.at != '\0' && read_line(&d, err) < 0)
            return sw_err_wrap(err, "%s:%u", name, line);
        d.at += strcspn(d.at, "\n");
        if (*d.at == '\n') {
            d.at++;
            d.line++;
        }
    }
    return 0;
}
