/* SPDX-License-Identifier: Apache-2.0
 * check.c - validate each instruction on its own: flags, number of arguments and their syntax. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/dockerfile/dockerfile.h"
#include "common/dockerfile/mount.h"

/* The flags that each instruction accepts. A trailing "=" marks those that take a value. */
static const char *const known_flags[] = {
    [INSTRUCTION_ADD] = "chown= chmod= link exclude= checksum= keep-git-dir unpack ",
    [INSTRUCTION_COPY] = "chown= chmod= link exclude= from= parents ",
    [INSTRUCTION_FROM] = "platform= ",
    [INSTRUCTION_HEALTHCHECK] = "interval= timeout= start-period= start-interval= retries= ",
    [INSTRUCTION_RUN] = "mount= network= security= device= ",
    [INSTRUCTION_WORKDIR] = NULL, /* the last kind; sets the array's size */
};

static int check_flag(const struct instruction *in, const char *flag, struct sw_err *err)
{
    const char *name = flag + 2;
    size_t n = strcspn(name, "=");
    const char *value = name[n] == '=' ? name + n + 1 : NULL;
    const char *known = known_flags[in->kind] != NULL ? known_flags[in->kind] : "";

    while (*known != '\0' && (strncmp(known, name, n) != 0 || strchr("= ", known[n]) == NULL))
        known += strcspn(known, " ") + 1;
    if (*known == '\0' || n == 0)
        return sw_err_set(err, SW_E_INVALID, "unknown flag: %.*s", (int)(n + 2), flag);
    if (known[n] == '=')
        return value != NULL
                   ? 0
                   : sw_err_set(err, SW_E_INVALID, "missing a value on flag: %.*s", (int)n, name);
    if (value != NULL && sw_bool_parse(value, SW_BOOL_WORDS, &(bool){ false }) < 0)
        return sw_err_set(err, SW_E_INVALID, "expecting boolean value for flag %.*s, not: %s",
                          (int)n, name, value);
    return 0;
}

static int check_flags(const struct instruction *in, struct sw_err *err)
{
    for (size_t i = 0; i < in->flags.n; i++) {
        const char *flag = in->flags.v[i];
        size_t n = strcspn(flag, "=");
        int r = check_flag(in, flag, err);

        for (size_t k = 0; r == 0 && k < i; k++) {
            if (strncmp(in->flags.v[k], flag, n) == 0 && strchr("=", in->flags.v[k][n]) != NULL &&
                strncmp(flag, "--mount", n) != 0 && strncmp(flag, "--exclude", n) != 0)
                r = sw_err_set(err, SW_E_INVALID, "duplicate flag specified: %.*s", (int)(n - 2),
                               flag + 2);
        }
        if (r < 0)
            return r;
    }
    return 0;
}

static int at_least_one(const struct instruction *in, struct sw_err *err)
{
    return in->args.n > 0
               ? 0
               : sw_err_set(err, SW_E_INVALID, "%s requires at least one argument", in->word);
}

static int exactly_one(const struct instruction *in, struct sw_err *err)
{
    return in->args.n == 1
               ? 0
               : sw_err_set(err, SW_E_INVALID, "%s requires exactly one argument", in->word);
}

static int check_names(const struct instruction *in, size_t step, struct sw_err *err)
{
    int r = at_least_one(in, err);

    for (size_t i = 0; r == 0 && i < in->args.n; i += step) {
        if (in->args.v[i][0] == '\0' || in->args.v[i][0] == '=')
            r = sw_err_set(err, SW_E_INVALID, "%s names can not be blank", in->word);
    }
    return r;
}

static int check_copy(const struct instruction *in, struct sw_err *err)
{
    const char *to = in->args.n > 0 ? in->args.v[in->args.n - 1] : "";

    if (in->args.n < 2)
        return sw_err_set(err, SW_E_INVALID,
                          "%s requires at least two arguments, but only one was provided. "
                          "Destination could not be determined.",
                          in->word);
    if (!in->json && strncmp(to, "<<", 2) == 0)
        return sw_err_set(err, SW_E_INVALID, "%s cannot accept a heredoc as a destination",
                          in->word);
    return 0;
}

