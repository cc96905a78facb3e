/* SPDX-License-Identifier: Apache-2.0
 * age.c - determine the oldest Docker builder that supports a Dockerfile; see enum
 * dockerfile_age. */
#include <string.h>

#include "common/base/macro.h"
#include "common/dockerfile/dockerfile.h"

static bool has_any(const struct instruction *in, const char *const *flags, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (instruction_flag(in, flags[i]) != NULL)
            return true;
    }
    return false;
}

/* Whether a FROM uses platform arguments, as in "FROM base-$TARGETARCH", or --platform. */
static bool knows_platform(const struct instruction *in)
{
    static const char *const names[] = { "$TARGET", "${TARGET", "$BUILD", "${BUILD" };

    for (size_t i = 0; in->args.n > 0 && i < SW_ARRAY_LEN(names); i++) {
        if (strstr(in->args.v[0], names[i]) != NULL)
            return true;
    }
    return instruction_flag(in, "platform") != NULL;
}

static enum dockerfile_age age_of(const struct instruction *in)
{
    static const char *const today[] = { "link",         "exclude", "parents",       "checksum",
                                         "keep-git-dir", "unpack",  "start-interval" };

    if (in->n_docs > 0 || has_any(in, today, SW_ARRAY_LEN(today)))
        return DOCKERFILE_TODAY;
    if (in->kind == INSTRUCTION_FROM)
        return knows_platform(in) ? DOCKERFILE_2020 : DOCKERFILE_CLASSIC;
    if (in->kind == INSTRUCTION_RUN)
        return in->flags.n > 0 ? DOCKERFILE_2020 : DOCKERFILE_CLASSIC;
    if (in->kind != INSTRUCTION_ADD && in->kind != INSTRUCTION_COPY)
        return DOCKERFILE_CLASSIC;
    for (size_t i = 0; i + 1 < in->args.n; i++) {
        if (strncmp(in->args.v[i], "../", 3) == 0)
            return DOCKERFILE_2020; /* only BuildKit accepts "../" in a source */
    }
    return instruction_flag(in, "chmod") != NULL ? DOCKERFILE_2020 : DOCKERFILE_CLASSIC;
}

enum dockerfile_age dockerfile_age(const struct dockerfile *file)
{
    enum dockerfile_age age = DOCKERFILE_CLASSIC;

    for (size_t i = 0; i < file->n; i++)
        age = SW_MAX(age, age_of(&file->v[i]));
    return age;
}

static bool is_from_with_constant_platform(const struct instruction *in)
{
    return in->kind == INSTRUCTION_FROM && strchr(in->text, '$') == NULL;
}

bool dockerfile_needs_buildkit(const struct dockerfile *file)
{
    for (size_t i = 0; i < file->n; i++)
        if (age_of(&file->v[i]) != DOCKERFILE_CLASSIC &&
            !is_from_with_constant_platform(&file->v[i]))
            return true;
    return false;
}
