/* SPDX-License-Identifier: Apache-2.0
 *
 * Each random choice is a statement of its own, because compilers evaluate arguments in different
 * orders. */
#include "tests/sim/system/combination/spec.h"

#include <string.h>

#include "tests/sim/system/cluster.h"

static unsigned revisions;

/* @value: owned; NULL removes the member. */
static void set(json_t *object, const char *key, json_t *value)
{
    if (value == NULL)
        (void)json_object_del(object, key);
    else if (json_object_set_new(object, key, value) < 0)
        sim_fail("cannot set %s in a specification", key);
}

/* Return: @value with a probability of @percent, and otherwise NULL after releasing it. */
static json_t *maybe(unsigned percent, json_t *value)
{
    if (sim_chance(percent))
        return value;
    json_decref(value);
    return NULL;
}

static json_t *number_text(int low, int high, const char *unit)
{
    return json_sprintf("%d%s", (int)sim_between(low, high), unit);
}

static json_t *labels_of(const json_t *spec)
{
    return json_object_get(spec, "Labels");
}

static json_t *task_of(const json_t *spec)
{
    return json_object_get(spec, "TaskTemplate");
}

static json_t *container_of(const json_t *spec)
{
    return json_object_get(task_of(spec), "ContainerSpec");
}

static json_t *mode_of(const json_t *spec, const char *mode)
{
    return json_object_get(json_object_get(spec, "Mode"), mode);
}

static bool is_job(const json_t *spec)
{
    return mode_of(spec, "ReplicatedJob") != NULL || mode_of(spec, "GlobalJob") != NULL;
}

const char *spec_name(const json_t *spec)
{
    return json_string_value(json_object_get(spec, "Name"));
}

static void remove_labels(json_t *spec, const char *prefix)
{
    const char *key;
    json_t *value;
    void *next;

    json_object_foreach_safe(labels_of(spec), next, key, value)
    {
        if (strncmp(key, prefix, strlen(prefix)) == 0)
            set(labels_of(spec), key, NULL);
    }
}

/* ---- groups of settings ---------------------------------------------------------------------- */

static json_t *random_update_config(const char *failure_action)
{
    json_t *config = json_pack("{s:s}", "FailureAction", failure_action);

    set(config, "Parallelism", json_integer(sim_chance(50) ? 1 : sim_between(0, 3)));
    set(config, "Delay", maybe(40, json_integer(sim_between(0, SIM_S(2)))));
    set(config, "Monitor", json_integer(sim_between(SIM_S(1), SIM_S(5))));
    set(config, "Order", json_string(SIM_PICK("stop-first", "start-first")));
    set(config, "MaxFailureRatio", maybe(15, json_real(0.5)));
    return config;
}

static bool is_start_first(const json_t *spec, const char *config)
{
    const char *order = json_string_value(json_object_get(json_object_get(spec, config), "Order"));

    return order != NULL && strcmp(order, "start-first") == 0;
}

static void choose_update(json_t *spec)
{
    if (is_job(spec))
        return;
    set(spec, "UpdateConfig",
        maybe(90, random_update_config(SIM_PICK("rollback", "rollback", "pause", "continue"))));
    set(spec, "RollbackConfig", maybe(50, random_update_config(SIM_PICK("pause", "continue"))));
    if (json_object_get(labels_of(spec), "swarm.exclusive.lease") == NULL)
        set(labels_of(spec), "swarm.exclusive",
            is_start_first(spec, "UpdateConfig") || is_start_first(spec, "RollbackConfig")
                ? json_string("false")
                : NULL);
    set(labels_of(spec), "swarm.update.pause-after", maybe(30, number_text(1, 2, "")));
    set(labels_of(spec), "swarm.update.deadline", maybe(20, number_text(5, 30, "s")));
}

/* The attempts of a job are limited, because a run that fails would otherwise never end. */
static void choose_restart(json_t *spec)
{
    json_t *policy = json_object();

    set(policy, "Condition", json_string(SIM_PICK("any", "any", "any", "on-failure", "none")));
    set(policy, "Delay", json_integer(sim_between(SIM_S(1), SIM_S(5))));
    set(policy, "MaxAttempts", maybe(is_job(spec) ? 100 : 20, json_integer(sim_between(1, 2))));
    set(task_of(spec), "RestartPolicy", maybe(50, policy));
}

static void choose_health_check(json_t *spec)
{
    set(container_of(spec), "Healthcheck", maybe(40, json_pack("{s:[s,s]}", "Test", "CMD", "ok")));
}

/* The nodes have 2 to 6 CPUs. */
static void choose_reservation(json_t *spec)
{
    json_int_t nano_cpus = sim_between(1, 6) * 500000000;

    set(task_of(spec), "Resources",
        maybe(35, json_pack("{s:{s:I}}", "Reservations", "NanoCPUs", nano_cpus)));
}

static void choose_volume(json_t *spec)
{
    set(container_of(spec), "Mounts",
        maybe(20, json_pack("[{s:s,s:s,s:s,s:{s:{s:s}}}]", "Type", "volume", "Source",
                            spec_name(spec), "Target", "/data", "VolumeOptions", "DriverConfig",
                            "Name", VOLUME_PLUGIN)));
}

static void choose_placement(json_t *spec)
{
    if (mode_of(spec, "Replicated") == NULL)
        return;
    set(task_of(spec), "Placement",
        maybe(30, json_pack("{s:i}", "MaxReplicas", (int)sim_between(1, 2))));
    set(labels_of(spec), "swarm.rebalance", maybe(20, json_string("true")));
    set(labels_of(spec), "swarm.rebalance.delay",
        json_object_get(labels_of(spec), "swarm.rebalance") != NULL ? json_string("2s") : NULL);
}

