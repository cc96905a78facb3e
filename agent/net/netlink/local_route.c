/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/net/netlink/local_route.h"

#include <errno.h>
#include <linux/rtnetlink.h>

#define METRIC 1024 /* the kernel's own local routes have 0 and take precedence */

void local_route_add(struct nlk *k, int index, struct sw_ip dst, const struct sw_ip *source)
{
    struct rtmsg rt = { .rtm_family = dst.len == 4 ? AF_INET : AF_INET6,
                        .rtm_dst_len = dst.len == 4 ? 32 : 128,
                        .rtm_table = RT_TABLE_LOCAL,
                        .rtm_protocol = RTPROT_STATIC,
                        .rtm_scope = RT_SCOPE_HOST,
                        .rtm_type = RTN_LOCAL };
    struct nl_msg *m = nlk_msg(RTM_NEWROUTE, NLM_F_CREATE, &rt, sizeof(rt));

    if (m != NULL) {
        nla_put(m, RTA_DST, dst.len, dst.b);
        nla_put_u32(m, RTA_OIF, (uint32_t)index);
        nla_put_u32(m, RTA_PRIORITY, METRIC);
        if (source != NULL)
            nla_put(m, RTA_PREFSRC, source->len, source->b);
    }
    nlk_queue(k, m, EEXIST, "local route");
}
