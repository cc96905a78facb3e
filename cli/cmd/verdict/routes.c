/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/routes.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/common.h"
#include "common/rules/route.h"

static bool has_cause(const json_t *route, const char *cause)
{
    return strcmp(js_str(route, "Cause"), cause) == 0;
}

bool routes_are_requested(const json_t *service)
{
    const char *key;
    json_t *value;

    json_object_foreach(js_get(service, "Spec.Labels"), key, value)
    {
        if (strcmp(key, SW_LABEL_ROUTE) == 0 || text_prefix(key, SW_LABEL_ROUTE "."))
            return true;
    }
    return false;
}

/* A route that cannot renew its certificate works until that expires. */
static bool works(const struct routes_input *in, const json_t *route)
{
    if (js_bool(route, "TLS") && cmd_time(route, "ExpiresAt") <= cmd_time(in->service, "UpdatedAt"))
        return false;
    /* The leader forgets the failed requests of a version that has been replaced. It cannot tell those of
     * the tasks beside a canary, or those that the previous version of another service has caused. */
    if (has_cause(route, "requests"))
        return in->only_others_changed || js_bool(in->service, "UpdateStatus.AwaitsPromotion");
    return has_cause(route, "") || has_cause(route, "certificate");
}

/* True if only a user can correct it. */
static bool is_refused(const json_t *route)
{
    return has_cause(route, "label") || has_cause(route, "disabled") ||
           has_cause(route, "conflict") || has_cause(route, "auth") ||
           has_cause(route, "redirect") || has_cause(route, "upgrade");
}

static bool is_scaled_to_zero(const json_t *service)
{
    return js_get(service, "Spec.Mode.Replicated") != NULL &&
           js_int(service, "Spec.Mode.Replicated.Replicas") == 0;
}

static const json_t *find_updating_proxy(const json_t *https)
{
    const json_t *proxy;
    size_t i;

    json_array_foreach(js_get(https, "Proxies"), i, proxy)
    {
        if (strcmp(js_str(proxy, "State"), "updating") == 0)
            return proxy;
    }
    return NULL;
}

enum finding_state routes_judge(int64_t *refused_ns, const struct routes_input *in,
                                struct finding *out)
{
    const json_t *proxy = find_updating_proxy(in->https);
    const json_t *failing = NULL;
    const json_t *route;
    size_t i, n = 0, unproven = 0;

    json_array_foreach(in->routes, i, route)
    {
        /* The filter "service" also matches other names that contain this one. */
        if (strcmp(js_str(route, "ServiceID"), js_str(in->service, "ID")) != 0 ||
            (is_scaled_to_zero(in->service) && js_get(route, "Redirect") == NULL))
            continue;
        n++;
        unproven += has_cause(route, "requests");
        if (!works(in, route) && !is_refused(failing))
            failing = route;
    }
    if (failing != NULL) {
        bool lasts = finding_lasts(refused_ns, is_refused(failing), in->now_ns, in->settle_ns);

        return finding_set(
            out,
            lasts || has_cause(failing, "label") || has_cause(failing, "disabled")
                ? FINDING_FAILED
                : FINDING_PENDING,
            "route %s: %s", js_str(failing, *js_str(failing, "Name") != '\0' ? "Name" : "Label"),
            has_cause(failing, "") ? "waiting for its certificate" : js_str(failing, "Problem"));
    }
    *refused_ns = 0;
    if (n > 0 && proxy != NULL)
        return finding_set(out, FINDING_PENDING, "the proxy on %s has not confirmed the routes",
                           js_str(proxy, "Hostname"));
    if (n > 0 && in->unchanged_ns < in->settle_ns)
        return finding_set(out, FINDING_PENDING, "verifying that the proxies reach the tasks");
    n -= unproven;
    return finding_set(out, FINDING_READY, "%zu route%s working", n, n == 1 ? "" : "s");
}