static void choose_autoscaling(json_t *spec)
{
    json_t *labels = labels_of(spec);

    remove_labels(spec, "swarm.autoscale");
    if (mode_of(spec, "Replicated") == NULL || !sim_chance(30))
        return;
    set(labels, "swarm.autoscale.min", number_text(1, 3, ""));
    set(labels, "swarm.autoscale.max", number_text(3, 14, ""));
    /* With a limit per node, the running replicas can then be fewer than the tolerance of 10 %. */
    if (json_object_get(task_of(spec), "Placement") != NULL)
        set(labels, "swarm.autoscale.max", json_string("40"));
    set(labels, "swarm.autoscale.up-window", number_text(3, 5, "s"));
    set(labels, "swarm.autoscale.window", number_text(5, 10, "s"));
    if (sim_chance(50))
        set(labels, "swarm.autoscale.cpu", json_sprintf("%g", SPEC_CPU_TARGET));
    else
        set(labels, "swarm.autoscale.memory", json_sprintf("%d", SPEC_MEMORY_TARGET));
}

static void choose_schedule(json_t *spec)
{
    json_t *labels = labels_of(spec);

    if (!is_job(spec) || !sim_chance(80))
        return; /* a schedule cannot be removed */
    remove_labels(spec, "swarm.cron");
    set(labels, "swarm.cron", json_sprintf("*/%s * * * * *", SIM_PICK("10", "15", "20")));
    set(labels, "swarm.cron.overlap", maybe(60, json_string(SIM_PICK("wait", "replace", "allow"))));
    set(labels, "swarm.cron.deadline", maybe(25, number_text(3, 8, "s")));
    set(labels, "swarm.cron.timeout", maybe(40, number_text(8, 30, "s")));
    set(labels, "swarm.cron.history", maybe(50, number_text(1, 3, "")));
}

static void choose_relations(json_t *spec, const json_t *earlier)
{
    json_t *labels = labels_of(spec);
    const json_t *other = json_array_get(earlier, sim_below(json_array_size(earlier) + 1));
    const char *condition = is_job(other) ? "completed" : SIM_PICK("healthy", "started");
    const uint64_t rule = sim_below(8);

    set(labels, "swarm.depends-on",
        other != NULL ? maybe(30, json_sprintf("%s:%s", spec_name(other), condition)) : NULL);
    set(labels, "swarm.affinity", NULL);
    set(labels, "swarm.anti-affinity", NULL);
    if (mode_of(spec, "Replicated") == NULL)
        return;
    if (rule == 0)
        set(labels, "swarm.anti-affinity", json_string(spec_name(spec)));
    else if (rule <= 3 && other != NULL && !is_job(other))
        set(labels, rule == 1 ? "swarm.anti-affinity" : "swarm.affinity",
            json_string(spec_name(other)));
}

static void (*const groups[])(json_t *spec) = {
    choose_update, choose_restart,   choose_health_check, choose_reservation,
    choose_volume, choose_placement, choose_autoscaling,  choose_schedule,
};

/* ---- whole specifications -------------------------------------------------------------------- */

static void next_revision(json_t *spec)
{
    set(labels_of(spec), SPEC_REVISION, json_sprintf("%u", ++revisions));
}

void spec_change_setting(json_t *spec, const json_t *earlier)
{
    uint64_t group = sim_below(SW_ARRAY_LEN(groups) + 1);

    if (group < SW_ARRAY_LEN(groups))
        groups[group](spec);
    else
        choose_relations(spec, earlier);
    next_revision(spec);
}

/* See containers.c for the names. */
void spec_change_image(json_t *spec, bool good)
{
    const char *name;

    if (is_job(spec))
        name = good ? "finishes" : SIM_PICK("always-crashes", "always-missing", "always-hangs");
    else if (good)
        name = SIM_PICK("stable", "stable", "slow");
    else
        name = SIM_PICK("always-crashes", "always-missing", "always-unhealthy");
    next_revision(spec);
    set(container_of(spec), "Image", json_sprintf("%s:%u", name, revisions));
}

void spec_scale(json_t *spec)
{
    if (mode_of(spec, "Replicated") != NULL)
        set(mode_of(spec, "Replicated"), "Replicas",
            json_integer(sim_chance(5) ? 0 : sim_between(1, 7)));
}

json_t *spec_new(const json_t *earlier)
{
    const char *mode =
        sim_chance(55) ? "Replicated" : SIM_PICK("Global", "ReplicatedJob", "GlobalJob");
    const bool exclusive = sim_chance(15);
    json_t *name =
        json_sprintf("%s%zu", exclusive ? EXCLUSIVE_SERVICE : "app", json_array_size(earlier));
    json_t *spec = json_pack("{s:o,s:{},s:{s:{}},s:{s:{}}}", "Name", name, "Labels", "TaskTemplate",
                             "ContainerSpec", "Mode", mode);
    json_t *job = mode_of(spec, "ReplicatedJob");

    if (exclusive) {
        set(labels_of(spec), "swarm.exclusive", json_string("true"));
        set(labels_of(spec), "swarm.exclusive.lease", number_text(6, 15, "s"));
    }
    if (job != NULL) {
        set(job, "MaxConcurrent", json_integer(sim_between(1, 2)));
        set(job, "TotalCompletions", json_integer(sim_between(1, 3)));
    }
    spec_scale(spec);
    for (size_t i = 0; i < SW_ARRAY_LEN(groups); i++)
        groups[i](spec);
    choose_relations(spec, earlier);
    spec_change_image(spec, true);
    return spec;
}
