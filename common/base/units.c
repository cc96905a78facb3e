/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/units.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

int sw_size_parse(const char *s, int64_t *bytes)
{
    static const char units[] = "bkmgtp";
    char *end;
    long double v = strtold(s, &end); /* a double would round integers above 2^53 */
    const char *unit;

    if (end == s)
        return -EINVAL;
    end += *end == ' ';
    unit = *end != '\0' ? strchr(units, tolower((unsigned char)*end)) : NULL;
    if (unit != NULL) {
        v *= (long double)(INT64_C(1) << 10 * (unit - units));
        end++;
        end += unit > units && (*end == 'i' || *end == 'I');
        end += *end == 'b' || *end == 'B';
    }
    if (*end != '\0')
        return -EINVAL;
    if (!(v >= 0 && v < 0x1p63L)) { /* also true for NaN */
        *bytes = v > 0 ? INT64_MAX : 0;
        return -ERANGE;
    }
    *bytes = (int64_t)v;
    return 0;
}
