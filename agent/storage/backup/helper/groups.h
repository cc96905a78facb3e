/* SPDX-License-Identifier: Apache-2.0
 * groups.h - capture the groups of volumes of one node, and store them as files or as archives.
 *
 *   capture --> read --> confirm --> release
 *                ^          |
 *                '----------'  the node wants it read again, for example with its containers paused
 *
 * Small groups wait for each other, so that one start of restic serves many: as open captures if the node
 * runs restic, and otherwise as archives in a spool. Whatever the node's restic does not store is sent as
 * an archive. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_GROUPS_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_GROUPS_H

#include "agent/storage/backup/helper/engine.h"
#include "common/backup/messages.h"

struct saved_group { /* all borrowed */
    const Swarm__V1__CaptureGroup *planned;
    const Swarm__V1__Capture *capture; /* the node's last description of it */
    const char *captured_at;           /* by this machine's clock, which the node cannot set */
    Swarm__V1__ManifestEntry *
        *items; /* one for each volume; that of the previous entry if it is unchanged */
};

struct groups_options { /* all borrowed */
    struct operation *op;
    const char *node_id;
    const char *hostname;
    bool direct; /* see direct_is_possible() */
    /** previous() - the volume's last entry, if its data can be used again; otherwise NULL. */
    const Swarm__V1__ManifestEntry *(*previous)(void *arg, const char *name);
    /** take_archive() - if not NULL, it sends @export, and nothing goes to the repository. It is called again if the
     * volume must be read again. Return: 0; < 0 if the group has failed. */
    int (*take_archive)(void *arg, const struct engine_request *export,
                        const Swarm__V1__CapturedVolume *volume, struct sw_err *err);
    /* One of these two is called for each group, in their order. */
    void (*saved)(void *arg, const struct saved_group *group);
    void (*failed)(void *arg, const Swarm__V1__CaptureGroup *group, const char *error);
    void (*warn)(void *arg, const char *text);
    void *arg;
};

/** groups_save() - the names in @plan must be valid. Empty groups are skipped.
 * Return: 0, also if groups have failed; < 0 if the backup cannot continue. */
[[nodiscard]] int groups_save(const struct groups_options *o, const Swarm__V1__CapturePlan *plan,
                              struct sw_err *err);

#endif
