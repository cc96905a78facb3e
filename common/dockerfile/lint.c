/* SPDX-License-Identifier: Apache-2.0
 * Source: the check names and messages are those of BuildKit 0.19. */
#include "common/dockerfile/lint.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/bytes.h"
#include "common/base/macro.h"

struct lint {
    const struct dockerfile *file;
    lint_note *note;
    void *arg;
    struct sw_buf found; /* names of the checks that reported a warning */

    /* state of the current stage */
    size_t from;
    const struct instruction *once[INSTRUCTION_WORKDIR + 1]; /* the last instruction of each kind */
    bool absolute;                                           /* an absolute WORKDIR has been seen */
    bool shell; /* a SHELL was set here or may be inherited */
};

/* ---- the "# check=" directive ---------------------------------------------------------------- */

/* Returns the value of "skip" or "error" in "skip=A,B;error=true" and its length @n, or NULL. */
static const char *setting(const char *check, const char *name, size_t *n)
{
    size_t len = strlen(name);

    while (check != NULL && *check != '\0') {
        check += strspn(check, "; \t");
        *n = strcspn(check, ";");
        if (*n > len && strncasecmp(check, name, len) == 0 && check[len] == '=') {
            *n -= len + 1;
            return check + len + 1;
        }
        check += *n;
    }
    return NULL;
}

static bool skipped(const struct lint *l, const char *name)
{
    size_t n = 0;
    const char *s = setting(l->file->check, "skip", &n);
    const char *end = s != NULL ? s + n : NULL;

    while (s < end) {
        s += strspn(s, ", \t");
        n = strcspn(s, ",; \t");
        if ((n == strlen(name) && strncasecmp(s, name, n) == 0) ||
            (n == 3 && strncasecmp(s, "all", n) == 0))
            return true;
        s += n > 0 ? n : 1;
    }
    return false;
}

static void warn(struct lint *l, const char *name, unsigned line, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

static void warn(struct lint *l, const char *name, unsigned line, const char *fmt, ...)
{
    char words[512];
    char text[640];
    va_list ap;

    if (skipped(l, name))
        return;
    va_start(ap, fmt);
    (void)vsnprintf(words, sizeof(words), fmt, ap);
    va_end(ap);
    (void)snprintf(text, sizeof(text), "%s: %s (line %u)", name, words, line);
    if (strstr(sw_buf_str(&l->found), name) == NULL)
        sw_buf_printf(&l->found, "%s%s", l->found.len > 0 ? ", " : "", name);
    l->note(l->arg, text, line);
}

/* ---- casing and names ------------------------------------------------------------------------ */

static bool has(const char *s, size_t n, int (*is)(int))
{
    for (size_t i = 0; i < n; i++) {
        if (is((unsigned char)s[i]) != 0)
            return true;
    }
    return false;
}

static size_t length(const struct instruction *in)
{
    return strlen(in->word);
}

/* The case that most instructions use is the expected one. */
static void check_casing(struct lint *l)
{
    size_t lower = 0;
    size_t upper = 0;

    for (size_t i = 0; i < l->file->n; i++) {
        const struct instruction *in = &l->file->v[i];

        lower += !has(in->text, length(in), isupper);
        upper += !has(in->text, length(in), islower);
    }
    for (size_t i = 0; i < l->file->n; i++) {
        const struct instruction *in = &l->file->v[i];

        if (has(in->text, length(in), lower > upper ? isupper : islower))
            warn(l, "ConsistentInstructionCasing", in->line,
                 "Command '%.*s' should match the case of the command majority (%s)",
                 (int)length(in), in->text, lower > upper ? "lowercase" : "uppercase");
    }
}

/* Whether @part is one of the underscore-separated parts of @name, as "token" is in "MY_TOKEN". */
static bool has_part(const char *name, const char *part)
{
    size_t n = strlen(part);

    for (const char *s = name; *s != '\0'; s += strcspn(s, "_"), s += *s == '_') {
        if (strncasecmp(s, part, n) == 0 && (s[n] == '\0' || s[n] == '_'))
            return true;
    }
    return false;
}

static void check_secret(struct lint *l, const struct instruction *in, const char *name)
{
    static const char *const words[] = {
        "apikey",   "auth",  "credential", "credentials", "key",
        "password", "pword", "passwd",     "secret",      "token"
    };
    SW_CLEANUP(sw_free_ptr) char *copy = sw_strndup(name, strcspn(name, "="));

    for (size_t i = 0; i < SW_ARRAY_LEN(words); i++) {
        if (has_part(copy, words[i]) && !has_part(copy, "public")) {
            warn(l, "SecretsUsedInArgOrEnv", in->line,
                 "Do not use ARG or ENV instructions for sensitive data (%s \"%s\")", in->word,
                 copy);
            return;
        }
    }
}

/* ---- FROM ------------------------------------------------------------------------------------- */

static bool is_declared(const struct lint *l, const char *name, size_t n)
{
    static const char *const known[] = { "TARGET", "BUILD" };

    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        if (strncmp(name, known[i], strlen(known[i])) == 0)
            return true;
    }
    for (size_t i = 0; i < l->file->n && l->file->v[i].kind == INSTRUCTION_ARG; i++) {
        const struct sw_strs *args = &l->file->v[i].args;

        for (size_t k = 0; k < args->n; k++) {
            if (strncmp(args->v[k], name, n) == 0 && strchr("=", args->v[k][n]) != NULL)
                return true;
        }
    }
    return false;
}

