/* SPDX-License-Identifier: Apache-2.0
 * substitute.h - evaluate ${x:-word} and similar forms. Private to this module. */
#ifndef SWARM_COMMON_DOCKERFILE_SUBSTITUTE_H
#define SWARM_COMMON_DOCKERFILE_SUBSTITUTE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define EXPANDED_MAX ((size_t)1 << 20) /* limit in bytes on an expanded word or here-document */

struct substitute { /* all borrowed */
    const char *name;
    size_t name_len;
    const char *value;   /* NULL: not set */
    char how;            /* the operator: "-", "+", "?", "#", "%", "/", or "}" for none */
    bool colon;          /* treat an empty value as unset */
    bool all;            /* "/": replace every match, not just the first */
    const char *pattern; /* for "/" only */
    const char *word;
    struct sw_buf *out; /* appended to */
};

/** substitute() - append the result to @s->out, stopping once that exceeds EXPANDED_MAX.
 * Return: 0; SW_E_INVALID, for example "x: is not allowed to be unset". */
[[nodiscard]] int substitute(const struct substitute *s, struct sw_err *err);

#endif
