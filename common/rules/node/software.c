/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/node/software.h"

#include <string.h>

#include "common/base/parse.h"

static bool begins_with_digit(const char *text)
{
    return *text >= '0' && *text <= '9';
}

/* A number that is absent or too large ends the version. */
static uint64_t take_number(const char **text)
{
    uint64_t number = 0;

    if (begins_with_digit(*text) && sw_uint_scan(text, 10, &number) == 0)
        *text += **text == '.';
    else
        *text = "";
    return number;
}

bool sw_version_is_older(const char *version, const char *than)
{
    if (!begins_with_digit(version))
        return false;
    while (begins_with_digit(than)) {
        const uint64_t has = take_number(&version);
        const uint64_t needs = take_number(&than);

        if (has != needs)
            return has < needs;
    }
    return false;
}

bool sw_kernel_is_rhel(const char *release)
{
    const char *tag = strstr(release, ".el");

    return tag != NULL && begins_with_digit(tag + strlen(".el")) && strstr(tag, "elrepo") == NULL &&
           strstr(tag, "uek") == NULL;
}
