/* SPDX-License-Identifier: Apache-2.0
 * jobs.c - scheduled jobs whose runs fail or are skipped. */
#include "cli/doctor/judge.h"

static void report_member(struct judge *j, const json_t *service, const char *member,
                          const char *summary)
{
    const char *name = js_str(service, "Spec.Name");
    SW_CLEANUP(sw_free_ptr)
    char *command = cli_printf("swarm service runs %s", is_word(name) ? name : "SERVICE");
    const struct finding f = { SEVERITY_WARNING, "jobs", summary, .inspect = command };

    if (js_get(service, member) != NULL)
        report_add(j, &f, NULL, "%s: %s", name, js_str(service, member));
}

void judge_jobs(struct judge *j)
{
    json_t *service;
    size_t i;

    json_array_foreach(js_get(j->facts, "Services"), i, service)
    {
        report_member(j, service, "ServiceStatus.RunFailed",
                      "The last run of a scheduled job failed");
        report_member(j, service, "ServiceStatus.RunSkipped", "A scheduled job skips its runs");
    }
}
