/* SPDX-License-Identifier: Apache-2.0 */
#include "common/conf/conf.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "common/base/macro.h"
#include "common/base/text.h"

struct parser {
    const struct sw_conf *conf;
    void *out;
    int argc;
    char **argv;
    int at;      /* next word */
    int outcome; /* SW_CONF_HELP ... */
};

static size_t member_size(enum sw_opt_type type)
{
    switch (type) {
    case SW_OPT_FLAG:
        return sizeof(bool);
    case SW_OPT_STRING:
        return sizeof(const char *);
    case SW_OPT_LIST:
        return sizeof(struct sw_opt_list);
    case SW_OPT_INT:
    case SW_OPT_DURATION:
    case SW_OPT_SIZE:
    case SW_OPT_CHOICE:
        break;
    }
    return sizeof(int64_t);
}

static uint64_t bit_of(const struct sw_conf *conf, const struct sw_opt *row)
{
    assert(conf->said_at != 0 && conf->n_rows <= 64);
    return UINT64_C(1) << (row - conf->rows);
}

bool sw_conf_said(const struct sw_conf *conf, const struct sw_opt *row, const void *out)
{
    const uint64_t *said = (const void *)((const char *)out + conf->said_at);

    return (*said & bit_of(conf, row)) != 0;
}

/* Like sw_conf_set(), and records for sw_conf_said() that the option was set. */
static int say(const struct sw_conf *conf, const struct sw_opt *row, const char *value,
               const char *from, void *out, struct sw_err *err)
{
    if (conf->said_at != 0)
        *(uint64_t *)(void *)((char *)out + conf->said_at) |= bit_of(conf, row);
    return sw_conf_set(row, value, from, out, err);
}

static void set_defaults(const struct sw_conf *conf, void *out)
{
    if (conf->said_at != 0)
        memset((char *)out + conf->said_at, 0, sizeof(uint64_t));
    for (size_t i = 0; i < conf->n_rows; i++) {
        const struct sw_opt *row = &conf->rows[i];
        struct sw_err err;

        memset((char *)out + row->at, 0, member_size(row->type));
        if (row->def != NULL) {
            int r = sw_conf_set(row, row->def, row->name, out, &err);

            assert(r == 0); /* the table is ours */
        }
    }
}

static const struct sw_opt *find_name(const struct sw_conf *conf, const char *name, size_t n)
{
    for (size_t i = 0; i < conf->n_rows; i++)
        if (strlen(conf->rows[i].name) == n && memcmp(conf->rows[i].name, name, n) == 0)
            return &conf->rows[i];
    return NULL;
}

const struct sw_opt *sw_conf_find(const struct sw_conf *conf, const char *name)
{
    return find_name(conf, name, strlen(name));
}

/* ---- the file and the environment ------------------------------------------------------------ */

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
        plain[i] = name[i] == '_' ? '-' : (char)tolower((unsigned char)name[i]);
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
    return say(conf, row, value, name, out, err);
}

/* @text is cut up in place, and borrowed by the strings in @out. */
static int apply_file(const struct sw_conf *conf, char *text, const char *name, void *out,
                      struct sw_err *err)
{
    unsigned number = 1;

    for (; text != NULL; number++) {
        if (apply_line(conf, strsep(&text, "\n"), out, err) < 0)
            return sw_err_wrap(err, "%s:%u", name, number);
    }
    return 0;
}

/* "log-level" -> "SWARMD_LOG_LEVEL" */
static void variable_name(const struct sw_conf *conf, const struct sw_opt *row, char *out)
{
    (void)snprintf(out, NAME_ROOM, "%s%s", conf->env_prefix, row->name);
    for (char *c = out + strlen(conf->env_prefix); *c != '\0'; c++)
        *c = *c == '-' ? '_' : (char)toupper((unsigned char)*c);
}

static int apply_env(const struct sw_conf *conf, char *const *env, void *out, struct sw_err *err)
{
    char name[NAME_ROOM];

    for (size_t i = 0; i < conf->n_rows; i++) {
        size_t n;

        variable_name(conf, &conf->rows[i], name);
        n = strlen(name);
        for (char *const *e = env; *e != NULL; e++)
            if (strncmp(*e, name, n) == 0 && (*e)[n] == '=' &&
                say(conf, &conf->rows[i], *e + n + 1, name, out, err) < 0)
                return err->code;
    }
    return 0;
}

