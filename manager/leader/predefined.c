/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/leader/predefined.h"

#include "common/rules/predefined.h"
#include "manager/view/label/list.h"
#include "proto/pb.h"

static Swarm__V1__Network *network(const struct sw_predefined *p)
{
    Swarm__V1__Network *n = pb_new(&swarm__v1__network__descriptor);
    Swarm__V1__Annotations *a = pb_new(&swarm__v1__annotations__descriptor);

    pb_set_string(&a->name, p->name);
    label_list_add(&a->n_labels, &a->labels, "com.docker.swarm.predefined", "true");
    n->spec = pb_new(&swarm__v1__network_spec__descriptor);
    n->spec->annotations = a;
    pb_set_string(&n->spec->driver, p->driver);
    return n;
}

void predefined_step(const struct view *v, struct txn *x)
{
    if (view_cluster(v) == NULL)
        return;
    for (size_t i = 0; i < SW_PREDEFINED_MAX; i++) {
        if (view_by_name(v, VIEW_NETWORK, sw_predefined[i].name) != NULL)
            continue;
        (void)txn_create(x, VIEW_NETWORK, network(&sw_predefined[i]));
        txn_mark(x);
    }
}
