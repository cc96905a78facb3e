/* SPDX-License-Identifier: Apache-2.0
 * words.c - apply variable expansion to the parts of each instruction that support it. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/dockerfile/expand.h"

enum where {
    NOWHERE,  /* not expanded, or left to the shell */
    IN_WORDS, /* each argument remains one word */
    BETWEEN,  /* a variable may expand to several words */
};

static enum where variables_of(enum instruction_kind kind)
{
    switch (kind) {
    case INSTRUCTION_ADD:
    case INSTRUCTION_ARG:
    case INSTRUCTION_COPY:
    case INSTRUCTION_ENV:
    case INSTRUCTION_LABEL:
    case INSTRUCTION_STOPSIGNAL:
    case INSTRUCTION_USER:
    case INSTRUCTION_VOLUME:
    case INSTRUCTION_WORKDIR:
        return IN_WORDS;
    case INSTRUCTION_EXPOSE:
        return BETWEEN;
    case INSTRUCTION_UNKNOWN:
    case INSTRUCTION_CMD:
    case INSTRUCTION_ENTRYPOINT:
    case INSTRUCTION_FROM: /* expanded with the global ARGs: see stage.h */
    case INSTRUCTION_HEALTHCHECK:
    case INSTRUCTION_MAINTAINER:
    case INSTRUCTION_ONBUILD:
    case INSTRUCTION_RUN:
    case INSTRUCTION_SHELL:
        break;
    }
    return NOWHERE;
}

static int expand_list(const struct sw_strs *in, const struct expand *x, enum where where,
                       struct sw_strs *out, struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < in->n; i++) {
        char *word = NULL;

        if (where == BETWEEN) {
            r = expand_words(x, in->v[i], out, err);
        } else if (where == NOWHERE) {
            sw_strs_add(out, in->v[i]);
        } else {
            r = expand_word(x, in->v[i], &word, err);
            if (r == 0)
                sw_strs_take(out, word);
        }
    }
    return r;
}

static int expand_documents(const struct instruction *in, const struct expand *x, bool words,
                            struct instruction *out, struct sw_err *err)
{
    struct expand text = { .flags = EXPAND_IGNORE_QUOTES };

    if (words) {
        text.env = x->env;
        text.escape = x->escape;
        text.index = x->index;
        text.total = x->total;
    }
    if (in->n_docs == 0)
        return 0;
    out->docs = sw_calloc(in->n_docs, sizeof(*out->docs));
    for (; out->n_docs < in->n_docs; out->n_docs++) {
        const struct here_document *from = &in->docs[out->n_docs];
        struct here_document *to = &out->docs[out->n_docs];
        int r = 0;

        *to = (struct here_document){ sw_strdup(from->name), NULL, from->literal, from->chomp };
        if (words && !from->literal)
            r = expand_word(&text, from->text, &to->text, err);
        else
            to->text = sw_strdup(from->text);
        if (r < 0) {
            out->n_docs++;
            return r;
        }
    }
    return 0;
}

/* With a NULL @x, copies the instruction without expansion. */
static int rewrite(const struct instruction *in, const struct expand *x, struct instruction *out,
                   struct sw_err *err)
{
    enum where where = x != NULL ? variables_of(in->kind) : NOWHERE;
    bool copies = x != NULL && (in->kind == INSTRUCTION_ADD || in->kind == INSTRUCTION_COPY);
    bool flags = copies || (x != NULL && in->kind == INSTRUCTION_RUN);
    int r;

    out->kind = in->kind;
    out->line = in->line;
    out->end_line = in->end_line;
    out->json = in->json;
    out->text = sw_strdup(in->text);
    out->word = sw_strdup(in->word);
    r = expand_list(&in->flags, x, flags ? IN_WORDS : NOWHERE, &out->flags, err);
    if (r == 0)
        r = expand_list(&in->args, x, where, &out->args, err);
    return r == 0 ? expand_documents(in, x, copies, out, err) : r;
}

int instruction_expand(const struct instruction *in, const struct expand *x,
                       struct instruction *out, struct sw_err *err)
{
    SW_CLEANUP(env_index_fini) struct env_index index = { 0 };
    struct expand indexed = *x;

    if (x->total != NULL)
        x->total->line = in->line;
    if (in->n_docs > 0 || strchr(in->text, '$') != NULL) {
        for (size_t i = 0; i < x->env->n; i++)
            env_index_set(&index, x->env->v[i], i);
        indexed.index = &index;
    }
    return rewrite(in, &indexed, out, err);
}

void instruction_copy(const struct instruction *in, struct instruction *out)
{
    struct sw_err unused;

    (void)rewrite(in, NULL, out, &unused); /* only an expansion can fail */
}
