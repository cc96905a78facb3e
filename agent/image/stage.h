/* SPDX-License-Identifier: Apache-2.0
 * stage.h - getting blobs and layers into the store, on the thread of an operation.
 *
 * How it works: everything is written below tmp/<name>/ first, hashed on the way. stage_commit()
 * makes it durable and moves it into place; only then the loop writes the index that names it.
 * Content is addressed by digest, so two stages that bring the same thing do not disturb each
 * other, and what the index never comes to name is swept later. */
#ifndef SWARM_AGENT_IMAGE_STAGE_H
#define SWARM_AGENT_IMAGE_STAGE_H

#include "agent/image/child.h"
#include "agent/image/disk.h"
#include "agent/image/image.h"
#include "agent/image/manifest.h"
#include "common/crypto/secret.h"

struct stage {
    const char *dir;     /* the store's; borrowed */
    const char *program; /* swarm-unpack; borrowed */
    char tmp[160];       /* name of the folder below dir/tmp */
    struct image_limits limits;
    int cancel_fd;
    struct child child; /* from the first archive on */
    unsigned next_blob;
    struct sw_strs layers; /* digests of those that are unpacked and to be moved */
    struct staged_blob_move {
        unsigned index;
        char digest[IMAGE_DIGEST_LEN + 1];
    } * moves;
    size_t n_moves;
    struct frame frame; /* too large for a thread's stack */
};

/** stage_open() - @store: borrowed; only what never changes in it is read */
[[nodiscard]] int stage_open(struct stage *s, const struct image_store *store, int cancel_fd,
                             struct sw_err *err);
/** stage_close() - remove what was not committed. */
void stage_close(struct stage *s);

/** stage_child() - have @in read by swarm-unpack. @dir: all it sees; NULL: nothing at all. */
[[nodiscard]] int stage_child(struct stage *s, enum unpack_job job, int in, const char *dir,
                              struct sw_err *err);
/** stage_read() - its next frame, into s->frame; then child_wait(). Canceled with the operation. */
[[nodiscard]] int stage_read(struct stage *s, struct sw_err *err);

/* A blob being written, then complete: file "tmp/<stage>/<index>". */
struct staged_blob {
    unsigned index;
    int fd;
    struct sw_sha256 hash;
    char digest[IMAGE_DIGEST_LEN + 1];
    uint64_t size;
};

[[nodiscard]] int stage_blob_begin(struct stage *s, struct staged_blob *b, struct sw_err *err);
[[nodiscard]] int stage_blob_add(struct staged_blob *b, const void *p, size_t n,
                                 struct sw_err *err);
[[nodiscard]] int stage_blob_end(struct staged_blob *b, struct sw_err *err);
/** stage_blob_put() - all three. */
[[nodiscard]] int stage_blob_put(struct stage *s, struct staged_blob *b, const void *p, size_t n,
                                 struct sw_err *err);
/** stage_blob_read() - a small one into memory, zero-terminated; sw_free(). */
[[nodiscard]] int stage_blob_read(struct stage *s, const struct staged_blob *b, char **out,
                                  struct sw_err *err);
/** stage_blob_open() - open the complete blob @b for reading. Return: a descriptor; -errno. */
[[nodiscard]] int stage_blob_open(const struct stage *s, const struct staged_blob *b,
                                  struct sw_err *err);
/** stage_blob_inflate() - write the decompressed content of the file @in (borrowed) to the new blob
 * @b.
 * Return: 0; SW_E_INVALID; SW_E_CANCELED; -errno. */
[[nodiscard]] int stage_blob_inflate(struct stage *s, int in, struct staged_blob *b,
                                     struct sw_err *err);
/** stage_blob_keep() - it is to become a blob of the store at commit. */
void stage_blob_keep(struct stage *s, const struct staged_blob *b);
/** stage_document() - stage_blob_put() and stage_blob_keep(). */
[[nodiscard]] int stage_document(struct stage *s, struct staged_blob *b, const void *p, size_t n,
                                 struct sw_err *err);
bool stage_blob_is_kept(const struct stage *s, const char *digest);
/** stage_blob_media_type() - of a layer, by its first bytes; static text. */
const char *stage_blob_media_type(struct stage *s, const struct staged_blob *b);

/**
 * stage_layer() - have the layer unpacked, unless the store has it already
 * @b:       its blob; NULL: the store has the blob
 * @diff_id: what the uncompressed tar must hash to; "": anything
 * @meta:    filled
 *
 * Return: 0; SW_E_INVALID "digest mismatch: expected .. got ..", or what the archive does wrong.
 */
