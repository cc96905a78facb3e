/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/https_health.h"

#include "agent/cluster/member/member.h"
#include "agent/cluster/member/topic.h"

static struct sw_ip advertised(void *member)
{
    struct sw_ip ip = { 0 };
    struct member_facts facts;

    member_facts(member, &facts);
    if (facts.belongs)
        (void)sw_ip_parse(facts.host, &ip);
    return ip;
}

static void on_change(void *member)
{
    member_describe(member);
}

static void on_desired(void *health, const void *order, bool new_session)
{
    (void)new_session;
    https_health_assign(health, order);
}

static void disable(void *health)
{
    https_health_assign(health, NULL);
}

struct https_health *https_health_link(struct uv_loop_s *loop, struct net *net, const char *run_dir,
                                       const char *libexec_dir, struct member *member)
{
    const struct https_health_options options = { .loop = loop,
                                                  .net = net,
                                                  .run_dir = run_dir,
                                                  .libexec_dir = libexec_dir,
                                                  .advertised = advertised,
                                                  .on_change = on_change,
                                                  .arg = member };
    const struct member_topic topic = { .on_desired = on_desired,
                                        .on_left = disable,
                                        .on_refused = disable,
                                        .desired_type = &swarm__v1__https_health_order__descriptor,
                                        .arg = https_health_new(&options) };

    member_set_topic(member, SW_TOPIC_HTTPS_HEALTH, &topic);
    return topic.arg;
}
