/* SPDX-License-Identifier: Apache-2.0
 * disk.h - file system chores of the store. All block: threads of operations and start only. */
#ifndef SWARM_AGENT_IMAGE_DISK_H
#define SWARM_AGENT_IMAGE_DISK_H

#include <stdbool.h>
#include <stdint.h>

#include "agent/image/manifest.h"
#include "agent/image/ref.h"
#include "common/base/err.h"

/** disk_remove_tree() - a file or folder with all that is in it, never through a link; absent is
 * fine. Return: 0 or -errno. */
[[nodiscard]] int disk_remove_tree(const char *path, struct sw_err *err);
/** disk_sync() - everything written below @path is on disk. syscalls: syncfs */
[[nodiscard]] int disk_sync(const char *path, struct sw_err *err);
/** disk_sync_ahead() - start a sync in the background, unless one is running. A later disk_sync()
 * then has less to do, and reports any error. */
void disk_sync_ahead(const char *path);
bool disk_exists(const char *path);
/** disk_blob_path() - "<dir>/blobs/sha256/<hex>" into @out. */
void disk_blob_path(const char *dir, const char *digest, char *out, size_t size);
/** disk_empty_path() - "<dir>/empty", all that readers of archives see. */
void disk_empty_path(const char *dir, char *out, size_t size);
/** disk_layer_path() - "<dir>/layer/<hex>", with "/fs" the layer's files. */
void disk_layer_path(const char *dir, const char *digest, char *out, size_t size);
/** disk_no_layers_path() - "<dir>/no-layers", the root file system of an image without layers. */
void disk_no_layers_path(const char *dir, char *out, size_t size);

/** disk_digest() - the digest of @n bytes, as "sha256:..". */
void disk_digest(const void *data, size_t n, char out[IMAGE_DIGEST_LEN + 1]);
struct sw_sha256;
/** disk_digest_end() - end @hash, and get its result in the same form. */
void disk_digest_end(struct sw_sha256 *hash, char out[IMAGE_DIGEST_LEN + 1]);
/** disk_chain_add() - advance @chain, which identifies a stack of layers and starts as "", by the
 * layer whose blob is @digest. The result names the stack's attribute layer (implied.c). */
void disk_chain_add(char chain[IMAGE_DIGEST_LEN + 1], const char *digest);
/** disk_layer_format() - how the blob @digest of the layer @diff_id is compressed, judged by its
 * content. LAYER_OTHER if it cannot be read. */
enum layer_format disk_layer_format(const char *dir, const char *digest, const char *diff_id);
/** disk_read_document() - append the manifest, index or config @digest to @out.
 * Return: 0; SW_E_NOT_FOUND; -errno. */
[[nodiscard]] int disk_read_document(const char *dir, const char *digest, struct sw_buf *out,
                                     struct sw_err *err);

/* What is known of an unpacked layer, beside its files. */
struct disk_layer_meta {
    char diff_id[IMAGE_DIGEST_LEN + 1];
    uint64_t bytes;
};
/** disk_layer_meta_read() - Return: 0; SW_E_NOT_FOUND when there is no such layer; SW_E_CORRUPT. */
[[nodiscard]] int disk_layer_meta_read(const char *layer_path, struct disk_layer_meta *out,
                                       struct sw_err *err);
[[nodiscard]] int disk_layer_meta_write(const char *layer_path, const struct disk_layer_meta *meta,
                                        struct sw_err *err);

#define DISK_PATH_MAX 4096

#endif
