/* SPDX-License-Identifier: Apache-2.0 */
#include "common/conf/source.h"

#include <stdio.h>
#include <string.h>

#include "common/base/text.h"

#define BLANKS    " \t"
#define NAME_ROOM 80 /* of an option or variable; ours are far shorter */

/* Return: true if @s holds only blanks, optionally followed by a comment. */
static bool is_end_of_line(const char *s)
{
    size_t n = strspn(s, BLANKS);

    return s[n] == '\0' || (n > 0 && s[n] == '#');
}

/* Extracts, in place, the value after "=": 'text', "text" or text, optionally followed by a
 * comment.
 * Return: NULL if a quote is not closed. */
static char *value_of(char *s)
{
    char quote = s[0];

    if (quote == '"' || quote == '\'') {
        for (char *end = strchr(s + 1, quote); end != NULL; end = strchr(end + 1, quote)) {
            if (is_end_of_line(end + 1)) {
                *end = '\0';
                return s + 1;
            }
        }
        return NULL;
    }
    for (char *c = s; *c != '\0'; c++) {
        if (*c == '#' && (c == s || strchr(BLANKS, c[-1]) != NULL)) {
            *c = '\0';
            break;
        }
    }
    return sw_text_trim(s);
}

/* Finds an option by its name ("log-level") or in the spelling of variables ("LOG_LEVEL"). */
static const struct sw_opt *find(const struct sw_conf *conf, const char *name)
{
    char plain[NAME_ROOM];
    size_t n = strlen(name);

    if (n >= sizeof(plain))
        return NULL;
    for (size_t i = 0; i <= n; i++)
        plain[i] = name[i] == '_'                     ? '-'
                   : name[i] >= 'A' && name[i] <= 'Z' ? (char)(name[i] - 'A' + 'a')
                                                      : name[i];
    return sw_conf_find(conf, plain);
}

static int apply_line(const struct sw_conf *conf, char *line, void *out, struct sw_err *err)
{
    const struct sw_opt *row;
    const char *value;
    char *equals;
    char *name;

    line = sw_text_trim(line);
    if (line[0] == '\0' || line[0] == '#')
        return 0;
    if (!sw_text_is_utf8(line))
        return sw_err_set(err, SW_E_INVALID, SW_TEXT_NOT_UTF8);
    equals = strchr(line, '=');
    if (equals == NULL)
        return sw_err_set(err, SW_E_INVALID, "\"%s\" is not of the form name = value", line);
    *equals = '\0';
    name = sw_text_trim(line);
    row = find(conf, name);
    if (row == NULL)
        return sw_err_set(err, SW_E_INVALID, "unknown option \"%s\"", name);
    value = value_of(sw_text_trim(equals + 1));
    if (value == NULL)
        return sw_err_set(err, SW_E_INVALID, "%s: the quote is never closed", name);
    return conf_say(conf, row, value, name, out, err);
}

int conf_apply_file(const struct sw_conf *conf, char *text, const char *name, void *out,
                    struct sw_err *err)
{
    unsigned number = 1;

    for (char *line = text; line != NULL; number++) {
        char *next = strchr(line, '\n');

        if (next != NULL)
            *next++ = '\0';
        if (apply_line(conf, line, out, err) < 0)
            return sw_err_wrap(err, "%s:%u", name, number);
        line = next;
    }
    return 0;
}

/* "log-level" -> "SWARMD_LOG_LEVEL" */
static void variable_name(const struct sw_conf *conf, const struct sw_opt *row, char *out)
{
    (void)snprintf(out, NAME_ROOM, "%s%s", conf->env_prefix, row->name);
    for (char *c = out + strlen(conf->env_prefix); *c != '\0'; c++) {
        if (*c == '-')
            *c = '_';
        else if (*c >= 'a' && *c <= 'z')
            *c = (char)(*c - 'a' + 'A');
    }
}

int conf_apply_env(const struct sw_conf *conf, char *const *env, void *out, struct sw_err *err)
{
    char name[NAME_ROOM];

    for (size_t i = 0; i < conf->n_rows; i++) {
        size_t n;

        variable_name(conf, &conf->rows[i], name);
        n = strlen(name);
        for (char *const *e = env; *e != NULL; e++)
            if (strncmp(*e, name, n) == 0 && (*e)[n] == '=' &&
                conf_say(conf, &conf->rows[i], *e + n + 1, name, out, err) < 0)
                return err->code;
    }
    return 0;
}
