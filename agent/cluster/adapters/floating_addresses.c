/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/floating_addresses.h"

#include "agent/cluster/member/member.h"
#include "agent/cluster/member/topic.h"
#include "agent/cluster/session/session.h"
#include "agent/container/policy.h"

static bool is_connected(void *member)
{
    return session_is_up(member_session(member));
}

static void report(void *member, const Swarm__V1__AddressReport *r)
{
    member_report_topic(member, SW_TOPIC_FLOATING_ADDRESSES, r);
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
                                           struct member *member)
{
    const struct addresses_options options = { .loop = loop,
                                               .state_dir = state_dir,
                                               .hook_dir = hook_dir,
                                               .policy = policy,
                                               .check_policy = policy_check_floating_address,
                                               .is_connected = is_connected,
                                               .report = report,
                                               .arg = member };
    const struct member_topic topic = { .on_desired = on_desired,
                                        .on_left = release,
                                        .on_refused = release,
                                        .desired_type = &swarm__v1__address_orders__descriptor,
                                        .arg = addresses_new(&options) };

    member_set_topic(member, SW_TOPIC_FLOATING_ADDRESSES, &topic);
    return topic.arg;
}
