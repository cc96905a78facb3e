/* SPDX-License-Identifier: Apache-2.0
 * lint.h - build checks: warnings about valid but questionable Dockerfiles. No I/O.
 *
 * These are BuildKit's checks, under the same names. Only those that need nothing but the
 * Dockerfile are implemented, and they report only certain violations. The directive "#
 * check=skip=NAME,NAME;error=true" is honored. */
#ifndef SWARM_COMMON_DOCKERFILE_LINT_H
#define SWARM_COMMON_DOCKERFILE_LINT_H

#include "common/dockerfile/dockerfile.h"

/** lint_note() - receives one warning (borrowed), such as "FromAsCasing: 'as' and 'FROM' keywords'
 * casing do not match (line 1)". */
typedef void lint_note(void *arg, const char *text, unsigned line);

/** dockerfile_lint() - @file must have passed dockerfile_check().
 * Return: 0; SW_E_INVALID if there are warnings and the file has "error=true"; -ENOMEM. */
[[nodiscard]] int dockerfile_lint(const struct dockerfile *file, lint_note *note, void *arg,
                                  struct sw_err *err);

#endif
