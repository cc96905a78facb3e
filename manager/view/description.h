/* SPDX-License-Identifier: Apache-2.0
 * description.h - how much a node may say of itself: all of it goes through the log. Pure. */
#ifndef SWARM_MANAGER_VIEW_DESCRIPTION_H
#define SWARM_MANAGER_VIEW_DESCRIPTION_H

#include <stdbool.h>

#include "common/base/err.h"
#include "swarm/v1/objects.pb-c.h"

#define DESCRIPTION_BYTES_MAX                (64 * 1024)
#define DESCRIPTION_STANDALONE_ENDPOINTS_MAX 1024 /* the allocator writes an answer for each */

/** description_fit() - leave out its oldest images until @d is small enough; NULL is.
 * Return: 0; SW_E_INVALID: it is too large without any, or has too many guests. */
int description_fit(Swarm__V1__NodeDescription *d, struct sw_err *err);
/** description_is_full() - its node may have more images than it lists. @d may be NULL. */
bool description_is_full(const Swarm__V1__NodeDescription *d);
/** description_has_image() - @reference: a full name, or a digest. @d may be NULL. */
bool description_has_image(const Swarm__V1__NodeDescription *d, const char *reference);
/** description_digest_of() - of the name d->images[@i]. Return: borrowed; NULL: that is no name, or
 * it can't be told. */
const char *description_digest_of(const Swarm__V1__NodeDescription *d, size_t i);
/** description_same_images() - either may be NULL. */
bool description_same_images(const Swarm__V1__NodeDescription *a,
                             const Swarm__V1__NodeDescription *b);
/** description_is_awaited() - somebody waits for what @now has and @was has not: a container for
 * its address, a task for its volume, other nodes for the way here, a new root for this node. */
bool description_is_awaited(const Swarm__V1__NodeDescription *was,
                            const Swarm__V1__NodeDescription *now);

#endif
