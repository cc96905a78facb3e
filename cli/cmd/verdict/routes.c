/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/routes.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/common.h"
#include "common/rules/route.h"
#include "common/rules/service/wait.h"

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
        if (js_is(proxy, "State", "updating"))
            return proxy;
    }
    return NULL;
}

enum finding_state routes_judge(int64_t *refused_ns, const struct routes_input *in,
                                struct finding *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const json_t *proxy = find_updating_proxy(in->https);
    struct sw_wait_routes w = {
        .is_scaled_to_zero = is_scaled_to_zero(in->service),
        .awaits_promotion = js_bool(in->service, "UpdateStatus.AwaitsPromotion"),
        .only_others_changed = in->only_others_changed,
        .has_settled = in->unchanged_ns >= in->settle_ns,
        .updating_proxy = proxy != NULL ? js_str(proxy, "Hostname") : NULL,
    };
    enum sw_wait_result result;
    const json_t *route;
    size_t i;

    json_array_foreach(in->routes, i, route)
    {
        const struct sw_wait_route r = {
            js_str(route, "Name"),
            js_str(route, "Label"),
            js_str(route, "Cause"),
            js_str(route, "Problem"),
            js_get(route, "Redirect") != NULL,
            js_bool(route, "TLS") &&
                cmd_time(route, "ExpiresAt") <= cmd_time(in->service, "UpdatedAt"),
        };

        /* The filter "service" also matches other names that contain this one. */
        if (js_is(route, "ServiceID", js_str(in->service, "ID")))
            sw_wait_routes_add(&w, &r);
    }
    result = sw_wait_routes_finish(&w, &text);
    if (finding_lasts(refused_ns, result >= SW_ROUTES_REFUSED, in->now_ns,
                      result == SW_ROUTES_REFUSED ? in->settle_ns : 0))
        return finding_set(out, FINDING_FAILED, "%s", sw_buf_str(&text));
    return finding_set(out, result == SW_ROUTES_READY ? FINDING_READY : FINDING_PENDING, "%s",
                       sw_buf_str(&text));
}
