/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/resource/check.h"

#include <errno.h>

#include "proto/pb.h"
#include "swarm/v1/replication.pb-c.h"

int resource_check_payload(const Swarm__V1__Resource *r, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ReplicatedVolume *record = NULL;

    if (r->type != RESOURCE_REPLICATED_VOLUME)
        return 0;
    if (pb_unpack_exact(&swarm__v1__replicated_volume__descriptor, r->payload.data, r->payload.len,
                        &record, err) == -ENOMEM)
        return err->code;
    if (record == NULL || record->config == NULL)
        return sw_err_set(err, SW_E_CORRUPT, "the record of replicated volume '%s' is malformed",
                          r->name);
    return 0;
}
