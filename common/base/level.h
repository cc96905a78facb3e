/* SPDX-License-Identifier: Apache-2.0
 * level.h - feature levels: what a build knows that earlier ones would misread.
 *
 * A field that an earlier build may carry along unread needs no level. */
#ifndef SWARM_COMMON_BASE_LEVEL_H
#define SWARM_COMMON_BASE_LEVEL_H

enum sw_level {
    SW_LEVEL_FIRST = 0,    /* builds that name no level */
    SW_LEVEL_ROTATION = 1, /* autolock; new keys, roots, versions of secrets and configs */
    SW_LEVEL_NAMES = 2,    /* names of images in the store; nodes as patches in the log */
    SW_LEVEL_OWN = SW_LEVEL_NAMES,
};

#endif
