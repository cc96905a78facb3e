/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/claim.h"

#include "common/rules/task_status.h"
#include "proto/pb.h"
#include "proto/pb_limits.h"

int volume_claim_refuse_moved(const char *name, const char *hostname, struct sw_err *err)
{
    return sw_err_set(err, SW_E_PRECONDITION,
                      "volume %s" SW_TASK_VOLUME_MOVED
                      "%s, but the managers expect it here, as after a "
                      "restore: when the node with the data is up, run \"swarm volume use "
                      "NODE/%s\", or create the "
                      "volume here to start with an empty one",
                      name, hostname, name);
}

int volume_claim_check(const Swarm__V1__VolumeClaim *claim, const struct volume_found *found,
                       struct sw_err *err)
{
    if (!claim->must_exist)
        return 0;
    if (!found->exists && found->moved_to != NULL)
        return volume_claim_refuse_moved(claim->name, found->moved_to, err);
    if (!found->exists)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s" SW_TASK_VOLUME_MISSING ": restore its directory, or choose "
                          "another copy with \"swarm volume use NODE/%s\"",
                          claim->name, claim->name);
    if (claim->id != 0 && (found->identity == NULL || found->identity->id != claim->id))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s on this node is not the copy that the service has used: "
                          "choose a copy with \"swarm volume use NODE/%s\"",
                          claim->name, claim->name);
    return 0;
}

bool volume_claim_has_newer_stamp(const Swarm__V1__VolumeClaim *claim,
                                  const Swarm__V1__VolumeIdentity *identity)
{
    const uint64_t stored =
        identity != NULL && identity->stamp != NULL ? identity->stamp->epoch : 0;

    return claim->stamp != NULL && claim->stamp->epoch > stored;
}

bool volume_claim_add_writer(const Swarm__V1__VolumeClaim *claim,
                             Swarm__V1__VolumeIdentity *identity)
{
    Swarm__V1__VolumeWriter *entry = NULL;
    Swarm__V1__VolumeWriter *oldest = NULL;

    if (claim->slot_hash == 0 || claim->epoch == 0 || (claim->id != 0 && claim->id != identity->id))
        return false;
    for (size_t i = 0; i < identity->n_writers; i++) {
        if (identity->writers[i]->slot_hash == claim->slot_hash)
            entry = identity->writers[i];
        if (oldest == NULL || identity->writers[i]->epoch < oldest->epoch)
            oldest = identity->writers[i];
    }
    if (entry == NULL && identity->n_writers >= VOLUME_WRITERS_MAX)
        entry = oldest;
    if (entry == NULL) {
        entry = pb_new(&swarm__v1__volume_writer__descriptor);
        pb_add(&identity->n_writers, &identity->writers, entry);
    }
    if (entry->epoch >= claim->epoch)
        return false;
    entry->slot_hash = claim->slot_hash;
    entry->epoch = claim->epoch;
    return true;
}
