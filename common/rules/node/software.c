/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/node/software.h"

#include <stdlib.h>

static bool begins_with_digit(const char *text)
{
    return *text >= '0' && *text <= '9';
}

static unsigned long take_number(const char **text)
{
    unsigned long number;
    char *end;

    if (!begins_with_digit(*text))
        return 0;
    number = strtoul(*text, &end, 10);
    *text = end + (*end == '.');
    return number;
}

bool sw_version_is_older(const char *version, const char *than)
{
    if (!begins_with_digit(version))
        return false;
    while (begins_with_digit(than)) {
        const unsigned long has = take_number(&version);
        const unsigned long needs = take_number(&than);

        if (has != needs)
            return has < needs;
    }
    return false;
}
