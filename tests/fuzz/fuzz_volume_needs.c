// uses: sim_model manager_volume
/* SPDX-License-Identifier: Apache-2.0
 * A worker's report of its volumes, and its search for those of others. A volume that a service mounts must
 * never be released. */
#include <assert.h>
#include <stdint.h>
#include <string.h>

#include "manager/volume/prune/needs.h"
#include "proto/pb.h"
#include "tests/sim/model.h"

static uint64_t node;

static struct volume_needs *set_up(void)
{
    static const char *const sources[] = { "data", "db-{{.Task.Slot}}-{{.Task.Slot}}" };
    static struct model m;
    Swarm__V1__Service *s = build_service("db", 0);
    Swarm__V1__ContainerSpec *c = s->spec->task->container;

    model_init(&m, 1);
    node = model_node(&m, "worker", 1, 1);
    for (size_t i = 0; i < sizeof(sources) / sizeof(sources[0]); i++) {
        Swarm__V1__Mount *mount = pb_new(&swarm__v1__mount__descriptor);

        mount->type = SWARM__V1__MOUNT__TYPE__VOLUME;
        pb_set_string(&mount->source, sources[i]);
        pb_add(&c->n_mounts, &c->mounts, mount);
    }
    (void)model_create(&m, VIEW_SERVICE, s);
    return volume_needs_new(m.view, NULL, NULL); /* the view no longer changes */
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct volume_needs *needs;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__FindVolumesRequest *request = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__OwnVolumes *report = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__VolumeNeeds *answer = NULL;
    struct sw_err err;

    if (needs == NULL)
        needs = set_up();
    if (pb_unpack(&swarm__v1__find_volumes_request__descriptor, data, size, &request, &err) == 0)
        pb_free(volume_needs_find(needs, node, request));
    if (pb_unpack(&swarm__v1__own_volumes__descriptor, data, size, &report, &err) < 0)
        return 0;
    volume_needs_report(needs, node, report);
    answer = volume_needs_of(needs, node);
    for (size_t i = 0; i < answer->n_released; i++) {
        assert(strcmp(answer->released[i]->name, "data") != 0);
        assert(strcmp(answer->released[i]->name, "db-12-12") != 0);
    }
    return 0;
}
