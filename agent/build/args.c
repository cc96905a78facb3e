/* SPDX-License-Identifier: Apache-2.0
 * args.c - the build arguments that configure the builder itself.
 *
 * Source: Docker's Dockerfile reference, "BuildKit built-in build args" and "Predefined ARGs". */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "agent/build/priv.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"

static const char *value_of(const struct sw_strs *pairs, const char *name)
{
    const size_t n = strlen(name);

    for (size_t i = pairs->n; i > 0; i--) {
        if (strncmp(pairs->v[i - 1], name, n) == 0 && pairs->v[i - 1][n] == '=')
            return pairs->v[i - 1] + n + 1;
    }
    return NULL;
}

const char *build_arg(const struct build *b, const char *name)
{
    return value_of(&b->o.args, name);
}

bool build_arg_is_true(const struct build *b, const char *name)
{
    const char *value = build_arg(b, name);

    return sw_bool_or(value, SW_BOOL_GO, false) || sw_bool_or(value, SW_BOOL_WORDS, false);
}

bool build_arg_is_proxy(const char *pair)
{
    static const char *const names[] = { "HTTP_PROXY=", "HTTPS_PROXY=", "FTP_PROXY=", "NO_PROXY=",
                                         "ALL_PROXY=" };

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        if (strncasecmp(pair, names[i], strlen(names[i])) == 0)
            return true;
    }
    return false;
}

/* ---- BuildKit's arguments -------------------------------------------------------------------- */

/* The default of an ARG before the first FROM counts too. */
static int read_epoch(struct build *b, struct sw_err *err)
{
    const char *text = b->o.epoch != NULL ? b->o.epoch : build_arg(b, "SOURCE_DATE_EPOCH");

    if (text == NULL)
        text = value_of(&b->stages.args, "SOURCE_DATE_EPOCH");
    if (text == NULL || *text == '\0')
        return 0;
    if (sw_int_parse(text, 0, INT64_MAX / SW_NS_PER_S, &b->epoch_s) < 0)
        return sw_err_set(err, SW_E_INVALID, "invalid SOURCE_DATE_EPOCH: %.100s", text);
    return 0;
}

/* Replaces the string @field, which the build owns, if the argument @name has a value. */
static void replace(const struct build *b, const char *name, char **field)
{
    const char *value = build_arg(b, name);

    if (value == NULL || *value == '\0')
        return;
    sw_free(*field);
    *field = sw_strdup(value);
}

int build_apply_args(struct build *b, struct sw_err *err)
{
    const char *syntax = build_arg(b, "BUILDKIT_SYNTAX");

    if (b->o.classic)
        return 0;
    if (syntax != NULL && *syntax != '\0' && strcmp(syntax, "dockerfile.v0") != 0 &&
        dockerfile_check_syntax(syntax, err) < 0)
        return err->code;
    if (build_arg_is_true(b, "BUILDKIT_MULTI_PLATFORM"))
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "BUILDKIT_MULTI_PLATFORM is not supported by swarmd");
    replace(b, "BUILDKIT_DOCKERFILE_CHECK", &b->file.check);
    replace(b, "BUILDKIT_SANDBOX_HOSTNAME", (char **)(uintptr_t)&b->o.hostname);
    b->o.inline_cache = b->o.inline_cache || build_arg_is_true(b, "BUILDKIT_INLINE_CACHE");
    return read_epoch(b, err);
}

/* ---- unused arguments ------------------------------------------------------------------------ */

static bool declares(const struct instruction *v, size_t n, const char *pair)
{
    const size_t len = strcspn(pair, "=");

    for (size_t i = 0; i < n; i++) {
        for (size_t k = 0; v[i].kind == INSTRUCTION_ARG && k < v[i].args.n; k++) {
            if (strcspn(v[i].args.v[k], "=") == len && strncmp(v[i].args.v[k], pair, len) == 0)
                return true;
        }
    }
    return false;
}

static bool is_used(const struct build *b, const char *pair)
{
    for (size_t i = 0; i < b->stages.n; i++) {
        if (declares(b->works[i].triggers, b->works[i].n_triggers, pair))
            return true;
    }
    return build_arg_is_proxy(pair) || declares(b->file.v, b->file.n, pair);
}

void build_warn_unused_args(const struct build *b)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    for (size_t i = 0; i < b->o.args.n; i++) {
        const char *pair = b->o.args.v[i];

        if (!is_used(b, pair))
            sw_buf_printf(&text, "%s%.*s",
                          text.len > 0 ? " " : "[Warning] One or more build-args [",
                          (int)strcspn(pair, "="), pair);
    }
    if (text.len == 0)
        return;
    sw_buf_puts(&text, "] were not consumed");
    b->events->warning(b->arg, sw_buf_str(&text), 0);
}
