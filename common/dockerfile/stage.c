/* SPDX-License-Identifier: Apache-2.0 */
#include "common/dockerfile/stage.h"

#include <errno.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/dockerfile/expand.h"

/* Returns the last "NAME=value" in @list with this name, or NULL. */
static const char *pair_of(const struct sw_strs *list, const char *name, size_t n)
{
    for (size_t i = list != NULL ? list->n : 0; i > 0; i--) {
        if (strncmp(list->v[i - 1], name, n) == 0 && list->v[i - 1][n] == '=')
            return list->v[i - 1];
    }
    return NULL;
}

char *args_value(const char *word, const struct sw_strs *given, const struct sw_strs *before)
{
    size_t n = strcspn(word, "=");
    const char *pair = pair_of(given, word, n);

    if (pair == NULL)
        pair = word[n] == '=' ? word : pair_of(before, word, n);
    return sw_strdup(pair);
}

/* ---- FROM ----------------------------------------------------------------------------------- */

/* The platform arguments, and the ARGs before the first FROM. */
struct globals {
    struct sw_strs env;
    struct env_index index;
};

static void globals_add(struct globals *g, const char *pair)
{
    env_index_set(&g->index, pair, g->env.n);
    sw_strs_add(&g->env, pair);
}

static void globals_fini(struct globals *g)
{
    env_index_fini(&g->index);
    sw_strs_fini(&g->env);
}

static int take_args(const struct instruction *in, char escape, const struct sw_strs *given,
                     struct globals *g, struct stages *s, struct sw_err *err)
{
    const struct expand x = { &g->env, escape, 0, &s->expanded, &g->index };

    s->expanded.line = in->line;
    for (size_t i = 0; i < in->args.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *word = NULL;
        char *pair = NULL;
        int r = expand_word(&x, in->args.v[i], &word, err);

        if (r < 0)
            return sw_err_wrap(err, "dockerfile parse error line %u", in->line);
        pair = args_value(word, given, NULL);
        if (pair != NULL) {
            globals_add(g, pair);
            sw_strs_take(&s->args, pair);
            if (strcmp(pair, word) != 0 && expand_total_add(&s->expanded, strlen(pair), err) < 0)
                return err->code;
        }
    }
    return 0;
}

/* Shortens "docker.io/library/alpine:latest" to "alpine". Returns the start and updates @n. */
static const char *familiar(const char *name, size_t *n)
{
    static const char *const usual[] = { "docker.io/", "library/" };

    for (size_t i = 0; i < SW_ARRAY_LEN(usual); i++) {
        size_t skip = strlen(usual[i]);

        if (*n > skip && strncmp(name, usual[i], skip) == 0) {
            name += skip;
            *n -= skip;
        }
    }
    if (*n > 7 && strncmp(name + *n - 7, ":latest", 7) == 0)
        *n -= 7;
    return name;
}

static const char *find_context(const struct stages *s, const char *name, bool for_stage)
{
    size_t n = strlen(name);
    const char *wanted = familiar(name, &n);

    for (size_t i = 0; s->contexts != NULL && i < s->contexts->n; i++) {
        const char *one = s->contexts->v[i];
        size_t len = strcspn(one, "=");
        const char *value = one + len + 1;
        const char *known = familiar(one, &len);

        if (len == n && strncasecmp(known, wanted, n) == 0 && (!for_stage || known == one))
            return value;
    }
    return NULL;
}

const char *stages_context(const struct stages *s, const char *name)
{
    return find_context(s, name, false);
}

static size_t by_name(const struct stages *s, size_t before, const char *name)
{
    for (size_t i = find_context(s, name, true) == NULL ? before : 0; i > 0; i--) {
        if (s->v[i - 1].name[0] != '\0' && strcasecmp(s->v[i - 1].name, name) == 0)
            return i - 1;
    }
    return STAGE_NONE;
}

/* Whether @pair is a platform argument, which FROM can use without an ARG. */
static bool is_platform(const char *pair)
{
    static const char *const ends[] = { "PLATFORM=", "OS=", "ARCH=", "VARIANT=" };
    size_t skip = strncmp(pair, "TARGET", 6) == 0 ? 6 : strncmp(pair, "BUILD", 5) == 0 ? 5 : 0;

    for (size_t i = 0; skip > 0 && i < SW_ARRAY_LEN(ends); i++) {
        if (strncmp(pair + skip, ends[i], strlen(ends[i])) == 0)
            return true;
    }
    return false;
}

static int begin_stage(const struct dockerfile *file, size_t at, const struct globals *g,
                       struct stages *s, struct sw_err *err)
{
    const struct instruction *in = &file->v[at];
    const struct expand x = { &g->env, file->escape, 0, &s->expanded, &g->index };
    const char *platform = instruction_flag(in, "platform");
    struct stage *st = &s->v[s->n++];
    int r;

