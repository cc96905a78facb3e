/* SPDX-License-Identifier: Apache-2.0
 * lines.c - split a Dockerfile into logical lines: parser directives, comments, continuation lines
 * and the bodies of here-documents. */
#include <ctype.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/dockerfile/dockerfile.h"
#include "common/dockerfile/expand.h"

struct reader {
    char *at;      /* start of the unread text */
    unsigned line; /* number of the line read last */
};

/* Parser directives, such as "# escape=`", are recognized only at the top of the file. */
struct directives {
    bool done;
    unsigned seen; /* SW_BIT() of each directive found so far */
    char escape;
    char *check; /* owned by the struct dockerfile */
};

static char *next_line(struct reader *r)
{
    char *s = r->at;
    char *end = s + strcspn(s, "\n");

    if (*s == '\0')
        return NULL;
    r->at = *end != '\0' ? end + 1 : end;
    *end = '\0';
    r->line++;
    return s;
}

static char *skip_space(char *s)
{
    return s + strspn(s, " \t\v\f\r");
}

static int set_escape(struct directives *d, const char *value, struct sw_err *err)
{
    if (strcmp(value, "\\") != 0 && strcmp(value, "`") != 0)
        return sw_err_set(err, SW_E_INVALID, "invalid escape token '%s' does not match ` or \\",
                          value);
    d->escape = *value;
    return 0;
}

/* Accepts "docker/dockerfile:1.7-labs", "docker.io/docker/dockerfile-upstream@sha256:..." and the
 * like. Text after a blank is ignored. */
int dockerfile_check_syntax(const char *value, struct sw_err *err)
{
    static const char ours[] = "docker/dockerfile";
    const char *name = strncmp(value, "docker.io/", 10) == 0 ? value + 10 : value;

    if (strncmp(name, ours, sizeof(ours) - 1) == 0 &&
        strchr(":@- \t", name[sizeof(ours) - 1]) != NULL)
        return 0;
    return sw_err_set(err, SW_E_UNSUPPORTED,
                      "the frontend %.*s is not supported by swarmd: only "
                      "docker/dockerfile is built in",
                      (int)strcspn(value, " \t"), value);
}

static int read_directive(struct directives *d, const char *line, struct sw_err *err)
{
    enum { ESCAPE, SYNTAX };
    static const char *const known[] = { "escape", "syntax", "check" };
    SW_CLEANUP(sw_free_ptr) char *copy = NULL;
    char *equals = NULL;
    const char *name;
    const char *value;

    if (d->done)
        return 0;
    d->done = true;
    if (*line != '#' || strchr(line, '=') == NULL)
        return 0;
    copy = sw_strdup(line + 1);
    equals = strchr(copy, '=');
    *equals = '\0';
    name = sw_text_trim(copy);
    value = sw_text_trim(equals + 1);
    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        if (strcasecmp(name, known[i]) != 0 || *value == '\0')
            continue;
        if ((d->seen & SW_BIT(i)) != 0)
            return sw_err_set(err, SW_E_INVALID, "only one %s parser directive can be used",
                              known[i]);
        d->seen |= SW_BIT(i);
        d->done = false;
        if (i == ESCAPE)
            return set_escape(d, value, err);
        if (i == SYNTAX)
            return dockerfile_check_syntax(value, err);
        d->check = sw_strdup(value);
    }
    return 0;
}

/* If @line ends with the escape character, removes it and returns true. */
static bool cut_continuation(char *line, char escape)
{
    size_t n = strlen(line);

    while (n > 0 && (line[n - 1] == ' ' || line[n - 1] == '\t'))
        n--;
    if (n == 0 || line[n - 1] != escape)
        return false;
    line[n - 1] = '\0';
    return true;
}

/* Appends @first and its continuation lines to @out, skipping comments and empty lines. */
static void join_lines(struct reader *r, char *first, char escape, struct sw_buf *out, bool *empty)
{
    bool more = cut_continuation(first, escape);

    sw_buf_puts(out, first);
    while (more) {
        char *s = next_line(r);
        const char *text = s != NULL ? skip_space(s) : NULL;

        if (s == NULL)
            return;
        if (*text == '#')
            continue;
        if (*text == '\0') {
            *empty = true;
            continue;
        }
        more = cut_continuation(s, escape);
        sw_buf_puts(out, s);
    }
}

static const struct sw_strs no_variables = { 0 };

/* If @word is "<<NAME", optionally preceded by a descriptor number, returns NAME with any quotes.
 * Otherwise returns NULL. */
static const char *delimiter_of(const char *word, bool *chomp)
{
    while (isdigit((unsigned char)*word))
        word++;
    if (strncmp(word, "<<", 2) != 0)
        return NULL;
    word += 2;
    *chomp = *word == '-';
    word += *chomp;
    return *word != '\0' && strchr(word, '<') == NULL ? word : NULL;
}

static int add_document(struct instruction *in, const char *written, bool chomp, struct sw_err *err)
{
    const struct expand bare = { &no_variables, '\\', EXPAND_KEEP_UNSET, NULL, NULL };
    char *name = NULL;

    if (expand_word(&bare, written, &name, err) < 0)
        return err->code == -ENOMEM ? err->code : 0; /* not a delimiter; leave it to the shell */
    if (*name == '\0' || strpbrk(name, " \t") != NULL) {
        sw_free(name);
        return 0;
    }
    sw_array_grow(in->docs, in->n_docs, 1);
    in->docs[in->n_docs++] =
        (struct here_document){ name, NULL, strcmp(name, written) != 0, chomp };
    return 0;
}

