/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/preference.h"

#include <string.h>
#include <strings.h>

#include "common/base/macro.h"
#include "common/base/map.h"
#include "manager/service/scheduler/constraint.h"

const char *preference_value(const char *descriptor, const Swarm__V1__Node *n)
{
    static const char node_labels[] = "node.labels.";
    static const char engine_labels[] = "engine.labels.";

    if (strncasecmp(descriptor, node_labels, sizeof(node_labels) - 1) == 0) {
        if (n->spec == NULL || n->spec->annotations == NULL)
            return "";
        return constraint_label(n->spec->annotations->labels, n->spec->annotations->n_labels,
                                descriptor + sizeof(node_labels) - 1);
    }
    if (strncasecmp(descriptor, engine_labels, sizeof(engine_labels) - 1) == 0) {
        if (n->description == NULL)
            return "";
        return constraint_label(n->description->engine_labels, n->description->n_engine_labels,
                                descriptor + sizeof(engine_labels) - 1);
    }
    return NULL;
}

size_t preference_levels(const Swarm__V1__Placement *p)
{
    return p != NULL ? SW_MIN(p->n_spread, (size_t)PLACE_PREFERENCES_MAX) : 0;
}

uint64_t preference_group(const Swarm__V1__Placement *p, size_t level, const Swarm__V1__Node *n)
{
    uint64_t hash = 0;

    for (size_t i = 0; i <= level; i++) {
        const char *value = preference_value(p->spread[i], n);

        if (value != NULL)
            hash = sw_hash_u64(hash) + sw_hash_bytes(value, strlen(value));
    }
    return hash;
}
