/* SPDX-License-Identifier: Apache-2.0
 * split.c - split one instruction into its keyword, flags and arguments. */
#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/dockerfile/dockerfile.h"

enum form {
    FORM_TEXT,    /* the rest of the line is one argument */
    FORM_WORDS,   /* whitespace-separated words */
    FORM_LIST,    /* a JSON array, or words */
    FORM_COMMAND, /* a JSON array, or one command line */
    FORM_NAMES,   /* words that may be quoted */
    FORM_PAIRS,   /* name=value ..., or the legacy "name value" */
    FORM_HEALTH,
};

static const struct {
    const char *word;
    enum instruction_kind kind;
    enum form form;
} kinds[] = {
    { "ADD", INSTRUCTION_ADD, FORM_LIST },
    { "ARG", INSTRUCTION_ARG, FORM_NAMES },
    { "CMD", INSTRUCTION_CMD, FORM_COMMAND },
    { "COPY", INSTRUCTION_COPY, FORM_LIST },
    { "ENTRYPOINT", INSTRUCTION_ENTRYPOINT, FORM_COMMAND },
    { "ENV", INSTRUCTION_ENV, FORM_PAIRS },
    { "EXPOSE", INSTRUCTION_EXPOSE, FORM_WORDS },
    { "FROM", INSTRUCTION_FROM, FORM_WORDS },
    { "HEALTHCHECK", INSTRUCTION_HEALTHCHECK, FORM_HEALTH },
    { "LABEL", INSTRUCTION_LABEL, FORM_PAIRS },
    { "MAINTAINER", INSTRUCTION_MAINTAINER, FORM_TEXT },
    { "ONBUILD", INSTRUCTION_ONBUILD, FORM_TEXT },
    { "RUN", INSTRUCTION_RUN, FORM_COMMAND },
    { "SHELL", INSTRUCTION_SHELL, FORM_COMMAND },
    { "STOPSIGNAL", INSTRUCTION_STOPSIGNAL, FORM_TEXT },
    { "USER", INSTRUCTION_USER, FORM_TEXT },
    { "VOLUME", INSTRUCTION_VOLUME, FORM_LIST },
    { "WORKDIR", INSTRUCTION_WORKDIR, FORM_TEXT },
};

#define SPACE " \t\n\v\f\r"
#define GAP   " \t\v\f\r" /* between the words of an instruction */

static const char *skip_gap(const char *s)
{
    return s + strspn(s, GAP);
}

static size_t word_length(const char *s)
{
    return strcspn(s, GAP);
}

/* Reads one flag and removes its quotes. Returns the rest of the line. */
static const char *take_flag(const char *s, struct sw_strs *flags)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf word = SW_BUF_INIT;
    char quote = '\0';

    for (; *s != '\0' && (quote != '\0' || !isspace((unsigned char)*s)); s++) {
        if (*s == quote && quote != '\0') {
            quote = '\0';
        } else if (quote == '\0' && (*s == '"' || *s == '\'')) {
            quote = *s;
        } else if (*s == '\\' && s[1] == '\0') {
            continue;
        } else {
            if (*s == '\\')
                s++;
            sw_buf_putc(&word, *s);
        }
    }
    if (strcmp(sw_buf_str(&word), "--") != 0)
        sw_strs_take(flags, sw_allocated(sw_buf_steal(&word)));
    return s;
}

/* Flags precede the arguments and end at "--". Returns the rest of the line. */
static const char *take_flags(const char *s, struct sw_strs *flags)
{
    size_t before;

    do {
        s += strspn(s, SPACE);
        before = flags->n;
        if (s[0] == '-' && s[1] == '-')
            s = take_flag(s, flags);
    } while (flags->n > before);
    return s + strspn(s, SPACE);
}

/* Splits @s at unquoted whitespace. Quotes and escapes are kept for expand.h. */
static void split_words(const char *s, char escape, struct sw_strs *out)
{
    while (*(s += strspn(s, SPACE)) != '\0') {
        const char *start = s;
        char quote = '\0';

        for (; *s != '\0' && (quote != '\0' || !isspace((unsigned char)*s)); s++) {
            if (*s == escape && quote != '\'') {
                if (s[1] == '\0')
                    break; /* a trailing escape character is dropped */
                s++;
            } else if (*s == quote) {
                quote = '\0';
            } else if (quote == '\0' && (*s == '"' || *s == '\'')) {
                quote = *s;
            }
        }
        if (s > start)
            sw_strs_add_n(out, start, (size_t)(s - start));
        if (*s == escape)
            return;
    }
}

static void words_between_gaps(const char *s, struct sw_strs *out)
{
    for (s = skip_gap(s); *s != '\0'; s = skip_gap(s)) {
        size_t n = word_length(s);

        sw_strs_add_n(out, s, n);
        s += n;
    }
}

