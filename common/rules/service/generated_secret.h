/* SPDX-License-Identifier: Apache-2.0
 * generated_secret.h - the options of the secret driver "generate". Pure; any thread.
 *
 * A driver is the only kind of secret without content that Docker's loader of stack files passes on. */
#ifndef SWARM_COMMON_RULES_SERVICE_GENERATED_SECRET_H
#define SWARM_COMMON_RULES_SERVICE_GENERATED_SECRET_H

#include <stdint.h>

#include "common/base/err.h"

#define SW_GENERATE_DRIVER "generate"
/* The refusal of a deploy that has content for such a secret; takes its name. */
#define SW_GENERATE_NOT_REPLACED                                                                   \
    "secret %s was generated, so a deploy does not replace it: use \"swarm secret update\" with "  \
    "the new content first"

struct sw_generate {
    uint32_t length;      /* in characters */
    const char *charset;  /* its name; static */
    const char *alphabet; /* its characters; static */
};

/** sw_generate_default() - the options of a secret that sets none: 32 alphanumeric characters. */
struct sw_generate sw_generate_default(void);

/** sw_generate_set() - apply one option of the driver to @g: "length" (8 to 1024) or "charset"
 * ("alphanumeric" or "hex").
 * Return: 0; SW_E_INVALID for an unknown @key or an invalid @value. */
[[nodiscard]] int sw_generate_set(struct sw_generate *g, const char *key, const char *value,
                                  struct sw_err *err);

#endif
