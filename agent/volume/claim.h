/* SPDX-License-Identifier: Apache-2.0
 * claim.h - compare what a task expects of a volume with what its node has. Pure. */
#ifndef SWARM_AGENT_VOLUME_CLAIM_H
#define SWARM_AGENT_VOLUME_CLAIM_H

#include <stdbool.h>

#include "common/base/err.h"
#include "swarm/v1/objects.pb-c.h"

/* What a node has under the name of a claim. All borrowed. */
struct volume_found {
    bool exists;                               /* the volume and its "_data" directory */
    bool empty;                                /* it is known to have no data */
    const Swarm__V1__VolumeIdentity *identity; /* NULL: none */
    const char *moved_to; /* the target's hostname if a move has deleted the volume; or NULL */
};

/** volume_claim_check() - may a task with @claim use @found, or create the volume? The claim of
 * a folder always passes. Return: 0; SW_E_PRECONDITION, with a message for the task's status. */
[[nodiscard]] int volume_claim_check(const Swarm__V1__VolumeClaim *claim,
                                     const struct volume_found *found, struct sw_err *err);

/** volume_claim_apply() - give @identity the token and the slot of @claim, unless that token is 0.
 * Return: whether @identity has changed. */
bool volume_claim_apply(const Swarm__V1__VolumeClaim *claim, Swarm__V1__VolumeIdentity *identity);

/** volume_claim_set_token() - set the @token of @identity, which ends `for_reader`. The stamp and the writers of
 * 1.9 are deleted. */
void volume_claim_set_token(Swarm__V1__VolumeIdentity *identity, uint64_t token);

/** volume_claim_refuse_moved() - describe a volume that is now on @hostname. Return: SW_E_PRECONDITION. */
[[nodiscard]] int volume_claim_refuse_moved(const char *name, const char *hostname,
                                            struct sw_err *err);

#endif
