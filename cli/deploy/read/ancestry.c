/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/ancestry.h"

#include <string.h>

#include "cli/deploy/read/record.h"

static bool is_same(const char *a, const char *b)
{
    return *a != '\0' && strncmp(a, b, CHECKOUT_ID_CHARS) == 0;
}

/* Return: the size of @commits if they lack @commit. */
static size_t position(const json_t *commits, const char *commit)
{
    size_t i = 0;

    while (i < json_array_size(commits) && !is_same(js_text(json_array_get(commits, i)), commit))
        i++;
    return i;
}

bool ancestry_has(const struct project_checkout *c, const char *commit)
{
    for (size_t i = 0; i < c->commits.n; i++) {
        if (is_same(c->commits.v[i], commit))
            return true;
    }
    return false;
}

/* Whether the last deploy of @commit came before that of the running revision. */
static bool was_replaced(const json_t *record, const char *commit)
{
    const json_t *revision;
    int64_t last = 0;
    size_t i;

    json_array_foreach(js_get(record, "Revisions"), i, revision)
    {
        if (js_int(revision, "Restores") == 0 && is_same(js_str(revision, "Commit"), commit))
            last = js_int(revision, "Number");
    }
    return last > 0 && last < record_deployed(record);
}

bool ancestry_is_older(const json_t *record, const struct project_checkout *c,
                       enum ancestry_answer git)
{
    SW_CLEANUP(sw_free_ptr) char *running = record_commit(record);
    const json_t *known = js_get(record, "Inputs.Ancestry.Commits");
    const size_t n = json_array_size(known), own = position(known, c->commit);

    if (*running == '\0' || *c->commit == '\0' || ancestry_has(c, running))
        return false;
    if (git != ANCESTRY_UNKNOWN)
        return git == ANCESTRY_OLDER;
    /* After a rollback or a withdrawal, the running commit is not the first. */
    if (position(known, running) < n)
        return own < n && own > position(known, running);
    return was_replaced(record, c->commit);
}

/* A shallow checkout continues its commits with known ones. Return: the index of the first of those. */
static size_t first_inherited(const json_t *known, const struct project_checkout *c)
{
    const json_t *commits = js_get(known, "Commits");
    const char *branch = js_str(known, "Branch");
    const bool is_other_branch =
        *branch != '\0' && *c->branch != '\0' && strcmp(branch, c->branch) != 0;

    for (size_t i = 0; i < json_array_size(commits); i++) {
        if (ancestry_has(c, js_text(json_array_get(commits, i))))
            return i;
    }
    /* Only the order of the deploys connects the two. A job that has come late must not make the newer commit older. */
    return is_other_branch || c->time_s < js_int(known, "Time") ? json_array_size(commits) : 0;
}

json_t *ancestry_remember(const json_t *known, const struct project_checkout *c)
{
    const json_t *earlier = c->is_shallow ? js_get(known, "Commits") : nullptr;
    json_t *commits;

    if (*c->commit == '\0')
        return json_deep_copy(known);
    commits = js_strings(&c->commits);
    for (size_t i = earlier != nullptr ? first_inherited(known, c) : 0;
         i < json_array_size(earlier) && json_array_size(commits) < CHECKOUT_COMMITS_MAX; i++) {
        if (!ancestry_has(c, js_text(json_array_get(earlier, i))))
            js_append_str(commits, js_text(json_array_get(earlier, i)));
    }
    return json_pack("{s:o,s:I,s:o}", "Commits", commits, "Time", (json_int_t)c->time_s, "Branch",
                     js_string(c->branch));
}
