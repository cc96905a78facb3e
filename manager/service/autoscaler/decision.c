/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/autoscaler/decision.h"

#include "common/base/macro.h"
#include "common/base/time.h"

#define SAMPLES_PER_WINDOW 3 /* at least */
#define INTERVAL_MAX_S     5
#define GAP_MAX_NS         (300 * SW_NS_PER_S) /* after that, the samples of a window are too old */

int64_t autoscale_interval_ns(const struct sw_autoscale *policy)
{
    int64_t window_ns = SW_MIN(policy->up_window_ns, policy->down_window_ns);

    return SW_MIN(window_ns / SAMPLES_PER_WINDOW / SW_NS_PER_S, INTERVAL_MAX_S) * SW_NS_PER_S;
}

static uint64_t divide_up(uint64_t a, uint64_t b)
{
    return (a + b - 1) / b;
}

static uint64_t recommend_for(uint64_t target, uint64_t count, const struct autoscale_usage *usage,
                              uint64_t sum)
{
    uint64_t tasks = usage->tasks;
    uint64_t capacity = count * target;
    uint64_t margin = capacity / 100 * SW_AUTOSCALE_TOLERANCE;

    /* During a start-first update, old and new tasks overlap. */
    if (tasks > count)
        sum = sum / tasks * count;
    if (sum > capacity + margin)
        return divide_up(sum, target);
    if (tasks == 0) /* during an outage, the demand is unknown */
        return count;
    if (tasks + usage->unplaced < count)
        sum += (count - tasks - usage->unplaced) * target;
    return sum < capacity - margin ? divide_up(sum, target) : count;
}

uint64_t autoscale_recommend(const struct sw_autoscale *policy, uint64_t count,
                             const struct autoscale_usage *usage)
{
    uint64_t replicas = policy->min;

    for (size_t i = 0; i < SW_AUTOSCALE_METRICS; i++) {
        uint64_t needed = policy->target[i] != 0
                              ? recommend_for(policy->target[i], count, usage, usage->sum[i])
                              : 0;

        replicas = SW_MAX(replicas, needed);
    }
    return SW_MIN(replicas, policy->max);
}

uint64_t autoscale_stabilize(struct autoscale_window *w, const struct sw_autoscale *policy,
                             uint64_t count, uint64_t recommended)
{
    bool up = recommended > count;
    int64_t window_ns = up ? policy->up_window_ns : policy->down_window_ns;

    if (recommended == count || (w->replicas > count) != up)
        w->samples = 0;
    if (recommended == count)
        return count;
    if (w->samples++ == 0 || (up ? recommended < w->replicas : recommended > w->replicas))
        w->replicas = recommended;
    return (int64_t)(w->samples - 1) * autoscale_interval_ns(policy) >= window_ns ? w->replicas
                                                                                  : count;
}

/* True if the round would continue @w, had the other replicas used as much as the sampled ones. */
static bool lacks_only_samples(const struct autoscale_window *w, const struct sw_autoscale *policy,
                               uint64_t count, const struct autoscale_usage *usage)
{
    struct autoscale_usage all = { .tasks = count };
    uint64_t replicas;

    if (usage->tasks == 0 || usage->tasks >= count)
        return usage->tasks == 0;
    for (size_t i = 0; i < SW_AUTOSCALE_METRICS; i++)
        all.sum[i] = usage->sum[i] / usage->tasks * count;
    replicas = autoscale_recommend(policy, count, &all);
    return w->replicas > count ? replicas > count : replicas < count;
}

uint64_t autoscale_decide(struct autoscale_window *w, const struct sw_autoscale *policy,
                          uint64_t count, const struct autoscale_usage *usage)
{
    uint64_t recommended = autoscale_recommend(policy, count, usage);

    if (recommended == count && w->samples > 0 && lacks_only_samples(w, policy, count, usage) &&
        (int64_t)++w->gaps * autoscale_interval_ns(policy) <= GAP_MAX_NS)
        return count;
    w->gaps = 0;
    return autoscale_stabilize(w, policy, count, recommended);
}
