/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/watch/survival.h"

#include <string.h>

#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/render/escape.h"
#include "cli/status/status.h"
#include "common/base/map.h"

/* The watch of a request that is done ends at once. Return: NULL if there is nothing to compare with. */
static char *url_of(const struct deploy_cluster *cluster)
{
    const struct args *args = cluster->command->args;
    SW_CLEANUP(sw_free_ptr)
    char *query =
        cli_printf("/watch?serial=%lld&survival=1", (long long)js_int(cluster->record, "Serial"));
    struct sw_buf url = SW_BUF_INIT;

    if (!js_is(cluster->record, "State", "done") || !verdict_is_requested(args) ||
        args_bool(args, "quiet") || args_set(args, "replicate"))
        return nullptr;
    url_path(&url, "/stacks/", cluster->command->stack, query);
    return cli_take(&url);
}

void survival_prefetch(const struct deploy_cluster *cluster)
{
    SW_CLEANUP(sw_free_ptr) char *url = url_of(cluster);

    if (url != nullptr)
        client_prefetch(cluster->client, url);
}

json_t *survival_read(const struct deploy_cluster *cluster)
{
    SW_CLEANUP(sw_free_ptr) char *url = url_of(cluster);
    SW_CLEANUP(sw_buf_fini) struct sw_buf lines = SW_BUF_INIT;
    json_auto_t *result = nullptr;
    struct sw_err ignored; /* the deploy then prints the line */
    const char *text;
    size_t start;

    if (url == nullptr || client_raw(cluster->client, url, &lines, &ignored) < 0 || lines.len == 0)
        return nullptr;
    text = sw_buf_str(&lines);
    for (start = lines.len - 1; start > 0 && text[start - 1] != '\n';)
        start--;
    result = json_loads(text + start, 0, nullptr);
    if (js_bool(cluster->record, "Replicate") && !js_bool(result, "Survival.Survives"))
        return nullptr;
    return json_incref(js_get(result, "Survival"));
}

char *survival_note_ties(const struct deploy_cluster *cluster, json_t *survival)
{
    const char *known = js_str(cluster->record, "Inputs.Ties");
    json_auto_t *named = json_array();
    char *digest;
    uint64_t sum = 0;
    json_t *tie;
    size_t i;

    if (survival == nullptr)
        return *known != '\0' ? cli_strdup(known) : nullptr;
    json_array_foreach(js_get(survival, "Ties"), i, tie)
    {
        SW_CLEANUP(sw_free_ptr)
        char *text = cli_printf("%s %s", js_str(tie, "Service"), js_str(tie, "Path"));

        if (js_bool(tie, "Named")) /* it has tied its service from the first task */
            json_array_append(named, tie);
        else
            sum += sw_hash_bytes(text, strlen(text));
    }
    if (sum == 0)
        return nullptr;
    digest = cli_printf("%016llx", (unsigned long long)sum);
    if (strcmp(digest, known) != 0)
        json_object_set(survival, "Ties", named);
    return digest;
}

/* Return: the elements of "Ties" that only @after has; release with json_decref(). */
static json_t *new_ties(const json_t *before, const json_t *after)
{
    json_t *ties = json_array(), *tie;
    size_t i;

    json_array_foreach(js_get(after, "Ties"), i, tie)
    {
        bool is_new = true;

        for (size_t k = 0; is_new && k < js_len(before, "Ties"); k++)
            is_new = !json_equal(tie, json_array_get(js_get(before, "Ties"), k));
        if (is_new)
            json_array_append(ties, tie);
    }
    return ties;
}

static bool has_cause(const json_t *survival, const json_t *cause)
{
    for (size_t i = 0; i < js_len(survival, "Causes"); i++) {
        if (js_is(json_array_get(js_get(survival, "Causes"), i), "Text", js_str(cause, "Text")))
            return true;
    }
    return false;
}

bool survival_is_news(const json_t *before, const json_t *after)
{
    json_auto_t *ties = new_ties(before, after);
    const json_t *cause;
    size_t i;

    if (before == nullptr || json_array_size(ties) > 0 ||
        js_bool(before, "Survives") != js_bool(after, "Survives"))
        return true;
    if (js_bool(after, "Survives"))
        return !json_equal(js_get(before, "Unwritten"), js_get(after, "Unwritten"));
    /* A new image is on one node for a moment after each build, and the line names only the first cause. */
    json_array_foreach(js_get(after, "Causes"), i, cause)
    {
        if (!has_cause(before, cause) && (i == 0 || !js_is(cause, "Kind", "image")))
            return true;
    }
    return false;
}

static void print_new_ties(const json_t *before, const json_t *after)
{
    static constexpr size_t TIES_SHOWN = 4;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *ties = new_ties(before, after);

    status_ties(&text, ties, TIES_SHOWN);
    if (text.len > 0)
        escape_print_line(stdout, "%s.", sw_buf_str(&text));
}

void survival_print(const json_t *before, const json_t *result)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *command =
        status_survival(&text, js_get(result, "Survival"), cmd_time(result, "Time"));

    print_new_ties(before, js_get(result, "Survival"));
    escape_print_line(stdout, "Stack %s.%s%s", sw_buf_str(&text), *command != '\0' ? " Next: " : "",
                      command);
}
