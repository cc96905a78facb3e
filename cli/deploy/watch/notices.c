/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/watch/notices.h"

#include <string.h>

#include "cli/client/concurrent/prefetch.h"
#include "cli/render/escape.h"
#include "cli/stackfile/compose.h"
#include "common/rules/service/project_files.h"

static char *tasks_url(const struct deploy_cluster *cluster)
{
    struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *label = cli_printf(STACK_LABEL "=%s", cluster->command->stack);
    json_auto_t *filters = json_object();

    filters_set(filters, "label", label);
    sw_buf_puts(&url, "/tasks");
    url_filters(&url, filters);
    return cli_take(&url);
}

void notices_prefetch(const struct deploy_cluster *cluster)
{
    SW_CLEANUP(sw_free_ptr) char *url = tasks_url(cluster);

    client_prefetch(cluster->client, url);
}

json_t *notices_read(const struct deploy_cluster *cluster)
{
    json_t *notices = json_object();
    SW_CLEANUP(sw_free_ptr) char *url = tasks_url(cluster);
    json_auto_t *tasks = NULL;
    struct sw_err ignored;
    const json_t *task;
    size_t i;

    if (cli_get(cluster->command->cli, url, &tasks, &ignored) < 0)
        return notices;
    json_array_foreach(tasks, i, task)
    {
        const char *text = strstr(js_str(task, "Status.Message"), SW_PROJECT_KEPT_NOTICE);

        if (text != NULL)
            json_object_set_new(notices, js_str(task, "ID"), json_string(text));
    }
    return notices;
}

void notices_print(const struct deploy_cluster *cluster, const json_t *before)
{
    json_auto_t *notices = notices_read(cluster);
    const json_t *value;
    const char *id;

    fflush(stdout);
    json_object_foreach(notices, id, value)
    {
        for (const char *p = json_string_value(value); p != NULL;) {
            const char *begin = p + strlen(SW_PROJECT_KEPT_NOTICE);
            SW_CLEANUP(sw_free_ptr) char *text = NULL;

            p = strstr(begin, SW_PROJECT_KEPT_NOTICE);
            text = sw_strndup(begin, p != NULL ? (size_t)(p - begin) : strlen(begin));
            if (strstr(js_str(before, id), text) == NULL)
                escape_print_line(stderr, "WARNING: %s", text);
        }
    }
}
