/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/description.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/plugin_name.h"
#include "manager/view/problems.h"
#include "proto/pb.h"

#define IMAGE_BYTES_MAX 512 /* longest image reference */

static size_t size_of(const Swarm__V1__NodeDescription *d)
{
    return d != NULL ? protobuf_c_message_get_packed_size(&d->base) : 0;
}

static void fit_volumes(Swarm__V1__NodeDescription *d)
{
    const size_t max = DESCRIPTION_REMOVED_VOLUMES_MAX;

    if (d->n_removed_volumes > max) {
        memmove(d->removed_volumes, d->removed_volumes + d->n_removed_volumes - max,
                max * sizeof(d->removed_volumes[0]));
        d->n_removed_volumes = max;
    }
    for (size_t i = 0; i < d->n_volumes; i++) {
        Swarm__V1__NodeVolume *v = d->volumes[i];

        if (v->identity == NULL)
            continue;
        if (v->mounted || v->identity->id == 0 ||
            protobuf_c_message_get_packed_size(&v->identity->base) > VOLUME_IDENTITY_BYTES_MAX)
            pb_free(sw_steal(v->identity));
    }
}

int description_fit(Swarm__V1__NodeDescription *d, struct sw_err *err)
{
    size_t size;

    if (d != NULL) {
        node_problems_fit(d);
        fit_volumes(d);
    }
    size = size_of(d);
    if (d != NULL && d->n_standalone_endpoints > DESCRIPTION_STANDALONE_ENDPOINTS_MAX)
        return sw_err_set(
            err, SW_E_INVALID,
            "the node requests %zu addresses for standalone containers; the limit is %d",
            d->n_standalone_endpoints, DESCRIPTION_STANDALONE_ENDPOINTS_MAX);
    while (size > DESCRIPTION_BYTES_MAX && d->n_images > 0) {
        char *image = d->images[--d->n_images];
        size_t len = strlen(image);

        size -= len + (len < 128 ? 2 : 3); /* including its protobuf tag and length */
        sw_free(image);
    }
    if (size > DESCRIPTION_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID,
                          "the node's description has %zu bytes; the limit is %d", size,
                          DESCRIPTION_BYTES_MAX);
    return 0;
}

const char *description_hostname(const Swarm__V1__NodeDescription *d)
{
    return d != NULL ? d->hostname : "";
}

bool description_is_full(const Swarm__V1__NodeDescription *d)
{
    return size_of(d) > DESCRIPTION_BYTES_MAX - IMAGE_BYTES_MAX;
}

bool description_has_image(const Swarm__V1__NodeDescription *d, const char *reference)
{
    for (size_t i = 0; d != NULL && i < d->n_images; i++) {
        if (strcmp(d->images[i], reference) == 0)
            return true;
    }
    return false;
}

/* A shallow copy of the fields that description_is_awaited() compares. */
static Swarm__V1__NodeDescription awaited_part(const Swarm__V1__NodeDescription *d)
{
    Swarm__V1__NodeDescription part = SWARM__V1__NODE_DESCRIPTION__INIT;

    part.standalone_endpoints = d->standalone_endpoints;
    part.n_standalone_endpoints = d->n_standalone_endpoints;
    part.volumes = d->volumes;
    part.n_volumes = d->n_volumes;
    part.removed_volumes = d->removed_volumes;
    part.n_removed_volumes = d->n_removed_volumes;
    part.mounts = d->mounts;
    part.n_mounts = d->n_mounts;
    part.peer_addr = d->peer_addr;
    part.data_addr = d->data_addr;
    part.data_workers = d->data_workers;
    part.trust_root = d->trust_root;
    part.https_health = d->https_health;
    part.problems = d->problems;
    part.n_problems = d->n_problems;
    return part;
}

bool description_is_awaited(const Swarm__V1__NodeDescription *was,
                            const Swarm__V1__NodeDescription *now)
{
    Swarm__V1__NodeDescription a = awaited_part(was != NULL ? was : now);
    Swarm__V1__NodeDescription b = awaited_part(now);

    return was == NULL || !pb_equal(&a, &b);
}

bool description_has_volume_plugin(const Swarm__V1__NodeDescription *d, const char *driver)
{
    for (size_t i = 0; d != NULL && i < d->n_plugins; i++) {
        if (strcasecmp(d->plugins[i]->type, "Volume") == 0 &&
            sw_plugin_name_equal(d->plugins[i]->name, driver))
            return true;
    }
    return false;
}
