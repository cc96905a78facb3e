/* SPDX-License-Identifier: Apache-2.0
 * manager_backup.c - GET /swarm/backup: an encrypted copy of the cluster state and this node's
 * identity.
 *
 * 1. Ask the leader for its index, which it confirms with a quorum, and wait until the local store
 *    has reached it.
 * 2. Take a snapshot in steps (manager/state/store/snapshot.h).
 * 3. On a worker thread, encrypt it, and verify the result by decrypting and decoding it.
 *
 * A backup therefore has every write that was acknowledged before the request. A manager that is
 * partitioned from the leader returns an error rather than stale state. Only one backup runs at a
 * time, because each needs twice the snapshot's size in memory. */
#include <errno.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "common/crypto/backup.h"
#include "common/io/work.h"
#include "common/log/log.h"
#include "manager/daemon/manager_priv.h"
#include "manager/state/store/snapshot.h"
#include "proto/pb.h"

#define POLL_MS    50
#define ASK_MS     3000
#define TIMEOUT_NS (10 * SW_NS_PER_S)

struct backup {
    struct manager *m;
    struct http_request *req;
    uint8_t key[SW_UNLOCK_KEY_BYTES];
    uint64_t index; /* the store must reach this index; 0 until the leader has answered */
    struct sw_timer timer;
    /* while a job runs, the worker thread owns the members below */
    struct store_snapshot *snapshot;
    struct sw_backup plain;
    struct sw_buf file;
    struct sw_err err;
};

static void finish(struct backup *b)
{
    if (b->err.code != 0) {
        log_warn("backup failed: %s", b->err.msg);
        http_reply_err(b->req, &b->err);
    } else {
        log_info("backup made bytes=%zu", b->file.len);
        http_reply_owned(b->req, 200, "application/octet-stream", sw_steal(b->file.data),
                         b->file.len);
    }
    b->m->backing_up = false;
    sw_timer_fini(&b->timer);
    store_snapshot_free(b->snapshot);
    sw_backup_fini(&b->plain);
    sw_buf_fini(&b->file);
    sw_secret_free(b);
}

static void seal_and_check(void *arg)
{
    struct backup *b = arg;
    struct sw_backup plain = { .head = b->plain.head };
    int r;

    plain.state.data = store_snapshot_data(b->snapshot, &plain.state.len);
    r = sw_backup_seal(&plain, b->key, &b->file, &b->err);
    explicit_bzero(plain.state.data, plain.state.len);
    sw_heap_discard(plain.state.data, plain.state.len);
    sw_backup_fini(&b->plain);
    if (r == 0)
        r = sw_backup_open(b->file.data, b->file.len, b->key, &b->plain, &b->err);
    if (r == 0)
        r = store_check(b->plain.state.data, b->plain.state.len, &b->err);
    sw_backup_fini(&b->plain);
    b->err.code = r;
}

static void on_sealed(void *arg)
{
    finish(arg);
}

static void build_snapshot(void *arg)
{
    struct backup *b = arg;

    b->err.code = store_snapshot_work(b->snapshot, &b->err);
}

static void continue_snapshot(void *arg)
{
    struct backup *b = arg;
    int r = b->err.code;

    if (r == 0 && b->m->stopping)
        r = sw_err_set(&b->err, SW_E_UNAVAILABLE, "this manager is stopping");
    if (r == 0)
        r = store_snapshot_step(b->snapshot, &b->err);
    if (r < 0)
        finish(b);
    else if (r > 0)
        sw_work_queue(b->m->loop, SW_WORK_BULK, build_snapshot, continue_snapshot, b);
    else
        sw_work_queue(b->m->loop, SW_WORK_BULK, seal_and_check, on_sealed, b);
}

static int begin_snapshot(struct backup *b)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf identity = SW_BUF_INIT;
    Swarm__V1__BackupHead head = SWARM__V1__BACKUP_HEAD__INIT;
    const struct manager *m = b->m;

    if (sw_identity_encode(m->identity, &identity, &b->err) < 0)
        return b->err.code;
    head.release = view_cluster(m->view)->release;
    head.made_ns = (uint64_t)sw_now_ns();
    head.identity = (ProtobufCBinaryData){ identity.len, identity.data };
    head.data_path_port = view_cluster(m->view)->data_path_port;
    if (pb_pack(&head, &b->plain.head) < 0)
        return sw_err_set(&b->err, -ENOMEM, "make a backup");
    return store_snapshot_begin(&b->snapshot, m->store, &b->err);
}

