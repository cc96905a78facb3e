/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/schema/command_line.h"

#include <string.h>

#include "common/base/text.h"

#define OPERATORS ";&|<>"

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r';
}

/* Copies one character or escape sequence. Return: the position after it. */
static const char *copy_char(const char *s, struct sw_buf *word)
{
    if (*s != '\\' || s[1] == '\0') {
        sw_buf_putc(word, *s);
        return s + 1;
    }
    sw_buf_putc(word, (char)(s[1] == 'n' ? '\n' : s[1] == 't' ? '\t' : s[1]));
    return s + 2;
}

/* Copies up to the character @end. Return: the position after that; NULL if there is none. */
static const char *copy_until(const char *s, char end, struct sw_buf *word)
{
    while (*s != end && *s != '\0') {
        if (end == '\'')
            sw_buf_putc(word, *s++);
        else
            s = copy_char(s, word);
    }
    if (end == '`' || end == ')')
        sw_buf_putc(word, end);
    return *s == end ? s + 1 : NULL;
}

static bool ends_word(const char *s)
{
    return *s == '\0' || is_space(*s);
}

/* Whether the operator at @s is inside the word that begins at @start. */
static bool is_inside_word(const char *start, const char *s)
{
    const bool redirects = (*s == '>' || *s == '<') && start + strspn(start, "0123456789") == s;

    return !redirects && !ends_word(s + strspn(s, OPERATORS));
}

/* A word with an operator inside also keeps one at its end, as in "host=a;port=1;".
 * Return: the position after the word; NULL as for copy_until(). */
static const char *read_word(const char *s, struct sw_buf *word, char *kept)
{
    const char *start = s;
    bool has_operator = false;

    while (s != NULL && !ends_word(s)) {
        if (strchr(OPERATORS, *s) != NULL) {
            if (!has_operator && !is_inside_word(start, s))
                break;
            has_operator = true;
            if (*kept == '\0')
                *kept = *s;
            sw_buf_putc(word, *s++);
        } else if (*s == '\'' || *s == '"') {
            s = copy_until(s + 1, *s, word);
        } else if (*s == '`') {
            sw_buf_putc(word, '`');
            s = copy_until(s + 1, '`', word);
        } else if (s[0] == '$' && s[1] == '(') {
            s = copy_until(s, ')', word);
        } else {
            s = copy_char(s, word);
        }
    }
    return s;
}

int command_line_split(const char *text, struct strv *out, struct command_line_operators *found,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf word = SW_BUF_INIT;

    found->kept = '\0';
    if (sw_text_hides_unquoted(text))
        return sw_err_set(err, SW_E_INVALID, SW_TEXT_INVISIBLE);
    while (*text != '\0' && strchr(OPERATORS, *text) == NULL) {
        const char *end = is_space(*text) ? text + 1 : read_word(text, &word, &found->kept);

        if (end == NULL)
            return sw_err_set(err, SW_E_INVALID, "EOF found when expecting closing quote");
        if (*end == '>' && *sw_buf_str(&word) >= '0' && *sw_buf_str(&word) <= '9')
            break; /* the word is part of a redirection, as in "2>&1" */
        if (!is_space(*text))
            strv_take(out, cli_take(&word));
        text = end;
    }
    found->rest = text;
    return 0;
}