/* Return: 0; 1 if @s is not a JSON array; SW_E_INVALID. */
static int take_array(const char *s, struct instruction *in, struct sw_err *err)
{
    json_error_t why;
    json_t *a = NULL;
    json_t *item;
    size_t i;
    int r = 0;

    if (*s != '[')
        return 1;
    a = json_loads(s, JSON_DISABLE_EOF_CHECK, &why);
    if (a == NULL)
        return 1;
    json_array_foreach(a, i, item)
    {
        if (json_is_string(item))
            sw_strs_add(&in->args, json_string_value(item));
        else
            r = sw_err_set(err, SW_E_INVALID,
                           "when using JSON array syntax, arrays must be comprised of strings "
                           "only");
    }
    in->json = true;
    json_decref(a);
    return r;
}

static int command(const char *s, struct instruction *in, struct sw_err *err)
{
    int r = take_array(s, in, err);

    if (r > 0 && *s != '\0')
        sw_strs_add(&in->args, s);
    return r < 0 ? r : 0;
}

static int pairs(const char *s, char escape, struct instruction *in, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs words = { 0 };

    split_words(s, escape, &words);
    if (words.n > 0 && strchr(words.v[0], '=') == NULL) {
        size_t n = word_length(s);

        if (s[n] == '\0')
            return sw_err_set(err, SW_E_INVALID, "%s must have two arguments", in->word);
        sw_strs_add_n(&in->args, s, n);
        sw_strs_add(&in->args, skip_gap(s + n));
        in->legacy = true;
        return 0;
    }
    for (size_t i = 0; i < words.n; i++) {
        const char *equals = strchr(words.v[i], '=');

        if (equals == NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "Syntax error - can't find = in \"%s\". Must be of the form: "
                              "name=value",
                              words.v[i]);
        sw_strs_add_n(&in->args, words.v[i], (size_t)(equals - words.v[i]));
        sw_strs_add(&in->args, equals + 1);
    }
    return 0;
}

static int health(const char *s, struct instruction *in, struct sw_err *err)
{
    size_t n = word_length(s);

    if (n == 0)
        return 0;
    sw_strs_add_n(&in->args, s, n);
    return command(skip_gap(s + n), in, err);
}

static int split_arguments(const char *s, char escape, enum form form, struct instruction *in,
                           struct sw_err *err)
{
    int r;

    switch (form) {
    case FORM_TEXT:
        if (*s != '\0')
            sw_strs_add(&in->args, s);
        return 0;
    case FORM_WORDS:
        words_between_gaps(s, &in->args);
        return 0;
    case FORM_LIST:
        r = take_array(s, in, err);
        if (r > 0)
            words_between_gaps(s, &in->args);
        return r < 0 ? r : 0;
    case FORM_COMMAND:
        return command(s, in, err);
    case FORM_NAMES:
        split_words(s, escape, &in->args);
        return 0;
    case FORM_PAIRS:
        return pairs(s, escape, in, err);
    case FORM_HEALTH:
        return health(s, in, err);
    }
    return 0;
}

/* An ONBUILD trigger is stored as text, but is parsed now to report syntax errors early. */
static int split_trigger(const char *s, char escape, struct sw_err *err)
{
    struct instruction trigger = { 0 };
    size_t n = word_length(s);
    int r;

    /* instruction_check() rejects "ONBUILD ONBUILD". Parsing it would recurse once for each
     * repetition, with several copies of the line at every level. */
    if (n == 0 || (n == strlen("ONBUILD") && strncasecmp(s, "ONBUILD", n) == 0))
        return 0;
    r = instruction_read(s, escape, &trigger, err);
    instruction_fini(&trigger);
    return r;
}

int instruction_read(const char *line, char escape, struct instruction *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strdup(line);
    const char *s = sw_text_trim(copy);
    size_t n = word_length(s);
    int r = 0;

    if (sw_text_hides_unquoted(s))
        return sw_err_set(err, SW_E_INVALID, SW_TEXT_INVISIBLE);
    out->text = sw_strdup(s);
    out->word = sw_strndup(s, n);
    for (char *c = out->word; *c != '\0'; c++)
        *c = (char)toupper((unsigned char)*c);
    s = take_flags(s + n, &out->flags);
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++) {
        if (strcmp(out->word, kinds[i].word) != 0)
            continue;
        out->kind = kinds[i].kind;
        r = split_arguments(s, escape, kinds[i].form, out, err);
        if (r == 0 && out->kind == INSTRUCTION_ONBUILD)
            r = split_trigger(s, escape, err);
    }
    return r;
}

void instruction_fini(struct instruction *in)
{
    for (size_t i = 0; i < in->n_docs; i++) {
        sw_free(in->docs[i].name);
        sw_free(in->docs[i].text);
    }
    sw_free(in->docs);
    sw_free(in->text);
    sw_free(in->word);
    sw_strs_fini(&in->flags);
    sw_strs_fini(&in->args);
    *in = (struct instruction){ 0 };
}
