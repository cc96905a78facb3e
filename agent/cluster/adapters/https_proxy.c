/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/https_proxy.h"

#include "agent/cluster/member/topic.h"

static void report_busy(void *member, const Swarm__V1__ProxyBusyTasks *busy)
{
    member_report_topic(member, SW_TOPIC_BUSY_TASKS, busy);
}

static void on_desired(void *proxy, const void *desired, bool new_session)
{
    (void)desired; /* the routes have a stream of their own */
    if (new_session)
        proxy_on_session(proxy);
}

static void on_left(void *proxy)
{
    proxy_forget(proxy);
}

struct proxy *https_proxy_new(struct uv_loop_s *loop, struct net *net, struct member *member)
{
    struct proxy *proxy = proxy_new(&(struct proxy_options){ loop, net, report_busy, member });
    const struct member_topic topic = { .on_desired = on_desired,
                                        .on_left = on_left,
                                        .desired_type = &swarm__v1__empty__descriptor,
                                        .arg = proxy };

    member_set_topic(member, SW_TOPIC_BUSY_TASKS, &topic);
    return proxy;
}

struct member_proxy https_proxy_hooks(struct proxy *proxy)
{
    return (struct member_proxy){ proxy, proxy_method(proxy), proxy_when_applied };
}