[[nodiscard]] int stage_layer(struct stage *s, const char *digest, const struct staged_blob *b,
                              const char *diff_id, struct disk_layer_meta *meta,
                              struct sw_err *err);

/** stage_extract() - extract the tar that is read from @in (borrowed) into a directory that is
 * removed with the stage, and get its path. Once per stage.
 * Return: 0; SW_E_INVALID; SW_E_CANCELED; -errno. */
[[nodiscard]] int stage_extract(struct stage *s, int in, char out[DISK_PATH_MAX],
                                struct sw_err *err);

/** stage_layer_is_there() - whether the layer is unpacked, in the store or in this stage. If so,
 * @meta is filled. */
bool stage_layer_is_there(const struct stage *s, const char *digest, struct disk_layer_meta *meta);
/** stage_layer_stream() - like stage_layer(), but reads the blob from the pipe @in. The writer must
 * verify @digest. */
[[nodiscard]] int stage_layer_stream(struct stage *s, const char *digest, int in,
                                     const char *diff_id, struct sw_err *err);
/** stage_part_fn() - process part @i on the thread of @lane. @s is that thread's view of the stage,
 * in which it may only unpack layers. Return: 0 or < 0. */
typedef int stage_part_fn(void *arg, struct stage *s, unsigned lane, size_t i, struct sw_err *err);

/** stage_parallel() - run @n parts on up to IMAGE_LANES threads, and wait for them. A part that fails
 * cancels the operation, which stops the others.
 * Return: 0, or the first error. */
[[nodiscard]] int stage_parallel(struct stage *s, size_t n, stage_part_fn *run, void *arg,
                                 struct sw_err *err);
/** stage_blob_adopt() - hard-link the already verified file @path into the stage as a blob. */
[[nodiscard]] int stage_blob_adopt(struct stage *s, struct staged_blob *b, const char *path,
                                   const char *digest, uint64_t size, struct sw_err *err);

/** stage_layer_path() - the directory of the layer @digest: in the store if it is there, and
 * otherwise in this stage. Its files are in "fs" below it. */
void stage_layer_path(const struct stage *s, const char *digest, char out[DISK_PATH_MAX]);
/** stage_layer_new() - create the directory of the layer @digest in this stage, and get its path.
 * Return: 0; -errno. */
[[nodiscard]] int stage_layer_new(const struct stage *s, const char *digest,
                                  char out[DISK_PATH_MAX], struct sw_err *err);
/** stage_layer_keep() - mark the directory of stage_layer_new() as complete, and as a layer of the
 * store from the commit on.
 * Return: 0; -errno. */
[[nodiscard]] int stage_layer_keep(struct stage *s, const char *digest,
                                   const struct disk_layer_meta *meta, struct sw_err *err);
#define STAGE_IMPLIED_FILE "implied" /* beside "fs": NUL-terminated paths of FRAME_IMPLIED */
#define STAGE_IMPLIED_MAX  ((size_t)64 << 20)
/** stage_attribute_layers() - stage the attribute layers that @img needs (implied.c). Its own
 * layers must be unpacked.
 * Return: 0; -errno. */
[[nodiscard]] int stage_attribute_layers(struct stage *s, const struct image *img,
                                         struct sw_err *err);
/** stage_folder() - stage an unmounted overlayfs upper directory as a layer (folder.c). @opaque_of
 * is as in struct image_import. @b receives the layer's tar. */
[[nodiscard]] int stage_folder(struct stage *s, const char *upper,
                               int (*opaque_of)(int dir, struct sw_err *err), struct staged_blob *b,
                               struct sw_err *err);

/** stage_commit() - move everything into the store. With @later, the sync is left to the next write
 * of the index. */
[[nodiscard]] int stage_commit(struct stage *s, bool later, struct sw_err *err);

/** stage_image() - an image of known manifest and config; its layers' blobs are kept and unpacked.
 * @layer_blobs: one per layer, NULL entries: the store has it. Return: an image without names. */
struct stage_image {
    const struct manifest *manifest;
    const char *manifest_digest;
    uint64_t manifest_size;
    const struct config_facts *facts;
    const struct staged_blob *const *layer_blobs;
};
[[nodiscard]] int stage_image(struct stage *s, const struct stage_image *what, struct image **out,
                              struct sw_err *err);

#endif
