/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/standalone_name.h"

#include <stdio.h>
#include <string.h>

#include "common/base/id.h"
#include "common/base/macro.h"

static bool is_alphanumeric(char c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
}

static bool is_valid(const char *name)
{
    if (!is_alphanumeric(name[0]) || name[1] == '\0')
        return false;
    for (const char *p = name; *p != '\0'; p++)
        if (!is_alphanumeric(*p) && strchr("_.-", *p) == NULL)
            return false;
    return true;
}

int standalone_name_check(const struct ctr_table *table, const char *name, struct sw_err *err)
{
    const struct ctr *ctr;
    struct ctr_info i;

    if (!is_valid(name))
        return sw_err_set(err, SW_E_INVALID,
                          "Invalid container name (%s), only [a-zA-Z0-9][a-zA-Z0-9_.-] are allowed",
                          name);
    ctr = ctr_table_find_by_name(table, name);
    if (ctr == NULL)
        return 0;
    ctr_get_info(ctr, &i);
    return sw_err_set(
        err, SW_E_CONFLICT,
        "Conflict. The container name \"/%s\" is already in use by container \"%s\". "
        "You have to remove (or rename) that container to be able to reuse that name.",
        name, i.id);
}

void standalone_name_make(const struct ctr_table *table, char out[STANDALONE_NAME_MAX])
{
    static const char *const adjectives[] = {
        "amber",  "brisk",  "calm",  "clear", "eager", "early", "fair",  "fresh",
        "gentle", "green",  "keen",  "kind",  "light", "lucky", "merry", "mild",
        "neat",   "nimble", "plain", "proud", "quick", "quiet", "ready", "ripe",
        "sharp",  "silver", "smart", "solid", "sunny", "swift", "warm",  "wise"
    };
    static const char *const nouns[] = {
        "acorn", "badger", "beaver", "birch",   "brook", "cedar",   "cloud",  "clover",
        "crane", "dune",   "falcon", "fern",    "finch", "harbor",  "hazel",  "heron",
        "lark",  "linden", "maple",  "meadow",  "otter", "pebble",  "pine",   "raven",
        "reed",  "river",  "robin",  "sparrow", "stone", "thistle", "willow", "wren"
    };
    uint8_t random[4];

    do {
        int n;

        sw_random(random, sizeof(random));
        n = snprintf(out, STANDALONE_NAME_MAX, "%s_%s",
                     adjectives[random[0] % SW_ARRAY_LEN(adjectives)],
                     nouns[random[1] % SW_ARRAY_LEN(nouns)]);
        if (ctr_table_find_by_name(table, out) != NULL) /* there are only 1024 combinations */
            (void)snprintf(out + n, (size_t)(STANDALONE_NAME_MAX - n), "_%u",
                           random[2] * 256u + random[3]);
    } while (ctr_table_find_by_name(table, out) != NULL);
}
