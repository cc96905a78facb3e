/* SPDX-License-Identifier: Apache-2.0
 * spool.h - collect small archives on this node's disk, so that one start of restic stores many.
 *
 * Each has the same path in the snapshot as it would have in one of its own. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_SPOOL_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_SPOOL_H

#include "agent/storage/backup/helper/files/scratch.h"
#include "common/base/buf.h"
#include "common/base/map.h"

struct spool { /* initialize @op, and the rest with zeros */
    struct operation *op;
    struct scratch scratch;
    struct sw_map entries; /* by the name of the file; borrowed */
    struct sw_strs names;
    int64_t bytes;
};

/** spool_add() - keep @data as the file @name. It replaces an earlier one of that name.
 * @entry: borrowed until spool_flush(), which sets its Snapshot unless it has one by then.
 * Return: false if there is no room for it, or it cannot be written. */
bool spool_add(struct spool *s, const char *name, const struct sw_buf *data,
               Swarm__V1__ManifestEntry *entry);
/** spool_is_filled() - true if it should be flushed before more is added. */
bool spool_is_filled(const struct spool *s);
/** spool_flush() - store the files, if there are any, and begin anew. Return: the errors of restic.h. */
[[nodiscard]] int spool_flush(struct spool *s, struct sw_err *err);
void spool_fini(struct spool *s);

#endif
