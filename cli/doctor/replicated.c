/* SPDX-License-Identifier: Apache-2.0
 * replicated.c - advice about replicated volumes: which wait for a node, and which have little room to grow. */
#include "cli/doctor/judge.h"

#define LIST "swarm volume ls --all-nodes"

/* A repair of a damaged file system needs no other node. */
static bool waits_for_nodes(const json_t *volume)
{
    return !js_is(volume, "State", "damaged") &&
           (js_bool(volume, "Frozen") || !js_is(volume, "Unavailable", ""));
}

bool replicated_waits_for_node(const struct judge *j, const json_t *node)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(js_get(j->facts, "ReplicatedVolumes"), i, volume)
    {
        if (waits_for_nodes(volume) && (js_is(volume, "Primary.NodeID", js_str(node, "ID")) ||
                                        js_is(volume, "Standby.NodeID", js_str(node, "ID"))))
            return true;
    }
    return false;
}

void judge_replicated(struct judge *j)
{
    static const struct finding low = {
        SEVERITY_WARNING, "volumes", "A node with a replicated volume has little free disk space",
        .advice = "Free some space on the volume's nodes, or move the volume.", .inspect = LIST
    };
    const json_t *volume;
    size_t i;

    json_array_foreach(js_get(j->facts, "ReplicatedVolumes"), i, volume)
    {
        if (js_bool(volume, "LowDiskSpace"))
            report_add(j, &low, NULL, "%s", js_str(volume, "Name"));
    }
}
