/* SPDX-License-Identifier: Apache-2.0
 * name_make.c - a name for a service whose user gave none: "quiet_heron". */
#include <stdio.h>

#include "common/base/macro.h"
#include "manager/api/control/names.h"

static const char *const first[] = {
    "amber",   "brave", "brisk", "calm",   "clever", "curious", "eager",  "early",
    "fair",    "fleet", "fond",  "gentle", "glad",   "grand",   "hardy",  "honest",
    "humble",  "keen",  "kind",  "lively", "lucid",  "merry",   "modest", "nimble",
    "patient", "plain", "proud", "quiet",  "ready",  "silver",  "steady", "warm",
};
static const char *const second[] = {
    "alder",   "badger",  "beaver", "birch",  "bison", "cedar",   "crane",  "daisy",
    "eagle",   "falcon",  "fern",   "finch",  "fox",   "hazel",   "heron",  "ibis",
    "juniper", "kestrel", "lark",   "linden", "lynx",  "maple",   "marten", "otter",
    "owl",     "plover",  "raven",  "robin",  "rowan", "sparrow", "swift",  "willow",
};

void name_make(uint32_t random, unsigned attempt, char out[NAME_MADE_MAX])
{
    const char *a = first[random % SW_ARRAY_LEN(first)];
    const char *b = second[random / SW_ARRAY_LEN(first) % SW_ARRAY_LEN(second)];

    if (attempt == 0)
        (void)snprintf(out, NAME_MADE_MAX, "%s_%s", a, b);
    else
        (void)snprintf(out, NAME_MADE_MAX, "%s_%s%u", a, b, random / 1024 % 100000);
}
