/* SPDX-License-Identifier: Apache-2.0
 * transfer.h - run "restic backup" or "restic restore" on files of this node.
 *
 * Unlike a pipe, this lets restic transfer many files and packs at a time. The errors are those of restic.h. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_TRANSFER_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_TRANSFER_H

#include "agent/storage/backup/helper/jail.h"
#include "common/base/strs.h"

struct transfer_options { /* all borrowed */
    const struct jail_mount *mounts;
    size_t n_mounts;
    /* Saving: a snapshot whose files are not read again if their inode, size and times are the same.
     * NULL or "" reads all. restic never chooses one, because it might take an inconsistent pass. */
    const char *parent;
    bool to_scratch; /* restoring: fail with SW_E_CONFLICT when scratch_room() is used up */
    /* For progress messages; there are none if @name is NULL. */
    const char *name;
    const char *status;
    int64_t bytes;
    /** keep_alive() - called about once a minute; may be NULL. */
    void (*keep_alive)(const void *arg);
    const void *arg;
};

struct transfer_result {
    char snapshot[65]; /* may be a short ID; see catalog_resolve() */
    int64_t files;     /* names of regular files */
};

/** transfer_save() - store the mounts under their targets, in a new snapshot with the tag for data. Files
 * that vanish meanwhile are left out; any other that cannot be read is an error. */
[[nodiscard]] int transfer_save(struct operation *op, const struct transfer_options *o,
                                struct transfer_result *out, struct sw_err *err);
/** transfer_restore() - restore the absolute @paths of @snapshot below @target, a path in restic's root
 * directory. It is no error if the snapshot lacks them. Extended attributes are not restored. */
[[nodiscard]] int transfer_restore(struct operation *op, const struct transfer_options *o,
                                   const char *snapshot, const struct sw_strs *paths,
                                   const char *target, struct sw_err *err);

#endif
