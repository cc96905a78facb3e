/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/volume_needs.h"

#include "agent/cluster/member/member.h"
#include "agent/cluster/member/topic.h"
#include "agent/cluster/mounts/mounts.h"
#include "agent/cluster/session/session.h"
#include "agent/volume/need.h"
#include "common/io/timer.h"
#include "proto/pb.h"

/* A report has all volumes, so a node with many of them collects its changes for longer. */
#define VOLUMES_PER_DELAY_MS 4

struct volume_needs_link {
    struct volumes *volumes;
    struct task_mounts *mounts;
    struct member *member;
    struct sw_timer timer;
    Swarm__V1__OwnVolumes *sent; /* in this session; or NULL */
};

static enum volume_swarm_state swarm_state(void *member)
{
    const struct session *s = member_session(member);
    struct member_facts facts;

    member_facts(member, &facts);
    if (!facts.belongs && facts.state == MEMBER_INACTIVE)
        return VOLUME_SWARM_NONE;
    return s != NULL && session_is_up(s) ? VOLUME_SWARM_CONNECTED : VOLUME_SWARM_NO_LEADER;
}

static void send_report(void *arg)
{
    struct volume_needs_link *l = arg;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__OwnVolumes *report = NULL;

    if (swarm_state(l->member) != VOLUME_SWARM_CONNECTED)
        return;
    report = volumes_list_own(l->volumes);
    if (pb_equal(report, l->sent))
        return;
    pb_free(l->sent);
    l->sent = sw_steal(report);
    member_report_topic(l->member, SW_TOPIC_VOLUME_NEEDS, l->sent);
}

void volume_needs_link_report(struct volume_needs_link *l)
{
    if (l != NULL && !sw_timer_is_running(&l->timer))
        sw_timer_start(&l->timer, l->sent != NULL ? l->sent->n_volumes / VOLUMES_PER_DELAY_MS : 0);
}

static void on_desired(void *arg, const void *needs, bool new_session)
{
    struct volume_needs_link *l = arg;

    volumes_set_needs(l->volumes, needs);
    if (!new_session)
        return;
    task_mounts_on_session(l->mounts);
    pb_free(sw_steal(l->sent));
    sw_timer_start(&l->timer, 0);
}

static void on_left(void *arg)
{
    const struct volume_needs_link *l = arg;

    volumes_set_needs(l->volumes, NULL);
    task_mounts_on_left(l->mounts);
}

struct volume_needs_link *volume_needs_link_new(struct uv_loop_s *loop, struct volumes *volumes,
                                                struct task_mounts *mounts, struct member *member)
{
    struct volume_needs_link *l = sw_calloc(1, sizeof(*l));
    const struct member_topic topic = { .on_desired = on_desired,
                                        .on_left = on_left,
                                        .desired_type = &swarm__v1__volume_needs__descriptor,
                                        .arg = l };

    l->volumes = volumes;
    l->mounts = mounts;
    l->member = member;
    sw_timer_init(&l->timer, loop, send_report, l);
    volumes_set_swarm(volumes, swarm_state, member);
    member_set_topic(member, SW_TOPIC_VOLUME_NEEDS, &topic);
    return l;
}

void volume_needs_link_free(struct volume_needs_link *l)
{
    if (l == NULL)
        return;
    sw_timer_fini(&l->timer);
    pb_free(l->sent);
    sw_free(l);
}
