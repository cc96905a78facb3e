/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/volume/claim.h"

#include "common/base/alloc.h"
#include "common/rules/task_status.h"
#include "proto/pb.h"

int volume_claim_refuse_moved(const char *name, const char *hostname, struct sw_err *err)
{
    return sw_err_set(err, SW_E_PRECONDITION,
                      "volume %s was moved to "
                      "%s, but the managers expect it here, as after a "
                      "restore: when the node with the data is up, run \"swarm volume use "
                      "NODE/%s\", or create the "
                      "volume here to start with an empty one",
                      name, hostname, name);
}

static bool is_other_copy(const Swarm__V1__VolumeClaim *claim, const struct volume_found *found)
{
    const Swarm__V1__VolumeIdentity *identity = found->identity;

    if (claim->id == 0 || (identity != NULL && identity->id == claim->id))
        return false;
    return claim->must_exist || (found->exists && !found->empty && identity != NULL &&
                                 identity->token != 0 && identity->token != claim->token);
}

int volume_claim_check(const Swarm__V1__VolumeClaim *claim, const struct volume_found *found,
                       struct sw_err *err)
{
    if (claim->name[0] == '/')
        return 0;
    if (claim->must_exist && !found->exists && found->moved_to != NULL)
        return volume_claim_refuse_moved(claim->name, found->moved_to, err);
    if (claim->must_exist && !found->exists)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s is missing on this node: restore its directory, or choose "
                          "another copy with \"swarm volume use NODE/%s\"",
                          claim->name, claim->name);
    if (is_other_copy(claim, found))
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s on this node is not the copy that the service has used: "
                          "choose a copy with \"swarm volume use NODE/%s\"",
                          claim->name, claim->name);
    return 0;
}

void volume_claim_set_token(Swarm__V1__VolumeIdentity *identity, uint64_t token)
{
    identity->token = token;
    identity->for_reader = false;
    pb_free(sw_steal(identity->stamp));
    while (identity->n_writers > 0)
        pb_free(identity->writers[--identity->n_writers]);
    sw_free(sw_steal(identity->writers));
}

bool volume_claim_apply(const Swarm__V1__VolumeClaim *claim, Swarm__V1__VolumeIdentity *identity)
{
    if (claim->token == 0 || (claim->token == identity->token && claim->slot == identity->slot))
        return false;
    volume_claim_set_token(identity, claim->token);
    identity->slot = claim->slot;
    return true;
}
