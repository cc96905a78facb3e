/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/volumes.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/api/control/submit.h"

struct move {
    struct volume_moves *moves;
    struct volume_move_request request;
    uint64_t id;
    control_done *done;
    void *arg;
    char volume[];
};

static void on_move_done(void *arg, const char *cluster, const struct sw_err *err)
{
    const struct move *op = arg;
    char id[24];

    (void)cluster;
    (void)snprintf(id, sizeof(id), "%llu", (unsigned long long)op->id);
    op->done(op->arg, id, err);
}

static int make_start(struct control *c, void *arg, const struct view_object *o, struct txn *x,
                      struct sw_err *err)
{
    struct move *op = arg;

    (void)o;
    op->request.now_ns = sw_now_ns();
    return volume_moves_start(op->moves, c->view, &op->request, x, &op->id, err);
}

int control_volume_move(struct control *c, struct volume_moves *moves,
                        const struct volume_move_request *request, control_done *done, void *arg,
                        struct sw_err *err)
{
    static const struct control_change how = { VIEW_CLUSTER, make_start, sw_free };
    size_t size = strlen(request->volume) + 1;
    struct move *op = sw_calloc(1, sizeof(*op) + size);

    *op = (struct move){ .moves = moves, .request = *request, .done = done, .arg = arg };
    op->request.volume = memcpy(op->volume, request->volume, size);
    return control_change_cluster(c, &how, op, on_move_done, op, err);
}

static int make_cancel(struct control *c, void *arg, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    (void)o;
    return volume_moves_cancel(c->view, ((struct move *)arg)->id, sw_now_ns(), x, err);
}

int control_volume_move_cancel(struct control *c, uint64_t id, control_done *done, void *arg,
                               struct sw_err *err)
{
    static const struct control_change how = { VIEW_CLUSTER, make_cancel, sw_free };
    struct move *op = sw_calloc(1, sizeof(*op));

    *op = (struct move){ .id = id, .done = done, .arg = arg };
    return control_change_cluster(c, &how, op, on_move_done, op, err);
}

struct use {
    char *volume;
    char *from; /* or NULL */
    bool empty;
};

static void use_free(void *arg)
{
    struct use *op = arg;

    sw_free(op->volume);
    sw_free(op->from);
    sw_free(op);
}

static int make_use(struct control *c, void *arg, const struct view_object *node, struct txn *x,
                    struct sw_err *err)
{
    const struct use *op = arg;
    const struct volume_use_request request = { .volume = op->volume,
                                                .node = node->key,
                                                .from = op->from,
                                                .now_ns = sw_now_ns(),
                                                .empty = op->empty };

    return volume_use(c->view, &request, x, NULL, err);
}

int control_volume_use(struct control *c, const struct volume_use_request *request,
                       control_done *done, void *arg, struct sw_err *err)
{
    static const struct control_change how = { VIEW_NODE, make_use, use_free };
    const struct view_node *node = view_node(c->view, request->node);
    struct use *op;

    if (node == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the node was removed");
    op = sw_malloc(sizeof(*op));
    *op = (struct use){ sw_strdup(request->volume), sw_strdup(request->from), request->empty };
    return control_change(c, &how, node->o->id, op, done, arg, err);
}

int control_volume_restore(struct control *c, const Swarm__V1__VolumeRestore *request, json_t *lost,
                           control_done *done, void *arg, struct sw_err *err)
{
    const Swarm__V1__Cluster *cluster = view_cluster(c->view);
    Swarm__V1__VolumeRestore record = *request;
    struct txn *x = control_txn(c);
    char id[SW_ID_CHARS + 1];
    struct sw_id random;

    sw_id_random(&random);
    sw_id_format(&random, id);
    record.started_ns = sw_now_ns();
    record.restored_ns = cluster != NULL ? cluster->restored_ns : 0;
    if (lost == NULL ? volume_restore_create(c->view, id, &record, x, err) < 0
                     : volume_restore_lost_node(c->view, id, &record, x, lost, err) < 0) {
        txn_free(x);
        return err->code;
    }
    return control_submit(c, x, id, done, arg, err);
}

int control_volume_restore_cancel(struct control *c, const Swarm__V1__Resource *stored,
                                  control_done *done, void *arg, struct sw_err *err)
{
    struct txn *x = control_txn(c);

    volume_restore_fail(c->view, stored, "it was canceled", x);
    return control_submit(c, x, stored->name, done, arg, err);
}
