/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/adapters/volume_mover.h"

#include "agent/cluster/adapters/image_source.h"
#include "agent/cluster/member/member.h"
#include "agent/cluster/member/topic.h"
#include "agent/container/ctr.h"
#include "agent/container/policy.h"
#include "agent/image/image.h"
#include "agent/storage/move/move.h"
#include "common/base/alloc.h"

static struct member *member_of(const struct volume_mover *v)
{
    return *v->puller->member;
}

static int check_policy(void *arg, struct sw_err *err)
{
    return policy_check_volume_transfer(((const struct volume_mover *)arg)->policy, err);
}

static bool users(void *arg, const char *volume, struct move_users *out)
{
    const struct volume_mover *v = arg;

    return ctr_table_volume_holders(v->ctr_table, volume, &out->standalone, &out->active);
}

static int dial(void *arg, struct sw_rpc_conn **out, struct sw_rpc_dial *d, struct sw_err *err)
{
    return member_dial(member_of(arg), out, d, err);
}

static void get_image(void *arg, const char *reference, uint64_t task,
                      void (*done)(void *done_arg, const struct sw_err *err), void *done_arg)
{
    const struct volume_mover *v = arg;
    const struct image *image;
    struct sw_err err = { 0 };

    if (image_find(v->puller->images, reference, &image, &err) == SW_E_NOT_FOUND)
        pull_for_task(v->puller, reference, task, done, done_arg);
    else
        done(done_arg, &err);
}

static void report(void *arg, Swarm__V1__VolumeMoveReport *r)
{
    member_report_topic(member_of(arg), SW_TOPIC_VOLUME_MOVES, r);
}

static void on_desired(void *moves, const void *orders, bool new_session)
{
    (void)new_session;
    moves_assign(moves, orders);
}

/* Undoes the moves that are incomplete. */
static void on_left(void *moves)
{
    moves_assign(moves, &(Swarm__V1__VolumeMoveOrders)SWARM__V1__VOLUME_MOVE_ORDERS__INIT);
}

void volume_mover_init(struct volume_mover *v)
{
    const struct moves_options o = { .loop = v->loop,
                                     .volumes = v->volumes,
                                     .check_policy = check_policy,
                                     .users = users,
                                     .dial = dial,
                                     .get_image = get_image,
                                     .report = report,
                                     .arg = v };
    const struct member_topic topic = { .on_desired = on_desired,
                                        .on_left = on_left,
                                        .desired_type = &swarm__v1__volume_move_orders__descriptor,
                                        .arg = moves_new(&o) };

    v->moves = topic.arg;
    member_set_topic(member_of(v), SW_TOPIC_VOLUME_MOVES, &topic);
    member_serve_volume_copies(member_of(v), moves_on_copy_stream, v->moves);
}

void volume_mover_fini(struct volume_mover *v)
{
    if (v->moves != NULL)
        member_set_topic(member_of(v), SW_TOPIC_VOLUME_MOVES, &(struct member_topic){ 0 });
    moves_free(sw_steal(v->moves));
}