static int check_from(const struct instruction *in, struct sw_err *err)
{
    const char *name;

    if (in->args.n == 1)
        return 0;
    if (in->args.n != 3 || strcasecmp(in->args.v[1], "as") != 0)
        return sw_err_set(err, SW_E_INVALID, "FROM requires either one or three arguments");
    name = in->args.v[2];
    for (const char *c = name; *c != '\0'; c++) {
        if (!isalpha((unsigned char)*c) &&
            (c == name || (!isdigit((unsigned char)*c) && strchr("-_.", *c) == NULL)))
            return sw_err_set(err, SW_E_INVALID,
                              "invalid name for build stage: \"%s\", name can't start with a "
                              "number or contain symbols",
                              name);
    }
    return 0;
}

static int check_times(const struct instruction *in, struct sw_err *err)
{
    static const char *const names[] = { "interval", "timeout", "start-period", "start-interval" };
    const char *retries = instruction_flag(in, "retries");

    for (size_t i = 0; i < SW_ARRAY_LEN(names); i++) {
        const char *value = instruction_flag(in, names[i]);
        int64_t ns = 0;

        if (value == NULL || *value == '\0')
            continue;
        if (!sw_duration_parse(value, &ns))
            return sw_err_set(err, SW_E_INVALID, "time: invalid duration \"%s\"", value);
        if (ns != 0 && ns < 1000000)
            return sw_err_set(err, SW_E_INVALID, "Interval \"%s\" cannot be less than 1ms",
                              names[i]);
    }
    if (retries != NULL && *retries != '\0' &&
        (strspn(retries, "0123456789") != strlen(retries) || strlen(retries) > 9))
        return sw_err_set(err, SW_E_INVALID, "--retries must be a number, 0 or more (not %s)",
                          retries);
    return 0;
}

static int check_health(const struct instruction *in, struct sw_err *err)
{
    int r = at_least_one(in, err);

    if (r == 0)
        r = check_times(in, err);
    if (r < 0)
        return r;
    if (strcasecmp(in->args.v[0], "NONE") == 0)
        return in->args.n == 1
                   ? 0
                   : sw_err_set(err, SW_E_INVALID, "HEALTHCHECK NONE takes no arguments");
    if (strcasecmp(in->args.v[0], "CMD") != 0)
        return sw_err_set(err, SW_E_INVALID, "Unknown type \"%s\" in HEALTHCHECK (try CMD)",
                          in->args.v[0]);
    if (in->args.n == 1)
        return sw_err_set(err, SW_E_INVALID, "Missing command after HEALTHCHECK CMD");
    return 0;
}

static int check_trigger(const struct instruction *in, struct sw_err *err)
{
    int r = at_least_one(in, err);
    const char *s = r == 0 ? in->args.v[0] : "";
    size_t n = strcspn(s, " \t");

    if (r < 0)
        return r;
    if (n == 7 && strncasecmp(s, "ONBUILD", n) == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "Chaining ONBUILD via `ONBUILD ONBUILD` isn't allowed");
    if ((n == 4 && strncasecmp(s, "FROM", n) == 0) ||
        (n == 10 && strncasecmp(s, "MAINTAINER", n) == 0))
        return sw_err_set(err, SW_E_INVALID, "%s isn't allowed as an ONBUILD trigger",
                          n == 4 ? "FROM" : "MAINTAINER");
    return 0;
}

static int check_volume(const struct instruction *in, struct sw_err *err)
{
    int r = at_least_one(in, err);

    for (size_t i = 0; r == 0 && i < in->args.n; i++) {
        if (in->args.v[i][strspn(in->args.v[i], " \t")] == '\0')
            r = sw_err_set(err, SW_E_INVALID, "VOLUME specified can not be an empty string");
    }
    return r;
}

