/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/plugin_name.h"

#include <string.h>
#include <strings.h>

#define DEFAULT_TAG    ":latest"
#define ALNUM          "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define NAME_CHARS_MAX 255

bool sw_driver_is_plugin(const char *name)
{
    return name != NULL && name[0] != '\0' && strcasecmp(name, "local") != 0;
}

static size_t length_without_default_tag(const char *name)
{
    const char *tag = strrchr(name, ':');

    return tag != NULL && strcmp(tag, DEFAULT_TAG) == 0 ? (size_t)(tag - name) : strlen(name);
}

bool sw_plugin_name_equal(const char *a, const char *b)
{
    const size_t n = length_without_default_tag(a);

    return n == length_without_default_tag(b) && memcmp(a, b, n) == 0;
}

bool sw_plugin_name_is_valid(const char *name)
{
    const size_t n = strspn(name, ALNUM "_.-:/@[]");

    return strspn(name, ALNUM) > 0 && name[n] == '\0' && n <= NAME_CHARS_MAX;
}
