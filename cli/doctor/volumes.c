/* SPDX-License-Identifier: Apache-2.0
 * volumes.c - services that have left their data or wait for it, and drains that cannot move it. */
#include "cli/doctor/judge.h"

static void judge_service(struct judge *j, const json_t *service)
{
    const char *name = js_str(service, "Spec.Name");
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
    if (!is_equal(service, "ServiceStatus.VolumeWait", ""))
        report_add(j, &waiting, NULL, "%s: %s", name, js_str(service, "ServiceStatus.VolumeWait"));
}

static void judge_replicated(struct judge *j, const json_t *volume)
{
    static const struct finding unavailable = { SEVERITY_ERROR, "volumes",
                                                "A replicated volume is not available",
                                                .inspect = "swarm volume ls --all-nodes" };
    static const struct finding degraded = { SEVERITY_WARNING, "volumes",
                                             "A replicated volume has only one current copy",
                                             .inspect = "swarm volume ls --all-nodes" };
    static const struct finding full = { SEVERITY_WARNING, "volumes",
                                         "A replicated volume is nearly full",
                                         .advice = "Enlarge it with \"swarm volume resize\"." };
    static const struct finding low = {
        SEVERITY_WARNING, "volumes", "A node with a replicated volume has little free disk space",
        .advice = "Free some space on the volume's nodes, or move the volume.",
        .inspect = "swarm volume ls --all-nodes"
    };
    const char *name = js_str(volume, "Name");

    if (js_bool(volume, "Frozen"))
        report_add(j, &unavailable, NULL, "%s: its writes are frozen", name);
    else if (!is_equal(volume, "Unavailable", ""))
        report_add(j, &unavailable, NULL, "%s: %s", name, js_str(volume, "Unavailable"));
    else if (!is_equal(volume, "Degraded", ""))
        report_add(j, &degraded, NULL, "%s: %s", name, js_str(volume, "Degraded"));
    if (js_bool(volume, "NearlyFull"))
        report_add(j, &full, NULL, "%s", name);
    if (js_bool(volume, "LowDiskSpace"))
        report_add(j, &low, NULL, "%s", name);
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
