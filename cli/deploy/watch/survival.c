/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/watch/survival.h"

#include <string.h>

#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/render/escape.h"
#include "cli/status/status.h"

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
    const json_t *cause;
    size_t i;

    if (before == nullptr || js_bool(before, "Survives") != js_bool(after, "Survives"))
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

void survival_print(const json_t *result)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *command =
        status_survival(&text, js_get(result, "Survival"), cmd_time(result, "Time"));

    escape_print_line(stdout, "Stack %s.%s%s", sw_buf_str(&text), *command != '\0' ? " Next: " : "",
                      command);
}
