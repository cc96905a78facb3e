/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/settings/table.h"

#include "common/base/time.h"
#include "common/rules/host_ip.h"
#include "common/rules/route.h"
#include "common/rules/service/autoscale.h"
#include "common/rules/service/cron.h"
#include "common/rules/service/depends_on.h"
#include "common/rules/service/host_options.h"
#include "common/rules/service/placement.h"
#include "common/rules/service/project_labels.h"
#include "common/rules/service/restart.h"
#include "common/rules/service/static_vip.h"
#include "common/rules/service/update.h"
#include "common/rules/service/volume.h"

#define DAY INT64_C(86400) /* seconds */

#define SERVICE            .places = SW_ON_SERVICE
#define INTERNAL(where)    .places = (where), .internal = true
#define ANY_CASE           .any_case = true
#define GROUP(name)        .group = &sw_##name##_group
#define RANGE(low, high)   .min = (low), .max = (high)
#define SECONDS(low, high) RANGE(SW_NS_PER_S *(low), SW_NS_PER_S *(high))
#define CHOICES(...)       .choices = ((const char *const[]){ __VA_ARGS__, NULL })
#define HOST_IP            SERVICE, .check = check_host_ip
#define ROUTE              SERVICE, .check = check_route

#define LABEL(name, kind, value, text, ...)                                                        \
    { .key = (name),                                                                               \
      .type = SW_SETTING_##kind,                                                                   \
      .default_value = (value),                                                                    \
      .help = (text),                                                                              \
      __VA_ARGS__ },
#define FLAG(name, kind, value, option, arg, text, ...)                                            \
    LABEL(name, kind, value, text, .flag = (option), __VA_ARGS__)

static int check_host_ip(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    struct sw_err why;

    (void)l;
    return sw_host_ip_check(label.value, false, &why) < 0
               ? sw_label_fail(e, label.key, "%s", why.msg)
               : 0;
}

static int check_route(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    struct sw_route route;
    struct sw_err why;

    (void)l;
    return sw_route_parse(label.value, &route, &why) < 0
               ? sw_label_fail(e, label.key, "%s", why.msg)
               : 0;
}

static int check_owner(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    uint32_t uid, gid;

    (void)l;
    return sw_files_owner_parse(label.value, &uid, &gid)
               ? 0
               : sw_label_fail(e, label.key, "must be two numbers, such as 1000:1000");
}

/* It is not in the group, so that a stored invalid value leaves autoscaling on. */
static int check_warm_up(const struct sw_labels *l, struct sw_label label, struct sw_label_err *e)
{
    return sw_label_get(l, SW_LABEL_AUTOSCALE_MAX) == NULL
               ? sw_label_fail(e, label.key, "needs " SW_LABEL_AUTOSCALE_MAX)
               : 0;
}

const struct sw_setting sw_settings[] = { SW_SETTINGS(FLAG, LABEL){ 0 } };
