/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/rejections.h"

#include "common/base/alloc.h"

void rejections_find(const struct spec *spec, int64_t since_ns, struct rejections *out)
{
    const struct service_specs *svc = spec->svc;

    for (size_t i = 0; i < svc->n_failures; i++) {
        const struct spec_failure *f = &svc->failures[i];

        if (!f->rejected || f->version != spec->version || f->at_ns <= since_ns)
            continue;
        if (out->nodes == NULL)
            out->nodes = sw_calloc(svc->n_failures, sizeof(*out->nodes));
        sw_map_set(&out->slots, f->slot, out);
        out->nodes[out->n_nodes++] = f->node;
    }
}

void rejections_fini(struct rejections *r)
{
    sw_free(sw_steal(r->nodes));
    r->n_nodes = 0;
    sw_map_fini(&r->slots);
}
