/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/record.h"

#include <string.h>

static const json_t *find_revision(const json_t *record, int64_t number)
{
    const json_t *revision;
    size_t i;

    json_array_foreach(js_get(record, "Revisions"), i, revision)
    {
        if (js_int(revision, "Number") == number)
            return revision;
    }
    return nullptr;
}

char *record_commit(const json_t *record)
{
    const json_t *running = find_revision(record, js_int(record, "Revision"));
    const char *commit = js_str(running != nullptr ? running : record, "Commit");

    return cli_strndup(commit, strcspn(commit, "-"));
}

int64_t record_deployed(const json_t *record)
{
    int64_t number = js_int(record, "Revision"), restored;

    while ((restored = js_int(find_revision(record, number), "Restores")) > 0 && restored < number)
        number = restored;
    return number;
}

bool record_is_withdrawn(const json_t *record)
{
    return js_is(record, "State", "withdrawing") || js_is(record, "State", "withdrawn") ||
           js_get(record, "Failure.Withdrawal") != nullptr;
}
