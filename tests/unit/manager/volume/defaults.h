/* SPDX-License-Identifier: Apache-2.0
 * defaults.h - for the tests in which a task leaves its data, which it does only if a user has allowed that. */
#ifndef SWARM_TESTS_UNIT_MANAGER_VOLUME_DEFAULTS_H
#define SWARM_TESTS_UNIT_MANAGER_VOLUME_DEFAULTS_H

#include "proto/pb.h"
#include "tests/sim/model.h"

/** set_cluster_default() - add the label @key to the cluster, as "swarm update" does. */
static inline void set_cluster_default(struct model *model, const char *key, const char *value)
{
    struct txn *x = model_begin(model);
    Swarm__V1__Cluster *c = txn_edit(x, view_after(model->view, VIEW_CLUSTER, 0));
    Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);

    if (c->spec->annotations == NULL)
        c->spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    pb_set_string(&label->key, key);
    pb_set_string(&label->value, value);
    pb_add(&c->spec->annotations->n_labels, &c->spec->annotations->labels, label);
    model_commit(model, x);
}

/** allow_leaving_data() - a task leaves its data in a drain, and after ten minutes of an outage. */
static inline void allow_leaving_data(struct model *model)
{
    set_cluster_default(model, "swarm.lost-volume", "10m");
    set_cluster_default(model, "swarm.drain-volume", "leave");
}

#endif
