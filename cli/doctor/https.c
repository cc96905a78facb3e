/* SPDX-License-Identifier: Apache-2.0
 * https.c - proxies that do not run, and routes that do not work. */
#include <string.h>

#include "cli/doctor/judge.h"

static void judge_proxies(struct judge *j)
{
    const struct finding failed = { SEVERITY_WARNING, "https", "An HTTPS proxy cannot start",
                                    .inspect = "swarm https status" };
    const struct finding few = { SEVERITY_WARNING, "https", "Too few nodes can run the HTTPS proxy",
                                 .inspect = "swarm https status" };
    json_t *item;
    size_t i;

    json_array_foreach(js_get(j->facts, "HTTPS.Proxies"), i, item)
    {
        if (strcmp(js_str(item, "State"), "failed") == 0)
            report_add(j, &failed, NULL, "%s: %s", js_str(item, "Hostname"), js_str(item, "Error"));
    }
    json_array_foreach(js_get(j->facts, "HTTPS.Warnings"), i, item)
        report_add(j, &few, NULL, "%s", js_text(item));
}

void judge_https(struct judge *j)
{
    const struct finding f = { SEVERITY_WARNING, "https", "A route has a problem",
                               .inspect = "swarm route ls" };
    json_t *route;
    size_t i;

    judge_proxies(j);
    json_array_foreach(js_get(j->facts, "Routes"), i, route)
    {
        bool is_stopped =
            strcmp(js_str(route, "Cause"), "tasks") == 0 && js_int(route, "DesiredTasks") == 0;

        if (js_get(route, "Problem") != NULL && !is_stopped)
            report_add(j, &f, NULL, "%s of %s: %s", js_str(route, "Name"),
                       js_str(route, "ServiceName"), js_str(route, "Problem"));
    }
}