/* ---- the command line ------------------------------------------------------------------------ */

static const struct sw_opt *find_letter(const struct sw_conf *conf, char letter)
{
    for (size_t i = 0; i < conf->n_rows; i++)
        if (conf->rows[i].letter != 0 && conf->rows[i].letter == letter)
            return &conf->rows[i];
    return NULL;
}

static int next_value(struct parser *p, const char *from, const char **value, struct sw_err *err)
{
    if (p->at >= p->argc)
        return sw_err_set(err, SW_E_INVALID, "%s needs a value", from);
    *value = p->argv[p->at++];
    return 0;
}

/* "--name", "--name=value" */
static int long_option(struct parser *p, const char *word, struct sw_err *err)
{
    const char *name = word + 2;
    const char *equals = strchr(name, '=');
    size_t n = equals != NULL ? (size_t)(equals - name) : strlen(name);
    const struct sw_opt *row = find_name(p->conf, name, n);
    const char *value = equals != NULL ? equals + 1 : NULL;
    char from[80];

    (void)snprintf(from, sizeof(from), "--%.*s", (int)n, name);
    if (row == NULL && equals == NULL && strcmp(name, "help") == 0) {
        p->outcome = SW_CONF_HELP;
        return 0;
    }
    if (row == NULL && equals == NULL && strcmp(name, "version") == 0) {
        p->outcome = SW_CONF_VERSION;
        return 0;
    }
    if (row == NULL && (strcmp(name, "help=man") == 0 || strcmp(name, "help=conf") == 0)) {
        p->outcome = strcmp(name, "help=man") == 0 ? SW_CONF_MAN : SW_CONF_MAN_FILE;
        return 0;
    }
    if (row == NULL)
        return sw_err_set(err, SW_E_INVALID, "unknown option %s", from);
    if (value == NULL && row->type == SW_OPT_FLAG)
        value = "true";
    if (value == NULL && next_value(p, from, &value, err) < 0)
        return err->code;
    return say(p->conf, row, value, from, p->out, err);
}

/* "-n", "-nvalue", "-n value", "-ab" */
static int short_options(struct parser *p, const char *word, struct sw_err *err)
{
    for (const char *c = word + 1; *c != '\0'; c++) {
        const struct sw_opt *row = find_letter(p->conf, *c);
        const char from[] = { '-', *c, '\0' };
        const char *value;

        if (row == NULL && *c == 'h') {
            p->outcome = SW_CONF_HELP;
            return 0;
        }
        if (row == NULL)
            return sw_err_set(err, SW_E_INVALID, "unknown option %s", from);
        if (row->type == SW_OPT_FLAG) {
            if (say(p->conf, row, "true", from, p->out, err) < 0)
                return err->code;
            continue;
        }
        value = c[1] == '=' ? c + 2 : c + 1;
        if (c[1] == '\0' && next_value(p, from, &value, err) < 0)
            return err->code;
        return say(p->conf, row, value, from, p->out, err);
    }
    return 0;
}

static int parse_words(const struct sw_conf *conf, int argc, char **argv, void *out, int *rest,
                       struct sw_err *err)
{
    struct parser p = { .conf = conf, .out = out, .argc = argc, .argv = argv, .at = 1 };
    int plain = argc;

    while (p.at < argc) {
        const char *word = argv[p.at++];
        int r = 0;

        if (strcmp(word, "--") == 0)
            break;
        if (word[0] != '-' || word[1] == '\0')
            plain = SW_MIN(plain, p.at - 1);
        else
            r = word[1] == '-' ? long_option(&p, word, err) : short_options(&p, word, err);
        if (r < 0 || p.outcome != 0)
            return r < 0 ? r : p.outcome;
    }
    if (rest != NULL)
        *rest = SW_MIN(plain, p.at);
    return 0;
}

int sw_conf_load(const struct sw_conf *conf, const struct sw_conf_sources *from, int argc,
                 char **argv, void *out, int *rest, struct sw_err *err)
{
    int r = 0;

    set_defaults(conf, out);
    if (from->file_text != NULL)
        r = apply_file(conf, from->file_text, from->file_name, out, err);
    if (r == 0 && from->env != NULL && conf->env_prefix != NULL)
        r = apply_env(conf, from->env, out, err);
    if (r == 0)
        r = parse_words(conf, argc, argv, out, rest, err);
    return r;
}
