/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/volume_move.h"

#include <stdio.h>
#include <string.h>

#include "common/base/alloc.h"
#include "manager/api/control/submit.h"

struct operation {
    struct volume_moves *moves;
    struct volume_move_request request;
    uint64_t id;
    control_done *done;
    void *arg;
    char volume[];
};

static void on_done(void *arg, const char *cluster, const struct sw_err *err)
{
    const struct operation *op = arg;
    char id[24];

    (void)cluster;
    (void)snprintf(id, sizeof(id), "%llu", (unsigned long long)op->id);
    op->done(op->arg, id, err);
}

static int make_start(struct control *c, void *arg, const struct view_object *o, struct txn *x,
                      struct sw_err *err)
{
    struct operation *op = arg;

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
    struct operation *op = sw_calloc(1, sizeof(*op) + size);

    *op = (struct operation){ .moves = moves, .request = *request, .done = done, .arg = arg };
    op->request.volume = memcpy(op->volume, request->volume, size);
    return control_change_cluster(c, &how, op, on_done, op, err);
}

static int make_cancel(struct control *c, void *arg, const struct view_object *o, struct txn *x,
                       struct sw_err *err)
{
    (void)o;
    return volume_moves_cancel(c->view, ((struct operation *)arg)->id, sw_now_ns(), x, err);
}

int control_volume_move_cancel(struct control *c, uint64_t id, control_done *done, void *arg,
                               struct sw_err *err)
{
    static const struct control_change how = { VIEW_CLUSTER, make_cancel, sw_free };
    struct operation *op = sw_calloc(1, sizeof(*op));

    *op = (struct operation){ .id = id, .done = done, .arg = arg };
    return control_change_cluster(c, &how, op, on_done, op, err);
}
