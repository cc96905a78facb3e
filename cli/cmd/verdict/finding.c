/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/finding.h"

#include <stdarg.h>
#include <stdio.h>

enum finding_state finding_set(struct finding *f, enum finding_state state, const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(f->text, sizeof(f->text), fmt, ap);
    va_end(ap);
    f->state = state;
    return state;
}

bool finding_lasts(int64_t *since_ns, bool condition, int64_t now_ns, int64_t length_ns)
{
    if (!condition)
        *since_ns = 0;
    else if (*since_ns == 0)
        *since_ns = now_ns;
    return condition && now_ns - *since_ns >= length_ns;
}
