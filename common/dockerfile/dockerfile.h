/* SPDX-License-Identifier: Apache-2.0
 * dockerfile.h - parse a Dockerfile into a list of instructions. No I/O.
 *
 * There are two passes, so that errors match Docker's. dockerfile_read() handles comments, line
 * continuations, here-documents, word splitting and quotes. dockerfile_check() validates each
 * instruction: its name, its flags and the number of arguments. Variables are left unexpanded,
 * because their values are known only when the instruction is executed (expand.h).
 *
 * "# syntax=docker/dockerfile" selects this parser, whatever its version. Other frontends are
 * rejected. */
#ifndef SWARM_COMMON_DOCKERFILE_DOCKERFILE_H
#define SWARM_COMMON_DOCKERFILE_DOCKERFILE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/base/strs.h"

#define DOCKERFILE_MAX (1u << 20) /* bytes; the largest real ones are about 60 KB */

enum instruction_kind {
    INSTRUCTION_UNKNOWN,
    INSTRUCTION_ADD,
    INSTRUCTION_ARG,
    INSTRUCTION_CMD,
    INSTRUCTION_COPY,
    INSTRUCTION_ENTRYPOINT,
    INSTRUCTION_ENV,
    INSTRUCTION_EXPOSE,
    INSTRUCTION_FROM,
    INSTRUCTION_HEALTHCHECK,
    INSTRUCTION_LABEL,
    INSTRUCTION_MAINTAINER,
    INSTRUCTION_ONBUILD,
    INSTRUCTION_RUN,
    INSTRUCTION_SHELL,
    INSTRUCTION_STOPSIGNAL,
    INSTRUCTION_USER,
    INSTRUCTION_VOLUME,
    INSTRUCTION_WORKDIR,
};

struct here_document {
    char *name;
    char *text;
    bool literal; /* the delimiter was quoted, so variables are not expanded */
    bool chomp;   /* "<<-": leading tabs are stripped from each line */
};

struct instruction {
    enum instruction_kind kind;
    unsigned line;        /* first line, counted from 1 */
    unsigned end_line;    /* last line, including here-documents */
    char *text;           /* the source text, with continuation lines joined */
    char *word;           /* the keyword, in upper case */
    struct sw_strs flags; /* "--chown=1:1" */
    /* ENV, LABEL: name, value, name, value, ...
     * CMD, ENTRYPOINT, RUN, SHELL: the elements of the JSON array, or a single command line.
     * HEALTHCHECK: CMD or NONE, followed by the command as above.
     * ONBUILD: the text of the trigger. */
    struct sw_strs args;
    bool json;       /* exec form (a JSON array): no shell is used */
    bool legacy;     /* ENV, LABEL: written as "name value" */
    bool empty_line; /* has an empty continuation line */
    struct here_document *docs;
    size_t n_docs;
};

struct dockerfile {
    struct instruction *v;
    size_t n;
    size_t cap;
    char escape;             /* "\\" or "`" */
    char *check;             /* value of the "# check=" directive (lint.h), or NULL */
    struct sw_strs warnings; /* as Docker prints them */
};

/**
 * dockerfile_read() - split a Dockerfile into instructions
 * @text: the file's raw bytes; modified in place
 * @out:  must be zeroed; needs dockerfile_fini() even after a failure
 * @line: set to the line of an error, or 0 if it has none
 *
 * Return: 0; SW_E_INVALID with Docker's message; SW_E_UNSUPPORTED for another frontend; -ENOMEM.
 */
[[nodiscard]] int dockerfile_read(struct sw_buf *text, struct dockerfile *out, unsigned *line,
                                  struct sw_err *err);
/** dockerfile_check() - validate every instruction. @line and errors as for dockerfile_read(). */
[[nodiscard]] int dockerfile_check(const struct dockerfile *file, unsigned *line,
                                   struct sw_err *err);
/** dockerfile_check_syntax() - check that the frontend image @value is the built-in one.
 * Return: 0; SW_E_UNSUPPORTED. */
[[nodiscard]] int dockerfile_check_syntax(const char *value, struct sw_err *err);
void dockerfile_fini(struct dockerfile *file);

/* The oldest Docker builder that supports a file. Where the builders give different results for the
 * same instruction, the file is built as that builder would build it. */
enum dockerfile_age {
    /* the classic builder: no platform arguments; RUN sees VOLUME directories */
    DOCKERFILE_CLASSIC,
    DOCKERFILE_2020,  /* BuildKit in Docker 20.10: mount points of RUN remain in the image */
    DOCKERFILE_TODAY, /* current BuildKit: mount points are removed after the command */
};
/** dockerfile_age() - @file must have passed dockerfile_check(). */
enum dockerfile_age dockerfile_age(const struct dockerfile *file);
/** dockerfile_needs_buildkit() - whether @file has syntax that Docker's classic builder lacks. */
bool dockerfile_needs_buildkit(const struct dockerfile *file);

/** instruction_read() - parse a single instruction, such as an ONBUILD trigger, without validating
 * it. @out must be zeroed, and needs instruction_fini() even after a failure.
 * Return: 0; SW_E_INVALID; -ENOMEM. */
[[nodiscard]] int instruction_read(const char *text, char escape, struct instruction *out,
                                   struct sw_err *err);
/** instruction_check() - validate one instruction. Return: 0; SW_E_INVALID; SW_E_UNSUPPORTED. */
[[nodiscard]] int instruction_check(const struct instruction *in, struct sw_err *err);
void instruction_fini(struct instruction *in);

/** instruction_flag() - the value of the flag --@name (borrowed): "true" if it has no value, NULL
 * if it is absent. */
const char *instruction_flag(const struct instruction *in, const char *name);

#endif
