/* SPDX-License-Identifier: Apache-2.0 */
#include "common/dockerfile/paths.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/dockerfile/address.h"

/* A variable, "**" or a backslash may match anything, so the path is cut back to the directory
 * before it. "", ".", "/" and any path with ".." need the whole context. */
static void add_path(const char *word, struct sw_strs *out, bool *all)
{
    size_t n;

    while (*word == '/' || strncmp(word, "./", 2) == 0)
        word++;
    n = strstr(word, "..") != NULL ? 0 : strcspn(word, "$\\");
    if (strstr(word, "**") != NULL)
        n = SW_MIN(n, (size_t)(strstr(word, "**") - word));
    while (word[n] != '\0' && n > 0 && word[n - 1] != '/')
        n--;
    while (n > 0 && (word[n - 1] == '/' || (word[n - 1] == '.' && (n == 1 || word[n - 2] == '/'))))
        n--;
    if (n == 0)
        *all = true;
    else
        sw_strs_add_n(out, word, n);
}

static bool is_local(const char *word)
{
    return strncmp(word, "<<", 2) != 0 && address_kind(word) == ADDRESS_NONE;
}

static void mount_paths(const char *flag, const char *from, struct sw_strs *out, bool *all)
{
    SW_CLEANUP(sw_free_ptr) char *type = mount_option(flag, "type");
    SW_CLEANUP(sw_free_ptr) char *of = mount_option(flag, "from");
    SW_CLEANUP(sw_free_ptr) char *source = mount_option(flag, "source");

    if (source == NULL)
        source = mount_option(flag, "src");
    if ((type == NULL || strcmp(type, "bind") == 0) && strcmp(of != NULL ? of : "", from) == 0)
        add_path(source != NULL ? source : "", out, all);
}

static void word_paths(const char *word, const struct expand *x, struct sw_strs *out, bool *all)
{
    SW_CLEANUP(sw_free_ptr) char *plain = NULL;
    struct sw_err ignored;

    if (x != NULL && expand_word(x, word, &plain, &ignored) < 0)
        *all = true;
    else if (is_local(x != NULL ? plain : word))
        add_path(x != NULL ? plain : word, out, all);
}

void instruction_paths(const struct instruction *in, const struct expand *x, const char *from,
                       struct sw_strs *out, bool *all)
{
    const char *of = instruction_flag(in, "from");

    if ((in->kind == INSTRUCTION_COPY || in->kind == INSTRUCTION_ADD) &&
        strcmp(of != NULL ? of : "", from) == 0) {
        for (size_t i = 0; i + 1 < in->args.n; i++)
            word_paths(in->args.v[i], x, out, all);
    }
    for (size_t i = 0; in->kind == INSTRUCTION_RUN && i < in->flags.n; i++) {
        if (strncmp(in->flags.v[i], "--mount=", 8) == 0)
            mount_paths(in->flags.v[i], from, out, all);
    }
}

bool stages_paths(const struct dockerfile *file, const struct stages *stages, const char *from,
                  struct sw_strs *out)
{
    static const struct sw_strs nothing;
    const struct expand x = { &nothing, file->escape, EXPAND_KEEP_UNSET, NULL, NULL };
    bool all = false;

    for (size_t s = 0; s < stages->n; s++) {
        const struct stage *st = &stages->v[s];

        for (size_t i = st->first; st->needed && i < st->end; i++)
            instruction_paths(&file->v[i], &x, from, out, &all);
    }
    if (all)
        sw_strs_fini(out);
    return all || out->n > 0;
}
