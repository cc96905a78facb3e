/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/replicated/conversion.h"

#include <string.h>

#include "common/base/alloc.h"
#include "proto/pb.h"

#define PREFIX "/unconverted/"

static const Swarm__V1__Resource *find(const struct view *v, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf(PREFIX "%s", name);

    return resource_find(v, RESOURCE_REPLICATED_VOLUME, key);
}

void replicated_conversion_note_failure(const struct view *v, const char *name, const char *text,
                                        int64_t now_ns, struct txn *x)
{
    SW_CLEANUP(sw_free_ptr) char *key = sw_asprintf(PREFIX "%s", name);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__ReplicatedVolume *record = pb_new(&swarm__v1__replicated_volume__descriptor);

    record->config = pb_new(&swarm__v1__replica_config__descriptor);
    record->config->state = REPLICA_STATE(REMOVING);
    record->conversion_failed_ns = (uint64_t)now_ns;
    pb_set_string(&record->conversion_error, text);
    resource_put(x, v, RESOURCE_REPLICATED_VOLUME, key, record);
}

void replicated_conversion_clear_failure(const struct view *v, const char *name, struct txn *x)
{
    const Swarm__V1__Resource *r = find(v, name);

    if (r != NULL)
        resource_delete(x, r);
}

const char *replicated_conversion_failure(const struct view *v, const char *name)
{
    const Swarm__V1__Resource *r = find(v, name);

    return r != NULL ? replicated_volume_of(v, r)->conversion_error : "";
}

const char *replicated_conversion_volume(const Swarm__V1__Resource *r)
{
    return strncmp(r->name, PREFIX, strlen(PREFIX)) == 0 ? r->name + strlen(PREFIX) : NULL;
}
