/* SPDX-License-Identifier: Apache-2.0
 * target.c - the node that volumes move to: get the images, copy, verify, install. */
#include <assert.h>
#include <string.h>

#include "agent/storage/move/move_priv.h"
#include "agent/storage/move/transfer.h"
#include "common/base/alloc.h"
#include "common/rpc/rpc.h"
#include "swarm/v1/dispatcher.pb-c.h"
#include "swarm/v1/node.pb-c.h"

#define IMAGE_ATTEMPTS 5
#define IMAGE_RETRY_MS 2000
#define REFRESH_MS     60000 /* between passes while the leader waits, for example for a job */
#define DIAL_MS        5000

/* ---- images ---------------------------------------------------------------------------------- */

struct image_wait {
    struct move *move; /* NULL if it no longer waits */
};

void target_forget_image(struct move *m)
{
    if (m->image != NULL)
        m->image->move = NULL;
    m->image = NULL;
}

static void on_image(void *arg, const struct sw_err *err)
{
    struct move *m = ((struct image_wait *)arg)->move;
    struct sw_err failure;

    sw_free(arg);
    if (m == NULL)
        return;
    m->image = NULL;
    m->waiting[0] = '\0';
    if (err->code == 0) {
        m->n_images++;
    } else if (++m->image_failures < IMAGE_ATTEMPTS) {
        move_wait(m, IMAGE_RETRY_MS, "%s", err->msg);
    } else {
        (void)sw_err_set(&failure, SW_E_NOT_FOUND, "the target node cannot get an image: %s",
                         err->msg);
        move_fail(m, &failure);
    }
    move_wake(m);
}

static void get_image(struct move *m, const Swarm__V1__VolumeMoveImage *image)
{
    SW_CLEANUP(sw_free_ptr)
    char *reference =
        sw_asprintf("%s%s%s", image->image, image->digest[0] != '\0' ? "@" : "", image->digest);

    m->image = sw_malloc(sizeof(*m->image));
    m->image->move = m;
    move_wait(m, 0, "pulling image %s", image->image);
    m->all->o.get_image(m->all->o.arg, reference, image->task, on_image, m->image);
}

/* ---- the connection to the source ------------------------------------------------------------ */

static void retry(struct move *m, const struct sw_err *why)
{
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_UNAVAILABLE, "waiting for %s: %s", m->order->peer_hostname,
                     why->msg);
    move_fail(m, &err);
}

static bool is_copying(const struct move *m)
{
    return m->order->step == STEP(COPY) || m->order->step == STEP(FINISH) ||
           m->order->step == STEP(INSTALL);
}

static void on_copied(void *arg, enum transfer_job job, const struct sw_err *err)
{
    struct move *m = arg;

    move_wake(m);
    if (!is_copying(m))
        return;
    if (err != NULL) {
        if (err->code == SW_E_UNAVAILABLE)
            retry(m, err);
        else
            move_fail(m, err);
        move_disconnect(m);
    } else if (job == TRANSFER_FINISH) {
        m->copied = true;
    } else if (m->order->step == STEP(COPY)) {
        move_reach(m);
        move_wait(m, REFRESH_MS, "%s", "");
    }
}

static int open_transfer(struct move *m, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *dir = volume_move_copy_dir(m->all->o.volumes, m->order->id);
    const struct sw_rpc_open open = { .method = SWARM__V1__METHOD__METHOD_VOLUME_COPY,
                                      .priority = SW_RPC_BULK };
    const struct transfer_options o = { .loop = m->all->o.loop,
                                        .dir = dir,
                                        .names = m->order->volumes,
                                        .n_names = m->order->n_volumes,
                                        .move = m->order->id,
                                        .done = on_copied,
                                        .arg = m };
    Swarm__V1__VolumeCopyRequest request = SWARM__V1__VOLUME_COPY_REQUEST__INIT;
    struct sw_rpc_stream *s = NULL;

    request.move = m->order->id;
    if (sw_rpc_stream_open(&s, m->conn, &open, err) < 0)
        return err->code;
    if (sw_rpc_stream_send_msg(s, &request.base, err) >= 0 &&
        transfer_new(&m->transfer, s, &o, err) == 0)
        return 0;
    sw_rpc_stream_cancel(s);
    return err->code;
}

