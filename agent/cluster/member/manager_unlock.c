/* SPDX-License-Identifier: Apache-2.0
 * manager_unlock.c - pass the autolock unlock key to swarm-manager.
 *
 * A manager that crashed or was killed restarts locked. When swarmd replaces it on purpose (for an
 * upgrade, a new address or --force-new-cluster), swarmd passes the key on to the new process. */
#include <string.h>

#include "agent/cluster/member/manager_process_priv.h"
#include "proto/pb.h"

#define UNLOCK_MS 5000

static void query_status(struct manager_process *p)
{
    p->unanswered = true;
    sw_timer_start(&p->retry.timer, 0);
}

void manager_unlock_on_status(struct manager_process *p, const Swarm__V1__ManagerLocalStatus *st)
{
    /* A replacement that is about to receive the key is not reported as locked. */
    p->unlock.locked = st->locked && (p->unlock.locked || !p->unlock.pass_on);
    if (st->locked)
        return;
    p->unlock.pass_on = false;
    if (st->unlock_key.len == sizeof(p->unlock.key))
        memcpy(p->unlock.key, st->unlock_key.data, sizeof(p->unlock.key));
    p->o.on_open(p->o.arg, st);
}

/* The manager pushes its status when autolock or the unlock key changes. */
static void on_news(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerLocalStatus *st = NULL;
    Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;
    struct manager_process *p = arg;
    struct sw_err err;

    if (pb_unpack(&swarm__v1__manager_local_status__descriptor, bytes, len, &st, &err) < 0) {
        sw_rpc_stream_fail(s, &err);
        return;
    }
    sw_rpc_reply_msg(s, &empty.base);
    manager_unlock_on_status(p, st);
}

void manager_unlock_init(struct manager_process *p)
{
    p->unlock.news = (struct sw_rpc_method){ .method = SWARM__V1__METHOD__METHOD_LOCAL_NEWS,
                                             .name = "local.news",
                                             .allow = SW_RPC_LOCAL,
                                             .on_call = on_news,
                                             .arg = p };
}

static void on_unlock_reply(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    struct manager_process *p = arg;

    (void)bytes;
    (void)len;
    if (!p->wanted)
        return;
    query_status(p);
    if (err != NULL)
        p->o.on_key_refused(p->o.arg, err);
}

bool manager_unlock_try(struct manager_process *p)
{
    Swarm__V1__UnlockKey msg = SWARM__V1__UNLOCK_KEY__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_LOCAL_UNLOCK,
                                .deadline_ms = UNLOCK_MS,
                                .msg = &msg.base,
                                .done = on_unlock_reply,
                                .arg = p };
    struct sw_err err;

    if (!p->unlock.pass_on)
        return false;
    p->unlock.pass_on = false;
    msg.key = (ProtobufCBinaryData){ sizeof(p->unlock.key), p->unlock.key };
    if (sw_rpc_call(p->conn, &call, &err) < 0)
        on_unlock_reply(NULL, 0, &err, p);
    return true;
}

void manager_process_unlock(struct manager_process *p, const uint8_t key[SW_UNLOCK_KEY_BYTES])
{
    memcpy(p->unlock.key, key, sizeof(p->unlock.key));
    p->unlock.pass_on = true;
    if (p->unlock.locked) /* otherwise the key is sent after the first status */
        query_status(p);
}

bool manager_process_is_locked(const struct manager_process *p)
{
    return p->wanted && p->unlock.locked;
}
