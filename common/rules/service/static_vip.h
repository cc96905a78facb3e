/* SPDX-License-Identifier: Apache-2.0
 * static_vip.h - the label with the static virtual IPs of a service. Overlay networks do not overlap, so an
 * address also selects its network. Pure. */
#ifndef SWARM_COMMON_RULES_SERVICE_STATIC_VIP_H
#define SWARM_COMMON_RULES_SERVICE_STATIC_VIP_H

#include "common/base/ip.h"
#include "common/rules/settings/settings.h"

#define SW_LABEL_VIP       "swarm.vip"
#define SW_STATIC_VIPS_MAX 32

struct sw_static_vips {
    size_t n;
    struct sw_ip v[SW_STATIC_VIPS_MAX];
};

/** sw_static_vips_parse() - parse the label's @value, which may be NULL. Return: false if it is malformed; @out is
 * then empty. */
bool sw_static_vips_parse(const char *value, struct sw_static_vips *out);
/** sw_static_vips_check() - a sw_setting.check. */
[[nodiscard]] int sw_static_vips_check(const struct sw_labels *l, struct sw_label label,
                                       struct sw_label_err *e);

#endif
