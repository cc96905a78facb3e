/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/archive.h"

#include <string.h>

#include "common/base/macro.h"

bool sw_is_archive(const void *head, size_t len)
{
    static const struct {
        const char *magic;
        size_t n, at;
    } known[] = { { "\x1f\x8b", 2, 0 },
                  { "BZh", 3, 0 },
                  { "\xfd"
                    "7zXZ",
                    5, 0 },
                  { "\x28\xb5\x2f\xfd", 4, 0 },
                  { "ustar", 5, 257 } };

    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        if (len >= known[i].at + known[i].n &&
            memcmp((const char *)head + known[i].at, known[i].magic, known[i].n) == 0)
            return true;
    }
    return false;
}
