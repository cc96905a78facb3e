/* SPDX-License-Identifier: Apache-2.0
 * workload_placement.c - an operator who sets affinities, the strategy and rebalancing. */
#include <string.h>

#include "tests/sim/system/cluster.h"

static void set_label(json_t *labels, const char *key, const char *value)
{
    if (value == NULL)
        (void)json_object_del(labels, key);
    else if (json_object_set_new(labels, key, json_string(value)) < 0)
        sim_fail("cannot set the label %s", key);
}

/* The managers remove the affinities that would form a cycle. */
void workload_choose_placement_labels(json_t *spec)
{
    const struct view_object *o;
    const char *self = json_string_value(json_object_get(spec, "Name"));
    const char *other = NULL;
    json_t *labels;
    uint64_t rule;
    bool rebalance;

    if (json_object_get(json_object_get(spec, "Mode"), "Replicated") == NULL || !sim_chance(35))
        return;
    if (!json_is_object(json_object_get(spec, "Labels")))
        (void)json_object_set_new(spec, "Labels", json_object());
    labels = json_object_get(spec, "Labels");
    if (json_object_get(labels, "swarm.depends-on") != NULL)
        return; /* a move may wait for a dependency forever, which P1 and P3 do not allow for */
    o = workload_pick(VIEW_SERVICE);
    if (o != NULL && view_as_service(o)->s->job_status == NULL && !cluster.plan.calm)
        other = o->name;
    rule = sim_below(6);
    if (rule < 2 && other != NULL && self != NULL && strcmp(other, self) == 0)
        other = NULL; /* an affinity to itself would make all these labels invalid */
    rebalance = sim_chance(70);
    set_label(labels, "swarm.affinity", rule < 2 ? other : NULL);
    set_label(labels, "swarm.anti-affinity", rule == 2 ? other : NULL);
    set_label(labels, "swarm.placement.strategy", !rebalance && sim_chance(50) ? "pack" : NULL);
    set_label(labels, "swarm.rebalance", rebalance ? "true" : "false");
    set_label(labels, "swarm.rebalance.parallelism", sim_chance(50) ? "3" : NULL);
    set_label(labels, "swarm.rebalance.delay", "1s");
}