    s->expanded.line = in->line;
    *st = (struct stage){ .parent = STAGE_NONE, .first = at + 1, .end = at + 1, .line = in->line };
    st->name = sw_strdup(in->args.n == 3 ? in->args.v[2] : "");
    for (char *c = st->name; *c != '\0'; c++)
        *c = (char)(*c >= 'A' && *c <= 'Z' ? *c - 'A' + 'a' : *c);
    r = expand_word(&x, in->args.v[0], &st->base, err);
    if (r == 0 && platform != NULL)
        r = expand_word(&x, platform, &st->platform, err);
    if (r == 0 && st->base[0] == '\0')
        r = sw_err_set(err, SW_E_INVALID, "base name (%s) should not be blank", in->args.v[0]);
    if (r == 0)
        st->parent = by_name(s, s->n - 1, st->base);
    return r;
}

/* ---- dependencies between stages ------------------------------------------------------------- */

/* Parses @name as a stage index below @limit. Returns STAGE_NONE if it is not one. */
static size_t number(const char *name, size_t limit)
{
    size_t n = strspn(name, "0123456789");
    size_t i = n > 0 && n < 9 && name[n] == '\0' ? (size_t)sw_uint_or(name, limit) : limit;

    return i < limit ? i : STAGE_NONE;
}

size_t stages_find(const struct stages *s, size_t before, const char *name)
{
    size_t found = by_name(s, before, name);

    return found != STAGE_NONE ? found : number(name, before);
}

char *mount_option(const char *flag, const char *name)
{
    const char *s = strchr(flag, '=');
    size_t n = strlen(name);

    while (s != NULL) {
        s++;
        if (strncmp(s, name, n) == 0 && s[n] == '=')
            return sw_strndup(s + n + 1, strcspn(s + n + 1, ","));
        s = strchr(s, ',');
    }
    return NULL;
}

static int need(struct stages *s, size_t by, const char *name, struct sw_err *err)
{
    size_t found = stages_find(s, by, name);

    if (found != STAGE_NONE)
        s->v[found].needed = true;
    else if (strcasecmp(name, s->v[by].name) == 0 || number(name, by + 1) == by)
        return sw_err_set(err, SW_E_INVALID,
                          "invalid from flag value %s: refers to current build stage", name);
    return 0;
}

/* A stage can depend only on earlier ones, so a single backward pass finds all dependencies. */
int stages_need(const struct dockerfile *file, struct stages *s, size_t stage, struct sw_err *err)
{
    s->v[stage].needed = true;
    for (size_t i = stage + 1; i > 0; i--) {
        const struct stage *st = &s->v[i - 1];
        int r = 0;

        if (!st->needed)
            continue;
        if (st->parent != STAGE_NONE)
            s->v[st->parent].needed = true;
        for (size_t k = st->first; r == 0 && k < st->end; k++) {
            const struct instruction *in = &file->v[k];

            for (size_t f = 0; r == 0 && f < in->flags.n; f++) {
                SW_CLEANUP(sw_free_ptr) char *from = NULL;

                if (strncmp(in->flags.v[f], "--from=", 7) == 0)
                    r = need(s, i - 1, in->flags.v[f] + 7, err);
                else if (strncmp(in->flags.v[f], "--mount=", 8) == 0)
                    from = mount_option(in->flags.v[f], "from");
                if (from != NULL)
                    r = need(s, i - 1, from, err);
            }
        }
        if (r < 0)
            return r;
    }
    return 0;
}

int stages_plan(const struct dockerfile *file, const struct sw_strs *contexts,
                const struct sw_strs *given, const char *target, struct stages *out,
                struct sw_err *err)
{
    SW_CLEANUP(globals_fini) struct globals g = { 0 };
    int r = 0;

    out->contexts = contexts;
    out->v = sw_calloc(SW_MIN(file->n, (size_t)STAGES_MAX), sizeof(*out->v));
    for (size_t i = 0; given != NULL && i < given->n; i++) {
        if (is_platform(given->v[i]))
            sw_strs_add(&out->platform, given->v[i]);
    }
    for (size_t i = 0; i < out->platform.n; i++)
        globals_add(&g, out->platform.v[i]);
    for (size_t i = 0; r == 0 && i < file->n; i++) {
        if (file->v[i].kind == INSTRUCTION_FROM && out->n == STAGES_MAX)
            r = sw_err_set(err, SW_E_INVALID, "more than %u build stages", STAGES_MAX);
        else if (file->v[i].kind == INSTRUCTION_FROM)
            r = begin_stage(file, i, &g, out, err);
        else if (out->n == 0)
            r = take_args(&file->v[i], file->escape, given, &g, out, err);
        else
            out->v[out->n - 1].end = i + 1;
    }
    if (r < 0)
        return r;
    if (out->n == 0)
        return sw_err_set(err, SW_E_INVALID, "no build stage in current context");
    out->target = out->n - 1;
    if (target != NULL && *target != '\0')
        out->target = stages_find(out, out->n, target);
    if (out->target == STAGE_NONE)
        return sw_err_set(err, SW_E_INVALID, "failed to reach build target %s in Dockerfile",
                          target);
    return stages_need(file, out, out->target, err);
}

void stages_fini(struct stages *s)
{
    for (size_t i = 0; i < s->n; i++) {
        sw_free(s->v[i].name);
        sw_free(s->v[i].base);
        sw_free(s->v[i].platform);
    }
    sw_free(s->v);
    sw_strs_fini(&s->args);
    sw_strs_fini(&s->platform);
    *s = (struct stages){ 0 };
}
