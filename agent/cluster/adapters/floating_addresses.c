/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/floating_addresses.h"

#include "agent/cluster/member/member.h"
#include "agent/cluster/member/topic.h"
#include "agent/cluster/session/session.h"
#include "agent/container/policy.h"
#include "agent/https/health/health.h"

static bool is_connected(void *arg)
{
    const struct floating_addresses_link *link = arg;

    return session_is_up(member_session(link->member));
}

static enum address_service service(void *arg, struct sw_ip ip)
{
    const struct floating_addresses_link *link = arg;

    return https_health_service(link->https_health, ip, is_connected(arg));
}

static void report(void *arg, const Swarm__V1__AddressReport *r)
{
    const struct floating_addresses_link *link = arg;

    member_report_topic(link->member, SW_TOPIC_FLOATING_ADDRESSES, r);
}

static void on_desired(void *all, const void *orders, bool new_session)
{
    (void)new_session;
    addresses_assign(all, orders);
}

static void release(void *all)
{
    addresses_assign(all, NULL);
}

struct addresses *floating_addresses_start(struct uv_loop_s *loop, const char *state_dir,
                                           const char *hook_dir, const char *policy,
                                           struct floating_addresses_link *link)
{
    const struct addresses_options options = { .loop = loop,
                                               .state_dir = state_dir,
                                               .hook_dir = hook_dir,
                                               .policy = policy,
                                               .check_policy = policy_check_floating_address,
                                               .is_connected = is_connected,
                                               .service = service,
                                               .report = report,
                                               .arg = link };
    const struct member_topic topic = { .on_desired = on_desired,
                                        .on_left = release,
                                        .on_refused = release,
                                        .desired_type = &swarm__v1__address_orders__descriptor,
                                        .arg = addresses_new(&options) };

    member_set_topic(link->member, SW_TOPIC_FLOATING_ADDRESSES, &topic);
    return topic.arg;
}
