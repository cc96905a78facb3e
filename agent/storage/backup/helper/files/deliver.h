/* SPDX-License-Identifier: Apache-2.0
 * deliver.h - bring the data of a large item, or of one that consists of files, to its destination.
 *
 * "restic dump" waits for one chunk after the other, and loses hard links and devices of a directory.
 * These functions use "restic restore" instead: on the destination if that may have the key, and otherwise
 * into a scratch directory of this node. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_DELIVER_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_FILES_DELIVER_H

#include "agent/storage/backup/helper/engine.h"
#include "agent/storage/backup/helper/files/scratch.h"

#define DELIVER_SYNC_S  1800 /* a node syncs what it has received before it responds */
#define DELIVER_SKIPPED 1

/** deliver_files() - item_restore() for an item of files. The parameters "path" in the query of @path
 * select some of them. Return: as item_restore(); SW_E_CONFLICT if this node has no room for them. */
[[nodiscard]] int deliver_files(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                                const char *path, json_t **out, struct sw_err *err);
/** deliver_check() - check that the item of @entry can reach the node in @route, which begins with "/nodes/ID/".
 * A node that would run restic downloads a small file to show it. Return: 0; SW_E_CONFLICT if the item would have
 * to pass through this node's disk, and does not fit; the errors of engine_call() and direct_call(). */
[[nodiscard]] int deliver_check(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                                const char *route, struct sw_err *err);
/** deliver_verify_files() - item_verify() for an item of files. */
[[nodiscard]] int deliver_verify_files(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                                       struct sw_err *err);
/**
 * deliver_prefetch() - download an archive, if that is faster and there is plenty of room
 * @path:    the route that will receive it; NULL if there is none
 * @scratch: initialized if necessary; the caller releases it after @fd
 * @fd:      returned, the open archive
 *
 * Return: 0; DELIVER_SKIPPED; the errors of restic.h.
 */
[[nodiscard]] int deliver_prefetch(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                                   const char *path, struct scratch *scratch, int *fd,
                                   struct sw_err *err);

#endif
