/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/api/control/volume_use.h"

#include "common/base/alloc.h"
#include "common/base/time.h"
#include "manager/api/control/submit.h"

struct operation {
    char *volume;
    char *from; /* or NULL */
    bool empty;
};

static void operation_free(void *arg)
{
    struct operation *op = arg;

    sw_free(op->volume);
    sw_free(op->from);
    sw_free(op);
}

static int make(struct control *c, void *arg, const struct view_object *node, struct txn *x,
                struct sw_err *err)
{
    const struct operation *op = arg;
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
    static const struct control_change how = { VIEW_NODE, make, operation_free };
    const struct view_node *node = view_node(c->view, request->node);
    struct operation *op;

    if (node == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "the node was removed");
    op = sw_calloc(1, sizeof(*op));
    op->volume = sw_strdup(request->volume);
    op->from = request->from != NULL ? sw_strdup(request->from) : NULL;
    op->empty = request->empty;
    return control_change(c, &how, node->o->id, op, done, arg, err);
}
