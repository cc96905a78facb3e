// uses: swarm_rules
/* SPDX-License-Identifier: Apache-2.0
 * Regular expressions of filters. The input is an expression, a space, and the text to match. */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/rules/filter/pattern.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_patterns_free_ptr) struct sw_patterns *p = sw_patterns_new();
    SW_CLEANUP(sw_free_ptr) char *expr = sw_strndup((const char *)data, size);
    char *text = expr + strcspn(expr, " ");
    struct sw_err err;
    bool first;

    if (*text == ' ')
        *text++ = '\0';
    first = sw_patterns_match(p, expr, text);
    if (first && sw_patterns_check(p, &err) < 0)
        abort();
    if (sw_patterns_match(p, expr, text) != first && sw_patterns_check(p, &err) == 0)
        abort();
    return 0;
}
