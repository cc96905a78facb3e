/* SPDX-License-Identifier: Apache-2.0
 * inventory.h - make the node's record of its software, but only if that may have changed. */
#ifndef SWARM_AGENT_BASE_SOFTWARE_INVENTORY_H
#define SWARM_AGENT_BASE_SOFTWARE_INVENTORY_H

#include <time.h>

#include "agent/base/software/software.h"

struct inventory {        /* initialize with {0} */
    uint64_t fingerprint; /* of the files from which the last record was made */
    unsigned
        retry_checks; /* the interval at which a failed program is run again; 0: none has failed */
    unsigned checks_since; /* the last record */
};

/**
 * inventory_check() - look for changes. It blocks, so call it on a thread.
 * @root:   the prefix of all paths; "" on a real machine
 * @boot_s: the time of the last boot, in seconds since 1970
 * @pids:   their libraries are checked besides those of this process
 *
 * Return: a new record, to release with pb_free(); NULL if the previous one still holds.
 */
Swarm__V1__NodeSoftware *inventory_check(struct inventory *state, const char *root, time_t boot_s,
                                         struct software_pids pids);

#endif
