/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/autoscaler/policy.h"

#include "common/base/macro.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"

bool autoscale_policy(const Swarm__V1__ServiceSpec *spec, struct sw_autoscale *out)
{
    const struct sw_labels labels = service_labels(spec);
    struct sw_label_err ignored;

    return mode_is_replicated(spec) && sw_autoscale_parse(&labels, out, &ignored) == 0;
}

/* Return: false if @next is not autoscaled. */
static bool kept_count(const Swarm__V1__ServiceSpec *current, const Swarm__V1__ServiceSpec *next,
                       uint64_t *out)
{
    struct sw_autoscale policy;

    if (!mode_is_replicated(current) || !autoscale_policy(next, &policy))
        return false;
    *out = SW_MAX(current->replicated->replicas, policy.min);
    *out = SW_MIN(*out, policy.max);
    return true;
}

void autoscale_keep_count(const Swarm__V1__ServiceSpec *current, Swarm__V1__ServiceSpec *next)
{
    uint64_t count;

    if (kept_count(current, next, &count))
        next->replicated->replicas = count;
}

bool autoscale_overrides_count(const Swarm__V1__ServiceSpec *current,
                               const Swarm__V1__ServiceSpec *next)
{
    uint64_t count;

    return kept_count(current, next, &count) && count != next->replicated->replicas &&
           current->replicated->replicas != next->replicated->replicas;
}

void autoscale_explain(const struct view *v, const struct view_service *s, int64_t now_ns,
                       struct sw_buf *out)
{
    struct sw_autoscale policy;

    (void)v;
    (void)now_ns;
    if (autoscale_policy(s->s->spec, &policy) && s->s->spec->replicated->replicas == policy.max)
        sw_buf_printf(out, "autoscaling adds no replicas beyond its maximum of %llu",
                      (unsigned long long)policy.max);
}
