/* SPDX-License-Identifier: Apache-2.0
 * description.h - how much a node may say of itself: all of it goes through the log. Pure. */
#ifndef SWARM_MANAGER_VIEW_DESCRIPTION_H
#define SWARM_MANAGER_VIEW_DESCRIPTION_H

#include <stdbool.h>

#include "common/base/err.h"
#include "swarm/v1/objects.pb-c.h"

#define DESCRIPTION_BYTES_MAX (64 * 1024)

/** description_fit() - leave out its oldest images until @d is small enough; NULL is.
 * Return: 0; SW_E_INVALID: it is too large without any. */
int description_fit(Swarm__V1__NodeDescription *d, struct sw_err *err);
/** description_is_full() - its node may have more images than it lists. @d may be NULL. */
bool description_is_full(const Swarm__V1__NodeDescription *d);

#endif
