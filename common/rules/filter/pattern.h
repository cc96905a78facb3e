/* SPDX-License-Identifier: Apache-2.0
 * pattern.h - match untrusted regular expressions on the event loop, with PCRE2. Pure.
 *
 * PCRE2 accepts nearly all of Go's syntax, which Docker's filters have. Unlike Go, it backtracks, so
 * all expressions and texts of one request share a limit of about a tenth of a second. The first
 * error is kept, and nothing matches after it: call sw_patterns_check() before using the results. */
#ifndef SWARM_COMMON_RULES_FILTER_PATTERN_H
#define SWARM_COMMON_RULES_FILTER_PATTERN_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/alloc.h"
#include "common/base/err.h"

#define SW_PATTERN_MAX 256 /* bytes */

struct sw_patterns; /* opaque: the compiled expressions of one request, and its remaining steps */

/** sw_patterns_new() - returned; release with sw_patterns_free(). One thread at a time. */
struct sw_patterns *sw_patterns_new(void);
void sw_patterns_free(struct sw_patterns *p);
SW_DEFINE_CLEANUP(sw_patterns_free, struct sw_patterns *);

/** sw_patterns_match() - whether @expr matches a part of @text. As in Docker, a malformed
 * expression matches nothing. @expr is copied, and compiled only once. */
bool sw_patterns_match(struct sw_patterns *p, const char *expr, const char *text);

/** sw_patterns_check() - whether all results so far are right. Return: 0; SW_E_INVALID if an
 * expression is longer than SW_PATTERN_MAX, has unsupported syntax or has reached a limit. */
[[nodiscard]] int sw_patterns_check(const struct sw_patterns *p, struct sw_err *err);

#endif
