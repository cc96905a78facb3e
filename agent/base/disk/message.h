/* SPDX-License-Identifier: Apache-2.0
 * message.h - the text of "disk-filling" and "disk-full": what fills which file system, and what to
 * do. Pure. */
#ifndef SWARM_AGENT_BASE_DISK_MESSAGE_H
#define SWARM_AGENT_BASE_DISK_MESSAGE_H

#include "agent/base/disk/contents.h"

struct disk_finding { /* all borrowed */
    const char *mount_point;
    enum disk_resource resource;
    enum disk_level level;
    unsigned percent;              /* for DISK_FILLING */
    const struct disk_part *parts; /* DISK_PARTS_MAX of them; zeroed if they are not known */
    unsigned others;               /* further file systems with the same problem */
};

/** disk_message() - a text that fits into a problem; release it with sw_free(). */
char *disk_message(const struct disk_finding *f);

#endif
