/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/cluster/initial_defaults.h"

#include <string.h>

#include "proto/pb.h"

void initial_defaults_set(Swarm__V1__ClusterSpec *spec, bool present)
{
    Swarm__V1__Annotations *a;
    Swarm__V1__Label *label;
    size_t at = 0;

    if ((view_label(spec->annotations, INITIAL_DEFAULTS_LABEL) != NULL) == present)
        return;
    if (spec->annotations == NULL)
        spec->annotations = pb_new(&swarm__v1__annotations__descriptor);
    a = spec->annotations;
    if (!present) {
        while (strcmp(a->labels[at]->key, INITIAL_DEFAULTS_LABEL) != 0)
            at++;
        pb_free(a->labels[at]);
        memmove(&a->labels[at], &a->labels[at + 1], (--a->n_labels - at) * sizeof(void *));
        return;
    }
    label = pb_new(&swarm__v1__label__descriptor);
    pb_set_string(&label->key, INITIAL_DEFAULTS_LABEL);
    pb_set_string(&label->value, "move");
    pb_add(&a->n_labels, &a->labels, label);
}

bool initial_defaults_drain_moves(const struct view *v)
{
    const Swarm__V1__Cluster *c = view_cluster(v);

    return c != NULL && c->spec != NULL &&
           view_label(c->spec->annotations, INITIAL_DEFAULTS_LABEL) != NULL;
}
