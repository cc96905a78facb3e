/* SPDX-License-Identifier: Apache-2.0
 * stage.h - the stages of a multi-stage Dockerfile, and which of them a build needs. No I/O. */
#ifndef SWARM_COMMON_DOCKERFILE_STAGE_H
#define SWARM_COMMON_DOCKERFILE_STAGE_H

#include "common/dockerfile/dockerfile.h"
#include "common/dockerfile/expand.h"

#define STAGE_NONE SIZE_MAX
#define STAGES_MAX 2000u /* name lookup is quadratic in the number of stages */

struct stage {
    char *name;     /* in lower case; "" if unnamed */
    char *base;     /* an image, "scratch", or the name of an earlier stage */
    char *platform; /* value of --platform, or NULL */
    size_t parent;  /* index of the base stage, or STAGE_NONE */
    size_t first;   /* its instructions: file->v[first] .. file->v[end - 1], without FROM */
    size_t end;
    unsigned line;
    bool needed; /* it is the target, or the target depends on it */
};

struct stages {
    struct stage *v;
    size_t n;
    size_t target;
    /* "NAME=value" of each global ARG (before the first FROM) that has a value */
    struct sw_strs args;
    /* TARGETPLATFORM and the like: always visible to FROM, within a stage only after an ARG */
    struct sw_strs platform;
    const struct sw_strs *contexts;
    struct expand_total expanded; /* the build adds its instructions to it */
};

/**
 * stages_plan() - split a Dockerfile into stages and mark those that the target needs
 * @file:     already checked; borrowed until stages_fini(), like @contexts
 * @contexts: named contexts as "name=value"; they override stages and images of the same name, but
 *            one with a name such as "docker.io/library/alpine" overrides only the image
 * @given:    "NAME=value" of each --build-arg, and of TARGETPLATFORM and the like
 * @target:   name or index of the target stage; NULL or "" for the last stage
 * @out:      must be zeroed; needs stages_fini() even after a failure
 *
 * Return: 0; SW_E_INVALID with Docker's message; -ENOMEM.
 */
[[nodiscard]] int stages_plan(const struct dockerfile *file, const struct sw_strs *contexts,
                              const struct sw_strs *given, const char *target, struct stages *out,
                              struct sw_err *err);
void stages_fini(struct stages *s);

/** stages_context() - look up the named context for a @name that is not a stage. "alpine" and
 * "docker.io/library/alpine:latest" are the same name.
 * Return: its value (borrowed), which may be ""; NULL if there is no such context. */
const char *stages_context(const struct stages *s, const char *name);
/** stages_find() - resolve "--from=@name" among the stages with an index below @before.
 * Return: the index; STAGE_NONE if @name refers to a context or an image. */
size_t stages_find(const struct stages *s, size_t before, const char *name);

/** stages_need() - mark @stage and its dependencies as needed. This is for references that appear
 * only during the build, through an ONBUILD trigger or a variable. @file is the one given to
 * stages_plan().
 * Return: 0; SW_E_INVALID. */
[[nodiscard]] int stages_need(const struct dockerfile *file, struct stages *s, size_t stage,
                              struct sw_err *err);

/** mount_option() - get the option @name from a flag such as "--mount=type=bind,from=x".
 * Return: a string for sw_free(); NULL if the option is absent. */
char *mount_option(const char *flag, const char *name);

/** args_value() - resolve an ARG to "NAME=value". @word is "NAME" or "NAME=default". A value in
 * @given overrides the default; @before (may be NULL) is used if there is no default.
 * Return: a string for sw_free(); NULL if the ARG has no value. */
char *args_value(const char *word, const struct sw_strs *given, const struct sw_strs *before);

#endif
