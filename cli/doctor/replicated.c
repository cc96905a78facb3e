/* SPDX-License-Identifier: Apache-2.0
 * replicated.c - the conditions of replicated volumes that are worth a warning, but are no problem. */
#include "cli/doctor/judge.h"

#define LIST "swarm volume ls --all-nodes"

/* A repair of a damaged file system needs no other node. */
static bool waits_for_nodes(const json_t *volume)
{
    return !is_equal(volume, "State", "damaged") &&
           (js_bool(volume, "Frozen") || !is_equal(volume, "Unavailable", ""));
}

bool replicated_waits_for_node(const struct judge *j, const json_t *node)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(js_get(j->facts, "ReplicatedVolumes"), i, volume)
    {
        if (waits_for_nodes(volume) && (is_equal(volume, "Primary.NodeID", js_str(node, "ID")) ||
                                        is_equal(volume, "Standby.NodeID", js_str(node, "ID"))))
            return true;
    }
    return false;
}

static void add(struct judge *j, const struct finding *f, const json_t *volume, const char *detail)
{
    report_add(j, f, NULL, "%s%s%s", js_str(volume, "Name"), detail[0] != '\0' ? ": " : "", detail);
}

void judge_replicated(struct judge *j)
{
    static const struct finding unverified = {
        SEVERITY_WARNING, "volumes", "The copies of a replicated volume have not been compared yet",
        .inspect = LIST
    };
    static const struct finding pinned = { SEVERITY_WARNING, "volumes",
                                           "The tasks of a replicated volume cannot fail over",
                                           .inspect = LIST };
    static const struct finding low = {
        SEVERITY_WARNING, "volumes", "A node with a replicated volume has little free disk space",
        .advice = "Free some space on the volume's nodes, or move the volume.", .inspect = LIST
    };
    const json_t *volume;
    size_t i;

    json_array_foreach(js_get(j->facts, "ReplicatedVolumes"), i, volume)
    {
        if (is_equal(volume, "State", "unverified"))
            add(j, &unverified, volume, js_str(volume, "NextStep"));
        if (is_equal(volume, "State", "pinned"))
            add(j, &pinned, volume, js_str(volume, "NextStep"));
        if (js_bool(volume, "LowDiskSpace"))
            add(j, &low, volume, "");
    }
}
