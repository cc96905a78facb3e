/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/health.h"

#include "cli/cmd/option_map.h"
#include "common/base/macro.h"

static const struct option_map places[] = {
    { "health-interval", "Healthcheck.Interval", AS_NS },
    { "health-timeout", "Healthcheck.Timeout", AS_NS },
    { "health-start-period", "Healthcheck.StartPeriod", AS_NS },
    { "health-start-interval", "Healthcheck.StartInterval", AS_NS },
    { "health-retries", "Healthcheck.Retries", AS_INT },
};

static json_t *test_of(const char *how, const char *command)
{
    json_t *test = json_array();

    js_append_str(test, how);
    if (command != NULL)
        js_append_str(test, command);
    return test;
}

int health_options(json_t *container, const struct args *args, struct sw_err *err)
{
    bool settings =
        args_set(args, "health-cmd") || option_map_any(args, places, SW_ARRAY_LEN(places));

    if (args_bool(args, "no-healthcheck")) {
        if (settings)
            return sw_err_set(err, SW_E_INVALID,
                              "--no-healthcheck conflicts with --health-* options");
        js_set(container, "Healthcheck", json_object());
        js_set(container, "Healthcheck.Test", test_of("NONE", NULL));
        return 0;
    }
    if (!settings)
        return 0;
    if (js_array_has(js_get(container, "Healthcheck.Test"), "NONE"))
        js_del(container, "Healthcheck.Test");
    if (*args_str(args, "health-cmd") != '\0')
        js_set(container, "Healthcheck.Test", test_of("CMD-SHELL", args_str(args, "health-cmd")));
    else if (args_set(args, "health-cmd"))
        js_del(container, "Healthcheck.Test");
    option_map_apply(container, args, places, SW_ARRAY_LEN(places));
    return 0;
}
