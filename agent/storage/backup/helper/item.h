/* SPDX-License-Identifier: Apache-2.0
 * item.h - stream one item of a manifest between the Engine API and the repository. */
#ifndef SWARM_AGENT_STORAGE_BACKUP_HELPER_ITEM_H
#define SWARM_AGENT_STORAGE_BACKUP_HELPER_ITEM_H

#include "agent/storage/backup/helper/engine.h"
#include "agent/storage/backup/helper/files/spool.h"

#define TAG_DATA     "swarm-data"
#define TAG_MANIFEST "swarm-manifest"
#define TAG_CLUSTER  "cluster="  /* of a manifest */
#define TAG_SEQUENCE "sequence=" /* of a manifest; it orders backups without relying on clocks */
#define TAG_ID       "id="   /* of a reduced manifest: the backup's ID, which tags would change */
#define TAG_KEPT     "kept=" /* of a reduced manifest: the indices of its volumes, as in "0.17" */
#define TAG_COPY_OF  "copy-of="  /* of data: the snapshot that it was taken from; see extract.h */
#define TAG_KEY      "swarm-key" /* see state.h */
#define TAG_KEY_ID   "key="      /* of a key: the beginning of its SHA-256 */

#define ITEM_SOURCE_FAILED 1

/**
 * item_save() - store the response to @source as the file @file of a new snapshot
 * @entry: gets the members of an item. Snapshot may be a short ID; see catalog_resolve().
 *
 * Return: 0; ITEM_SOURCE_FAILED if the request failed, with the reason in the member Error of @entry;
 * < 0 if restic failed or the operation was canceled.
 */
[[nodiscard]] int item_save(struct operation *op, const struct engine_request *source,
                            const char *file, Swarm__V1__ManifestEntry *entry, struct sw_err *err);
/** item_save_or_spool() - the same, but a small response goes to @spool, and gets its Snapshot later. */
[[nodiscard]] int item_save_or_spool(struct spool *spool, const struct engine_request *source,
                                     const char *file, Swarm__V1__ManifestEntry *entry,
                                     struct sw_err *err);
/** item_save_text() - the same for a string. @tags are separated by commas. Return: 0; < 0. */
[[nodiscard]] int item_save_text(struct operation *op, const char *text, const char *file,
                                 const char *tags, Swarm__V1__ManifestEntry *entry,
                                 struct sw_err *err);

/** item_verify() - read the item of @entry, as a restore would. Return: 0; SW_E_CORRUPT; the errors of restic.h. */
[[nodiscard]] int item_verify(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                              struct sw_err *err);
/** item_restore() - POST the item of @entry to @path. The last bytes are sent only after the length
 * and the digest have been checked. An item of files is converted to an archive, unless
 * the node that stages it can download it (deliver.h). @out and the result: as for engine_send() and item_verify(). */
[[nodiscard]] int item_restore(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                               const char *path, json_t **out, struct sw_err *err);

#endif