static void on_up(struct sw_rpc_conn *conn, void *arg)
{
    (void)conn;
    move_wake(arg);
}

static void on_down(struct sw_rpc_conn *conn, const struct sw_err *err, void *arg)
{
    struct move *m = arg;

    (void)conn;
    m->conn = NULL;
    if (m->transfer == NULL && is_copying(m))
        retry(m, err);
    move_wake(m);
}

static int dial(struct move *m, struct sw_err *err)
{
    const Swarm__V1__VolumeMoveOrder *order = m->order;
    struct sw_id source;
    struct sw_rpc_dial d = { .loop = m->all->o.loop,
                             .address = order->peer_addr,
                             .purpose = SW_RPC_NODE,
                             .expect_node = &source,
                             .timeout_ms = DIAL_MS,
                             .on_up = on_up,
                             .on_down = on_down,
                             .arg = m };

    if (order->peer_id.len != SW_ID_BYTES)
        return sw_err_set(err, SW_E_PROTOCOL, "the leader has not named the source node");
    memcpy(source.b, order->peer_id.data, SW_ID_BYTES);
    return m->all->o.dial(m->all->o.arg, &m->conn, &d, err);
}

/* Invariants 3 and 5. */
static void assert_copy_is_writable(const struct move *m)
{
    assert(move_stage(m) == VOLUME_MOVE_RECEIVING && !m->saving);
    assert(m->transfer == NULL || !transfer_is_running(m->transfer));
}

/* One step towards running @job. A thread that has lost its connection ends before the next starts,
 * so there is never more than one that writes to the copy. */
static void run(struct move *m, enum transfer_job job)
{
    struct sw_err err;
    int r = 0;

    if (m->transfer != NULL && transfer_is_running(m->transfer))
        return;
    assert_copy_is_writable(m);
    if (m->transfer != NULL && !transfer_is_connected(m->transfer))
        move_disconnect(m);
    if (m->conn == NULL)
        r = dial(m, &err);
    if (r == 0 && !sw_rpc_conn_is_up(m->conn))
        return;
    if (r == 0 && m->transfer == NULL)
        r = open_transfer(m, &err);
    if (r == 0)
        r = transfer_start(m->transfer, job, &err);
    m->waiting[0] = '\0';
    if (r < 0) {
        retry(m, &err);
        move_disconnect(m);
    }
}

/* ---- steps ----------------------------------------------------------------------------------- */

static void start_receiving(struct move *m)
{
    struct sw_err err;

    if (m->all->o.check_policy(m->all->o.arg, &err) < 0)
        move_fail(m, &err);
    else
        move_save(m, VOLUME_MOVE_RECEIVING, NULL);
}

/* The images come first, so that the last of these passes is recent when the tasks stop. */
void target_copy(struct move *m)
{
    m->copied = false; /* restored managers may order this step after a final pass */
    if (move_stage(m) != VOLUME_MOVE_RECEIVING)
        start_receiving(m);
    else if (m->image == NULL && m->n_images < m->order->n_images)
        get_image(m, m->order->images[m->n_images]);
    else if (m->image == NULL)
        run(m, TRANSFER_CATCH_UP);
}

/* Only managers whose state was restored order INSTALL after the move has ended. */
static void refuse_install(struct move *m)
{
    struct sw_err err;

    m->reached = STEP(DISCARD);
    (void)sw_err_set(&err, SW_E_CONFLICT, "this move has already ended");
    move_fail(m, &err);
}

/* A verified copy is never written to again: the leader may already have committed the move. */
void target_finish(struct move *m)
{
    const Swarm__V1__VolumeMoveState__Stage stage = move_stage(m);

    if (stage == VOLUME_MOVE_RECEIVING && !m->copied)
        run(m, TRANSFER_FINISH);
    else if (stage == VOLUME_MOVE_RECEIVING)
        move_save(m, VOLUME_MOVE_VERIFIED, move_disconnect);
    else if (stage == VOLUME_MOVE_VERIFIED && m->order->step == STEP(INSTALL))
        move_save(m, VOLUME_MOVE_INSTALLED, NULL);
    else if (stage == VOLUME_MOVE_VERIFIED || stage == VOLUME_MOVE_INSTALLED)
        move_reach(m);
    else if (m->order->step == STEP(INSTALL))
        refuse_install(m);
    else
        start_receiving(m);
}
