/* SPDX-License-Identifier: Apache-2.0
 * heredoc.c - recognize here-document markers ("<<EOF") in RUN, COPY and ADD. */
#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/dockerfile/expand.h"
#include "common/dockerfile/private.h"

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

static int append(struct instruction *in, const char *written, bool chomp, struct sw_err *err)
{
    const struct expand bare = { &no_variables, '\\', EXPAND_KEEP_UNSET, NULL, NULL };
    struct here_document *v;
    char *name = NULL;

    if (expand_word(&bare, written, &name, err) < 0)
        return err->code == -ENOMEM ? err->code : 0; /* not a delimiter; leave it to the shell */
    if (*name == '\0' || strpbrk(name, " \t") != NULL) {
        sw_free(name);
        return 0;
    }
    v = sw_realloc(in->docs, (in->n_docs + 1) * sizeof(*v));
    in->docs = v;
    v[in->n_docs++] = (struct here_document){ name, NULL, strcmp(name, written) != 0, chomp };
    return 0;
}

int here_documents(struct instruction *in, struct sw_err *err)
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
            r = append(in, written, chomp, err);
    }
    return r;
}
