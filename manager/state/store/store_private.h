/* SPDX-License-Identifier: Apache-2.0
 * store_private.h - what the files of the store share. */
#ifndef SWARM_MANAGER_STATE_STORE_STORE_PRIVATE_H
#define SWARM_MANAGER_STATE_STORE_STORE_PRIVATE_H

#include "manager/state/store/schema.h"
#include "manager/state/store/store.h"

struct store {
    sqlite3 *db; /* it lacks the tasks, the data of resources, and the position */
    struct statements st;
    struct view *view;
    bool owns_view;                  /* it came from store_load() */
    bool is_for_check;               /* it only serves store_check() */
    Swarm__V1__Transaction *pending; /* accepted and in db, but not yet completely in the view */
    uint64_t pending_index;
};

#endif
