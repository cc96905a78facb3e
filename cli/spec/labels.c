/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/spec/labels.h"

static enum sw_service_mode mode_of(const json_t *spec)
{
    if (js_get(spec, "Mode.Global") != NULL)
        return SW_SERVICE_GLOBAL;
    if (js_get(spec, "Mode.ReplicatedJob") != NULL)
        return SW_SERVICE_REPLICATED_JOB;
    if (js_get(spec, "Mode.GlobalJob") != NULL)
        return SW_SERVICE_GLOBAL_JOB;
    return SW_SERVICE_REPLICATED;
}

static struct sw_task_resources resources_of(const json_t *r)
{
    return (struct sw_task_resources){ js_int(r, "NanoCPUs"), js_int(r, "MemoryBytes") };
}

struct sw_labels labels_of(const json_t *spec)
{
    json_t *map = js_get(spec, "Labels");
    struct sw_label *v = sw_calloc(json_object_size(map) + 1, sizeof(*v));
    struct sw_labels l = sw_labels_of_array(js_str(spec, "Name"), mode_of(spec), v, 0);
    const json_t *value;
    const char *key;

    json_object_foreach(map, key, value) v[l.n++] = (struct sw_label){ key, js_text(value) };
    l.reservation = resources_of(js_get(spec, "TaskTemplate.Resources.Reservations"));
    l.limit = resources_of(js_get(spec, "TaskTemplate.Resources.Limits"));
    return l;
}

void labels_fini(struct sw_labels *l)
{
    sw_free((void *)(uintptr_t)l->source);
}