/* A mount with variables is checked after expansion, except that "from=$..." is never allowed. */
static int check_mounts(const struct instruction *in, struct sw_err *err)
{
    int r = 0;

    for (size_t i = 0; r == 0 && i < in->flags.n; i++) {
        struct run_mount m = { 0 };
        const char *flag = in->flags.v[i];
        const char *from = strstr(flag, "from=");

        if (strncmp(flag, "--mount=", 8) != 0 ||
            (strchr(flag, '$') != NULL && (from == NULL || from[5] != '$')))
            continue;
        r = run_mount_parse(flag, &m, err);
        run_mount_fini(&m);
    }
    return r;
}

static int check_run(const struct instruction *in, struct sw_err *err)
{
    const char *network = instruction_flag(in, "network");
    const char *security = instruction_flag(in, "security");

    if (instruction_flag(in, "device") != NULL)
        return sw_err_set(err, SW_E_UNSUPPORTED, "RUN --device is not supported by swarmd");
    if (security != NULL && strcmp(security, "sandbox") != 0)
        return strcmp(security, "insecure") == 0
                   ? sw_err_set(err, SW_E_UNSUPPORTED,
                                "RUN --security=insecure is not supported by swarmd")
                   : sw_err_set(err, SW_E_INVALID, "security %s is not valid", security);
    if (network != NULL && strcmp(network, "default") != 0 && strcmp(network, "none") != 0 &&
        strcmp(network, "host") != 0)
        return sw_err_set(err, SW_E_INVALID, "invalid network mode: \"%s\"", network);
    return check_mounts(in, err);
}

int instruction_check(const struct instruction *in, struct sw_err *err)
{
    int r = in->kind != INSTRUCTION_UNKNOWN ? check_flags(in, err) : 0;

    if (r < 0)
        return r;
    switch (in->kind) {
    case INSTRUCTION_UNKNOWN:
        return sw_err_set(err, SW_E_INVALID, "unknown instruction: %s", in->word);
    case INSTRUCTION_ADD:
    case INSTRUCTION_COPY:
        return check_copy(in, err);
    case INSTRUCTION_ARG:
        return check_names(in, 1, err);
    case INSTRUCTION_ENV:
    case INSTRUCTION_LABEL:
        return check_names(in, 2, err);
    case INSTRUCTION_EXPOSE:
        return at_least_one(in, err);
    case INSTRUCTION_FROM:
        return check_from(in, err);
    case INSTRUCTION_HEALTHCHECK:
        return check_health(in, err);
    case INSTRUCTION_MAINTAINER:
    case INSTRUCTION_STOPSIGNAL:
    case INSTRUCTION_USER:
    case INSTRUCTION_WORKDIR:
        return exactly_one(in, err);
    case INSTRUCTION_ONBUILD:
        return check_trigger(in, err);
    case INSTRUCTION_SHELL:
        if (!in->json)
            return sw_err_set(err, SW_E_INVALID, "SHELL requires the arguments to be in JSON form");
        return at_least_one(in, err);
    case INSTRUCTION_VOLUME:
        return check_volume(in, err);
    case INSTRUCTION_RUN:
        return check_run(in, err);
    case INSTRUCTION_CMD:
    case INSTRUCTION_ENTRYPOINT:
        break;
    }
    return 0;
}

int dockerfile_check(const struct dockerfile *file, unsigned *line, struct sw_err *err)
{
    bool stage = false;

    for (size_t i = 0; i < file->n; i++) {
        const struct instruction *in = &file->v[i];
        int r = instruction_check(in, err);

        *line = in->line;
        if (r < 0)
            return sw_err_wrap(err, "dockerfile parse error line %u", in->line);
        stage = stage || in->kind == INSTRUCTION_FROM;
        if (!stage && in->kind != INSTRUCTION_ARG)
            return sw_err_set(err, SW_E_INVALID, "no build stage in current context");
    }
    *line = 0;
    return 0;
}

const char *instruction_flag(const struct instruction *in, const char *name)
{
    size_t n = strlen(name);

    for (size_t i = 0; i < in->flags.n; i++) {
        const char *flag = in->flags.v[i] + 2;

        if (strncmp(flag, name, n) == 0 && flag[n] == '\0')
            return "true";
        if (strncmp(flag, name, n) == 0 && flag[n] == '=')
            return flag + n + 1;
    }
    return NULL;
}
