/* SPDX-License-Identifier: Apache-2.0
 * volumes.c - services that have left their data or wait for it, and drains that cannot move it. */
#include "cli/doctor/judge.h"

static void judge_service(struct judge *j, const json_t *service)
{
    const char *name = js_str(service, "Spec.Name");
    const char *wait = js_str(service, "ServiceStatus.VolumeWait");
    SW_CLEANUP(sw_free_ptr)
    char *why = cli_printf("swarm service why %s", is_word(name) ? name : "SERVICE");
    const struct finding diverged = {
        SEVERITY_ERROR, "volumes", "A service has left data behind",
        .advice = "Decide which copy counts. \"swarm volume use\" neither merges nor deletes data.",
        .inspect = why
    };
    const struct finding waiting = { SEVERITY_ERROR, "volumes", "A task is waiting for its volume",
                                     .inspect = why };

    if (!is_equal(service, "ServiceStatus.VolumeDiverged", ""))
        report_add(j, &diverged, NULL, "%s: %s", name,
                   js_str(service, "ServiceStatus.VolumeDiverged"));
    if (wait[0] != '\0' && !replicated_explains_wait(j, wait))
        report_add(j, &waiting, NULL, "%s: %s", name, wait);
}

void judge_volumes(struct judge *j)
{
    static const struct finding drain = {
        SEVERITY_WARNING,
        "volumes",
        "A drain cannot move a volume",
        .advice = "The volume and its tasks stay on the node, and the move is retried. Remove the "
                  "cause, or make the node active again.",
        .inspect = "swarm volume moves",
        .on_manager = true
    };
    json_t *item;
    size_t i;

    json_array_foreach(js_get(j->facts, "Services"), i, item) judge_service(j, item);
    json_array_foreach(js_get(j->facts, "ReplicatedVolumes"), i, item) judge_replicated(j, item);
    json_array_foreach(j->nodes, i, item)
    {
        if (!is_equal(item, "Status.DrainError", ""))
            report_add(j, &drain, item, "%s", js_str(item, "Status.DrainError"));
    }
}