static void on_leaders_index(const uint8_t *bytes, size_t len, const struct sw_err *err, void *arg)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManagerInfo *info = NULL;
    struct backup *b = arg;

    if (err != NULL)
        b->err = *err;
    else if (pb_unpack(&swarm__v1__manager_info__descriptor, bytes, len, &info, &b->err) == 0)
        b->index = info->leader ? info->index : 0;
    sw_timer_start(&b->timer, POLL_MS);
}

static void on_own_index(void *arg, int status, uint64_t index, int result)
{
    struct backup *b = arg;

    (void)index; /* it may be that of an entry which the store never sees */
    (void)result;
    if (status == 0)
        b->index = view_index(b->m->view);
    else
        (void)sw_err_set(&b->err, status, "it has lost the leadership");
    sw_timer_start(&b->timer, status == 0 ? 0 : POLL_MS);
}

static int ask_quorum(struct backup *b)
{
    int r = consensus_read_barrier(b->m->consensus, on_own_index, b, &b->err);

    if (r == CONSENSUS_READ_NOW)
        on_own_index(b, 0, 0, 0);
    return r;
}

static int ask_leader(struct backup *b)
{
    Swarm__V1__Empty empty = SWARM__V1__EMPTY__INIT;
    struct sw_rpc_call call = { .method = SWARM__V1__METHOD__METHOD_STATUS,
                                .deadline_ms = ASK_MS,
                                .msg = &empty.base,
                                .done = on_leaders_index,
                                .arg = b };
    struct sw_rpc_conn *conn = leader_link_conn(b->m->link, &b->err);

    return conn != NULL ? sw_rpc_call(conn, &call, &b->err) : b->err.code;
}

static bool is_ready(const struct backup *b)
{
    return b->m->state == MANAGER_RUNNING && manager_is_current(b->m) && b->index != 0 &&
           view_index(b->m->view) >= b->index;
}

static void poll_backup(void *arg)
{
    struct backup *b = arg;

    if (b->m->stopping || sw_mono_ns() - http_begun_ns(b->req) > TIMEOUT_NS) {
        if (b->m->stopping || b->index != 0 || b->err.code == 0)
            (void)sw_err_set(&b->err, SW_E_UNAVAILABLE, "it is starting, stopping or catching up");
        (void)sw_err_wrap(&b->err, "this manager may not have the latest state");
        finish(b);
    } else if (!is_ready(b)) {
        if (b->index != 0 || (b->m->leading ? ask_quorum(b) : ask_leader(b)) < 0)
            sw_timer_start(&b->timer, POLL_MS);
    } else if (store_is_applying(b->m->store)) {
        sw_timer_start(&b->timer, POLL_MS);
    } else if (begin_snapshot(b) < 0) {
        finish(b);
    } else {
        b->err.code = 0; /* an earlier question to the leader may have failed */
        continue_snapshot(b);
    }
}

void manager_on_backup(struct http_request *req, void *arg)
{
    const char *key = http_header(req, SW_BACKUP_KEY_HEADER);
    struct manager *m = arg;
    struct backup *b;

    if (m->keys.locked || m->backing_up) {
        http_reply_error(req, 503, "%s",
                         m->keys.locked ? SW_LOCKED_TEXT
                                        : "another backup is being made: try again");
        return;
    }
    b = sw_secret_alloc(sizeof(*b));
    if (b == NULL) {
        http_reply_error(req, 500, "out of memory");
        return;
    }
    *b = (struct backup){ .m = m, .req = req };
    m->backing_up = true;
    if (sw_unlock_key_parse(key != NULL ? key : "", b->key, &b->err) < 0) {
        (void)sw_err_wrap(&b->err, "header " SW_BACKUP_KEY_HEADER);
        finish(b);
    } else {
        sw_timer_init(&b->timer, m->loop, poll_backup, b);
        poll_backup(b);
    }
}

/* ---- the leader's answer to a follower that makes a backup ----------------------------------- */

static void reply_index(struct manager *m, struct sw_rpc_stream *s, bool is_leader,
                        const void *request)
{
    Swarm__V1__ManagerInfo info = SWARM__V1__MANAGER_INFO__INIT;

    (void)request;
    info.leader = is_leader;
    info.index = view_index(m->view);
    sw_rpc_reply_msg(s, &info.base);
}

void manager_on_index(struct sw_rpc_stream *s, const uint8_t *bytes, size_t len, void *arg)
{
    struct manager *m = arg;

    (void)bytes;
    (void)len;
    if (m->leading)
        manager_hold_stream(m, s, reply_index, NULL);
    else
        reply_index(m, s, false, NULL);
}
