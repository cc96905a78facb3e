/* SPDX-License-Identifier: Apache-2.0
 * replicated.c - the state of each replicated volume. A leader of an earlier release sends only Frozen,
 * Unavailable and Degraded, with a State that does not say whether the volume works. */
#include <string.h>

#include "cli/doctor/judge.h"
#include "common/rules/task_status.h"

#define LIST "swarm volume ls --all-nodes"

static const char *text_or(const json_t *volume, const char *member, const char *otherwise)
{
    return is_equal(volume, member, "") ? otherwise : js_str(volume, member);
}

/* Return: why the volume does not work; NULL if it does. */
static const char *outage_of(const json_t *volume)
{
    if (js_bool(volume, "Frozen") || is_equal(volume, "State", "frozen"))
        return "its writes are frozen";
    if (is_equal(volume, "State", "damaged"))
        return text_or(volume, "Unavailable", "its file system is damaged");
    return text_or(volume, "Unavailable",
                   is_equal(volume, "State", "unavailable") ? "no task can use it" : NULL);
}

bool replicated_explains_wait(const struct judge *j, const char *wait)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(js_get(j->facts, "ReplicatedVolumes"), i, volume)
    {
        SW_CLEANUP(sw_free_ptr)
        char *prefix = cli_printf(SW_TASK_WAIT_REPLICA "%s: ", js_str(volume, "Name"));

        if (outage_of(volume) != NULL && strncmp(wait, prefix, strlen(prefix)) == 0)
            return true;
    }
    return false;
}

bool replicated_waits_for_node(const struct judge *j, const json_t *node)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(js_get(j->facts, "ReplicatedVolumes"), i, volume)
    {
        if (outage_of(volume) != NULL && !is_equal(volume, "State", "damaged") &&
            (is_equal(volume, "Primary.NodeID", js_str(node, "ID")) ||
             is_equal(volume, "Standby.NodeID", js_str(node, "ID"))))
            return true;
    }
    return false;
}

/* The findings that need a decision have a command for each volume, so that they are not merged. */
static void add(struct judge *j, struct finding f, const json_t *volume, const char *detail)
{
    const char *name = js_str(volume, "Name");
    SW_CLEANUP(sw_free_ptr)
    char *inspect = cli_printf("swarm volume inspect %s", is_word(name) ? name : "VOLUME");

    f.check = "volumes";
    if (f.inspect == NULL)
        f.inspect = inspect;
    report_add(j, &f, NULL, "%s%s%s", name, detail[0] != '\0' ? ": " : "", detail);
}

static void add_with_next_step(struct judge *j, struct finding f, const json_t *volume,
                               const char *why)
{
    const char *next = js_str(volume, "NextStep");
    SW_CLEANUP(sw_free_ptr)
    char *detail = cli_printf("%s%s%s", why, why[0] != '\0' && next[0] != '\0' ? "; " : "", next);

    add(j, f, volume, detail);
}

/* One finding at most, because NextStep belongs to the worst condition. */
static void judge_state(struct judge *j, const json_t *volume)
{
    static const struct finding damaged = { SEVERITY_ERROR,
                                            .summary =
                                                "A replicated volume has a damaged file system" };
    static const struct finding unavailable = { SEVERITY_ERROR,
                                                .summary = "A replicated volume is not available" };
    static const struct finding differing = { SEVERITY_ERROR,
                                              .summary =
                                                  "The copies of a replicated volume differ" };
    static const struct finding degraded = { SEVERITY_WARNING,
                                             .summary =
                                                 "A replicated volume has only one current copy",
                                             .inspect = LIST };
    static const struct finding unverified = {
        SEVERITY_WARNING, .summary = "The copies of a replicated volume have not been compared yet",
        .inspect = LIST
    };
    static const struct finding pinned = { SEVERITY_WARNING,
                                           .summary =
                                               "The tasks of a replicated volume cannot fail over",
                                           .inspect = LIST };
    const char *outage = outage_of(volume);

    if (outage != NULL)
        add_with_next_step(j, is_equal(volume, "State", "damaged") ? damaged : unavailable, volume,
                           outage);
    else if (is_equal(volume, "State", "differing"))
        add_with_next_step(j, differing, volume, "");
    else if (is_equal(volume, "State", "unverified"))
        add_with_next_step(j, unverified, volume, "");
    else if (is_equal(volume, "State", "pinned"))
        add_with_next_step(j, pinned, volume, "");
    else if (!is_equal(volume, "Degraded", ""))
        add_with_next_step(j, degraded, volume, js_str(volume, "Degraded"));
}

void judge_replicated(struct judge *j, const json_t *volume)
{
    static const struct finding kept = {
        SEVERITY_WARNING, .summary = "The copies of a replicated volume were found to differ",
        .advice = "The blocks that the repair has overwritten are kept. Check the data, and then "
                  "delete them with \"swarm volume verify --discard\"."
    };
    static const struct finding incident = { SEVERITY_WARNING,
                                             .summary = "A replicated volume has had a failure" };
    static const struct finding unconverted = {
        SEVERITY_WARNING, .summary = "A volume was not converted",
        .advice = "Remove the cause, and run \"swarm volume convert\" again.", .inspect = LIST
    };
    static const struct finding full = { SEVERITY_WARNING,
                                         .summary = "A replicated volume is nearly full",
                                         .advice = "Enlarge it with \"swarm volume resize\"." };
    static const struct finding low = {
        SEVERITY_WARNING, .summary = "A node with a replicated volume has little free disk space",
        .advice = "Free some space on the volume's nodes, or move the volume.", .inspect = LIST
    };
    SW_CLEANUP(sw_free_ptr)
    char *blocks = cli_printf("%lld blocks", (long long)js_int(volume, "DifferingBlocks"));

    judge_state(j, volume);
    if (js_int(volume, "DifferingBlocks") > 0 && !is_equal(volume, "State", "differing"))
        add(j, kept, volume, blocks);
    if (!is_equal(volume, "Incident", ""))
        add(j, incident, volume, js_str(volume, "Incident"));
    if (!is_equal(volume, "ConversionError", ""))
        add(j, unconverted, volume, js_str(volume, "ConversionError"));
    if (js_bool(volume, "NearlyFull"))
        add(j, full, volume, "");
    if (js_bool(volume, "LowDiskSpace"))
        add(j, low, volume, "");
}