static void check_variables(struct lint *l, const struct instruction *in, const char *word)
{
    for (const char *s = strchr(word, '$'); s != NULL; s = strchr(s, '$')) {
        size_t n = 0;

        s++;
        s += *s == '{';
        while (isalnum((unsigned char)s[n]) || s[n] == '_')
            n++;
        if (n > 0 && strchr(":-+?", s[n] != '\0' ? s[n] : 'x') == NULL && !is_declared(l, s, n))
            warn(l, "UndefinedArgInFrom", in->line, "FROM argument '%.*s' is not declared", (int)n,
                 s);
    }
}

/* A constant such as "--platform=linux/arm64" is allowed if the stage name has the architecture. */
static void check_platform(struct lint *l, const struct instruction *in)
{
    const char *platform = instruction_flag(in, "platform");
    const char *arch = platform != NULL ? strrchr(platform, '/') : NULL;

    if (platform == NULL)
        return;
    arch = arch != NULL ? arch + 1 : platform;
    if (strcmp(platform, "$TARGETPLATFORM") == 0 || strcmp(platform, "${TARGETPLATFORM}") == 0)
        warn(l, "RedundantTargetPlatform", in->line,
             "Setting platform to predefined %s in FROM is redundant as this is the default "
             "behavior",
             platform);
    else if (strchr(platform, '$') == NULL &&
             (in->args.n < 3 || sw_strcasestr(in->args.v[2], arch) == NULL))
        warn(l, "FromPlatformFlagConstDisallowed", in->line,
             "FROM --platform flag should not use constant value \"%s\"", platform);
    check_variables(l, in, platform);
}

static void check_stage_name(struct lint *l, size_t at)
{
    const struct instruction *in = &l->file->v[at];
    const char *as = in->args.v[1];
    const char *name = in->args.v[2];

    if (has(as, 2, isupper) != has(in->text, 4, isupper) ||
        has(as, 2, islower) != has(in->text, 4, islower))
        warn(l, "FromAsCasing", in->line, "'%s' and '%.4s' keywords' casing do not match", as,
             in->text);
    if (has(name, strlen(name), isupper))
        warn(l, "StageNameCasing", in->line, "Stage name '%s' should be lowercase", name);
    if (strcasecmp(name, "scratch") == 0 || strcasecmp(name, "context") == 0)
        warn(l, "ReservedStageName", in->line,
             "Stage name should not use the same name as reserved stage \"%s\"", name);
    for (size_t i = 0; i < at; i++) {
        const struct instruction *other = &l->file->v[i];

        if (other->kind == INSTRUCTION_FROM && other->args.n == 3 &&
            strcasecmp(other->args.v[2], name) == 0) {
            warn(l, "DuplicateStageName", in->line,
                 "Duplicate stage name \"%s\", stage names should be unique", name);
            return;
        }
    }
}

static void check_from(struct lint *l, size_t at)
{
    const struct instruction *in = &l->file->v[at];

    for (size_t i = 0; i < at; i++) { /* any earlier stage may be the base */
        if (l->file->v[i].kind == INSTRUCTION_SHELL)
            l->shell = true;
    }
    memset(l->once, 0, sizeof(l->once));
    l->absolute = false;
    check_platform(l, in);
    check_variables(l, in, in->args.v[0]);
    if (in->args.n == 3)
        check_stage_name(l, at);
}

/* ---- other instructions ---------------------------------------------------------------------- */