/* Adds an entry, still without its text, for each marker in @in, which is not in JSON form. */
static int here_documents(struct instruction *in, struct sw_err *err)
{
    const struct expand as_written = { &no_variables, '\\', EXPAND_KEEP_UNSET | EXPAND_KEEP_QUOTES,
                                       NULL, NULL };
    SW_CLEANUP(sw_strs_fini) struct sw_strs words = { 0 };
    int r = 0;

    if (in->kind != INSTRUCTION_RUN && in->kind != INSTRUCTION_COPY && in->kind != INSTRUCTION_ADD)
        return 0;
    for (size_t i = 0; i < in->args.n; i++) {
        if (strstr(in->args.v[i], "<<") != NULL &&
            expand_words(&as_written, in->args.v[i], &words, err) < 0)
            /* unbalanced quotes; leave them to the shell */
            return err->code == -ENOMEM ? err->code : 0;
    }
    for (size_t i = 0; r == 0 && i < words.n; i++) {
        bool chomp = false;
        const char *written = delimiter_of(words.v[i], &chomp);

        if (written != NULL)
            r = add_document(in, written, chomp, err);
    }
    return r;
}

static int read_document(struct reader *r, struct here_document *doc, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    for (const char *s = next_line(r); s != NULL; s = next_line(r)) {
        if (doc->chomp)
            s += strspn(s, "\t");
        if (strcmp(s, doc->name) == 0) {
            doc->text = sw_strdup(sw_buf_str(&text));
            return !sw_buf_failed(&text) ? 0 : sw_err_set(err, -ENOMEM, "read a here-document");
        }
        sw_buf_puts(&text, s);
        sw_buf_putc(&text, '\n');
    }
    return sw_err_set(err, SW_E_INVALID, "unterminated heredoc: no line is \"%s\"", doc->name);
}

static struct instruction *append(struct dockerfile *file)
{
    if (!sw_array_try_reserve(file->v, file->n, file->cap))
        return NULL;
    file->v[file->n] = (struct instruction){ 0 };
    return &file->v[file->n++];
}

static int read_instruction(struct dockerfile *file, struct reader *r, char *first,
                            struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;
    struct instruction *in = append(file);
    bool empty = false;
    int ret;

    if (in == NULL)
        return sw_err_set(err, -ENOMEM, "read a Dockerfile");
    in->line = r->line;
    join_lines(r, first, file->escape, &line, &empty);
    if (sw_buf_failed(&line))
        return sw_err_set(err, -ENOMEM, "read a Dockerfile");
    if (!sw_text_is_utf8(sw_buf_str(&line)))
        return sw_err_set(err, SW_E_INVALID, SW_TEXT_NOT_UTF8);
    if (empty)
        sw_strs_take(
            &file->warnings,
            sw_asprintf("[WARNING]: Empty continuation line found in:\n    %s", sw_buf_str(&line)));
    ret = instruction_read(sw_buf_str(&line), file->escape, in, err);
    if (ret == 0 && !in->json)
        ret = here_documents(in, err);
    for (size_t i = 0; ret == 0 && i < in->n_docs; i++)
        ret = read_document(r, &in->docs[i], err);
    in->empty_line = empty;
    in->end_line = r->line;
    return ret;
}

static int read_all(struct dockerfile *file, struct reader *r, unsigned *line, struct sw_err *err)
{
    struct directives d = { .escape = '\\' };

    for (char *s = next_line(r); s != NULL; s = next_line(r)) {
        int ret;

        s = skip_space(s);
        *line = r->line;
        ret = read_directive(&d, s, err);
        file->escape = d.escape;
        file->check = d.check;
        if (ret == 0 && *s != '#' && *s != '\0')
            ret = read_instruction(file, r, s, err);
        if (ret < 0)
            return ret;
    }
    *line = 0;
    if (file->n == 0)
        return sw_err_set(err, SW_E_INVALID, "file with no instructions");
    if (file->warnings.n > 0)
        sw_strs_add(&file->warnings, "[WARNING]: Empty continuation lines will become errors in a "
                                     "future release.");
    return 0;
}

int dockerfile_read(struct sw_buf *text, struct dockerfile *out, unsigned *line, struct sw_err *err)
{
    struct reader r = { NULL, 0 };
    int ret;

    *line = 0;
    out->escape = '\\';
    if (text->len > DOCKERFILE_MAX)
        return sw_err_set(err, SW_E_INVALID, "the Dockerfile is larger than %u KB",
                          DOCKERFILE_MAX / 1024);
    ret = sw_text_clean(text, err);
    if (ret < 0)
        return ret;
    if (text->len == 0) /* also true for a file with only a byte order mark */
        return sw_err_set(err, SW_E_INVALID, "the Dockerfile cannot be empty");
    r.at = (char *)text->data;
    return read_all(out, &r, line, err);
}

void dockerfile_fini(struct dockerfile *file)
{
    for (size_t i = 0; i < file->n; i++)
        instruction_fini(&file->v[i]);
    sw_free(file->v);
    sw_strs_fini(&file->warnings);
    sw_free(file->check);
    *file = (struct dockerfile){ 0 };
}
