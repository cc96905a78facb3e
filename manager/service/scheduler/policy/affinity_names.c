/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/policy/affinity_names.h"

#include <strings.h>

#include "common/base/alloc.h"
#include "manager/view/key_queue.h"
#include "manager/view/service_labels.h"

const struct view_object *affinity_names_find(const struct view *v, const struct sw_placement *p,
                                              const char *name)
{
    char full[SW_AFFINITY_NAME_SIZE];
    const struct view_object *o =
        sw_placement_stack_name(p, name, full) ? view_by_name(v, VIEW_SERVICE, full) : NULL;

    return o != NULL ? o : view_by_name(v, VIEW_SERVICE, name);
}

/* Like affinity_names_find(), for a service @self that need not exist yet. */
static bool refers_to(const struct view *v, const struct sw_placement *p, const char *name,
                      const char *self)
{
    char full[SW_AFFINITY_NAME_SIZE];

    if (sw_placement_stack_name(p, name, full) &&
        (strcasecmp(full, self) == 0 || view_by_name(v, VIEW_SERVICE, full) != NULL))
        name = full;
    return strcasecmp(name, self) == 0;
}

const char *affinity_names_follower(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                                    const char *name)
{
    SW_CLEANUP(keys_fini) struct keys queue = { 0 };
    SW_CLEANUP(sw_map_fini) struct sw_map seen = { 0 };
    struct sw_labels labels = service_labels(spec);

    for (;;) { /* breadth first; each service is queued at most once */
        struct sw_label_err ignored;
        struct sw_placement p;
        uint64_t key;

        (void)sw_placement_parse(&labels, &p, &ignored);
        for (size_t i = 0; i < p.affinity.n; i++) {
            const struct view_object *o = affinity_names_find(v, &p, p.affinity.v[i]);

            if (refers_to(v, &p, p.affinity.v[i], name))
                return labels.service;
            if (o != NULL && sw_map_get(&seen, o->key) == NULL) {
                sw_map_set(&seen, o->key, &seen);
                keys_push(&queue, o->key);
            }
        }
        if (!keys_pop(&queue, &key))
            return NULL;
        labels = service_labels(view_service(v, key)->s->spec);
    }
}