static void check_once(struct lint *l, const struct instruction *in)
{
    const struct instruction *before = l->once[in->kind];

    if (before != NULL) /* the warning is for the overridden instruction */
        warn(l, "MultipleInstructionsDisallowed", before->line,
             "Multiple %s instructions should not be used in the same stage because only the last "
             "one will be used",
             in->word);
    l->once[in->kind] = in;
}

static void check_command(struct lint *l, const struct instruction *in)
{
    check_once(l, in);
    if (!in->json && !l->shell && in->args.n > 0)
        warn(l, "JSONArgsRecommended", in->line,
             "JSON arguments recommended for %s to prevent unintended behavior related to OS "
             "signals",
             in->word);
}

static void check_pairs(struct lint *l, const struct instruction *in)
{
    if (in->legacy)
        warn(l, "LegacyKeyValueFormat", in->line,
             "\"%s key=value\" should be used instead of legacy \"%s key value\" format", in->word,
             in->word);
    for (size_t i = 0; in->kind == INSTRUCTION_ENV && i < in->args.n; i += 2)
        check_secret(l, in, in->args.v[i]);
}

static void check_ports(struct lint *l, const struct instruction *in)
{
    for (size_t i = 0; i < in->args.n; i++) {
        const char *port = in->args.v[i];
        const char *protocol = strrchr(port, '/');

        if (strchr(port, '$') != NULL)
            continue;
        if (protocol != NULL && has(protocol, strlen(protocol), isupper))
            warn(l, "ExposeProtoCasing", in->line,
                 "Defined protocol '%s' in EXPOSE instruction should be lowercase", port);
        if (strchr(port, ':') != NULL)
            warn(l, "ExposeInvalidFormat", in->line,
                 "EXPOSE instruction should not define an IP address or host-port mapping, found "
                 "'%s'",
                 port);
    }
}

static void check_workdir(struct lint *l, const struct instruction *in)
{
    const char *path = in->args.v[0] + strspn(in->args.v[0], "\"'");

    if (*path == '/' || *path == '$')
        l->absolute = true;
    else if (!l->absolute)
        warn(l, "WorkdirRelativePath", in->line,
             "Relative workdir \"%s\" can have unexpected results if the base image changes",
             in->args.v[0]);
}

static void check_one(struct lint *l, size_t at)
{
    const struct instruction *in = &l->file->v[at];

    if (in->empty_line)
        warn(l, "NoEmptyContinuation", in->line, "Empty continuation line");
    switch (in->kind) {
    case INSTRUCTION_FROM:
        check_from(l, at);
        return;
    case INSTRUCTION_CMD:
    case INSTRUCTION_ENTRYPOINT:
        check_command(l, in);
        return;
    case INSTRUCTION_HEALTHCHECK:
        check_once(l, in);
        return;
    case INSTRUCTION_SHELL:
        l->shell = true;
        return;
    case INSTRUCTION_MAINTAINER:
        warn(l, "MaintainerDeprecated", in->line,
             "Maintainer instruction is deprecated in favor of using label");
        return;
    case INSTRUCTION_ARG:
        for (size_t i = 0; i < in->args.n; i++)
            check_secret(l, in, in->args.v[i]);
        return;
    case INSTRUCTION_ENV:
    case INSTRUCTION_LABEL:
        check_pairs(l, in);
        return;
    case INSTRUCTION_EXPOSE:
        check_ports(l, in);
        return;
    case INSTRUCTION_WORKDIR:
        check_workdir(l, in);
        return;
    case INSTRUCTION_UNKNOWN:
    case INSTRUCTION_ADD:
    case INSTRUCTION_COPY:
    case INSTRUCTION_ONBUILD:
    case INSTRUCTION_RUN:
    case INSTRUCTION_STOPSIGNAL:
    case INSTRUCTION_USER:
    case INSTRUCTION_VOLUME:
        return;
    }
}

int dockerfile_lint(const struct dockerfile *file, lint_note *note, void *arg, struct sw_err *err)
{
    struct lint l = { .file = file, .note = note, .arg = arg, .found = SW_BUF_INIT };
    size_t n = 0;
    const char *error = setting(file->check, "error", &n);
    int r = 0;

    check_casing(&l);
    for (size_t i = 0; i < file->n; i++)
        check_one(&l, i);
    if (sw_buf_failed(&l.found))
        r = sw_err_set(err, -ENOMEM, "check a Dockerfile");
    else if (l.found.len > 0 && error != NULL && strncasecmp(error, "true", 4) == 0)
        r = sw_err_set(err, SW_E_INVALID, "lint violation found for rules: %s",
                       sw_buf_str(&l.found));
    sw_buf_fini(&l.found);
    return r;
}
