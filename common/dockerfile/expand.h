/* SPDX-License-Identifier: Apache-2.0
 * expand.h - expand variables and process quotes and escapes in an instruction. No I/O.
 *
 * The rules are those of the shell. The supported forms are $x, ${x}, ${x:-word}, ${x:+word},
 * ${x:?word} (the last three also without the colon), ${x#pattern}, ${x##pattern}, ${x%pattern},
 * ${x%%pattern}, ${x/pattern/word} and ${x//pattern/word}. Patterns support "*" and "?". */
#ifndef SWARM_COMMON_DOCKERFILE_EXPAND_H
#define SWARM_COMMON_DOCKERFILE_EXPAND_H

#include "common/base/err.h"
#include "common/base/strs.h"
#include "common/dockerfile/dockerfile.h"
#include "common/dockerfile/env_index.h"

enum expand_flags {
    EXPAND_KEEP_QUOTES = 1,  /* quotes and escapes stay in the result */
    EXPAND_KEEP_UNSET = 2,   /* references to unset variables stay in the result */
    EXPAND_IGNORE_QUOTES = 4 /* quotes are ordinary characters, as in a here-document */
};

#define EXPAND_TOTAL_MAX ((size_t)128 << 20) /* bytes for all expansions of one Dockerfile */

struct expand_total {
    size_t bytes;
    unsigned line; /* of the current instruction, for the error message */
};

struct expand {
    const struct sw_strs *env; /* "NAME=value"; the last entry for a name wins; borrowed */
    char escape;               /* the Dockerfile's escape character */
    unsigned flags;
    struct expand_total *total;    /* counts each result; NULL for no limit */
    const struct env_index *index; /* of @env; NULL: it is searched */
};

/** expand_total_add() - add @bytes to @total, which may be NULL.
 * Return: 0; SW_E_INVALID if it exceeds EXPAND_TOTAL_MAX. */
[[nodiscard]] int expand_total_add(struct expand_total *total, size_t bytes, struct sw_err *err);

/** expand_word() - expand @s into a single word. Release @out with sw_free().
 * Return: 0; SW_E_INVALID; -ENOMEM. */
[[nodiscard]] int expand_word(const struct expand *x, const char *s, char **out,
                              struct sw_err *err);
/** expand_words() - expand @s, split the result at unquoted whitespace, and append the words to
 * @out.
 * Return: as expand_word(). */
[[nodiscard]] int expand_words(const struct expand *x, const char *s, struct sw_strs *out,
                               struct sw_err *err);

/**
 * instruction_expand() - copy an instruction with its variables expanded
 * @in:  already checked
 * @x:   its flags must be 0
 * @out: must be zeroed; needs instruction_fini() even after a failure
 *
 * Variables are expanded only where Docker expands them. Command lines are left to the shell.
 *
 * Return: 0; SW_E_INVALID; -ENOMEM.
 */
[[nodiscard]] int instruction_expand(const struct instruction *in, const struct expand *x,
                                     struct instruction *out, struct sw_err *err);
/** instruction_copy() - like instruction_expand(), but without expansion. */
void instruction_copy(const struct instruction *in, struct instruction *out);

#endif
