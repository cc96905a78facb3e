/* SPDX-License-Identifier: Apache-2.0
 * remote.h - pull and push, and the interface that they need from a registry.
 *
 * The functions of struct image_remote block and are called on the operation's threads. Those with
 * a @lane may run concurrently, one per lane below IMAGE_LANES. The others use lane 0. */
#ifndef SWARM_AGENT_IMAGE_REMOTE_H
#define SWARM_AGENT_IMAGE_REMOTE_H

#include "agent/image/image.h"
#include "common/base/buf.h"

#define IMAGE_LANES 3u

/* Registry errors that manifest(), tags() and blob() return in addition to those of err.h.
 * image_pull() turns them into SW_E_NOT_FOUND with Docker's message. */
enum image_remote_error {
    IMAGE_E_MANIFEST_UNKNOWN = -11000,
    IMAGE_E_NAME_UNKNOWN = -11001,
    IMAGE_E_DENIED = -11002,
};

struct image_sending {
    const char *digest; /* with @compress: of an earlier result, for the mount; may be "" */
    uint64_t size;      /* of @file in bytes */
    int file;
    bool compress; /* upload @file as gzip */
    const char *mount;
    void (*sent)(void *arg, uint64_t bytes); /* progress, in bytes of @file */
    void *arg;
};

struct image_sent {
    bool mounted;
    /* the blob that compression produced; "" and 0 if it was not needed */
    char digest[IMAGE_DIGEST_LEN + 1];
    uint64_t size;
};

struct image_remote {
    /** open() - called first. @cancel_fd becomes readable when the operation is canceled. */
    int (*open)(void *arg, int cancel_fd, struct sw_err *err);
    /** close() - called last, on the same thread as open(), even if that failed. */
    void (*close)(void *arg);
    /** resolve() - check that the repository has the manifest @what, a tag or digest, without
     * fetching it. @digest is "" if that could not be established; manifest() then tells why. */
    int (*resolve)(void *arg, const char *what, char digest[IMAGE_DIGEST_LEN + 1],
                   struct sw_err *err);
    /** manifest() - fetch the manifest @what, a tag or digest. @out is not verified. */
    int (*manifest)(void *arg, const char *what, struct sw_buf *out, char type[128],
                    struct sw_err *err);
    /** tags() - list the repository's tags as "1\0latest\0". */
    int (*tags)(void *arg, struct sw_buf *out, struct sw_err *err);
    /** blob() - fetch a blob from byte offset @from. @take returns 0, or < 0 with @err to stop. */
    int (*blob)(void *arg, unsigned lane, const char *digest, uint64_t size, uint64_t from,
                int (*take)(void *take_arg, const void *data, size_t n, struct sw_err *err),
                void *take_arg, struct sw_err *err);
    /** has() - check whether the repository has a blob. */
    int (*has)(void *arg, unsigned lane, const char *digest, bool *out, struct sw_err *err);
    /** send() - upload a blob from @what->file, calling @what->sent with the progress. If
     * @what->mount is not "", try a cross-repository mount first. */
    int (*send)(void *arg, unsigned lane, const struct image_sending *what, struct image_sent *out,
                struct sw_err *err);
    /** copy() - make sure that the repository has a manifest and everything it refers to, copying
     * them if necessary from the repository @from of the same registry ("" for none).
     * Return: 0; SW_E_NOT_FOUND or another error if that is not possible. */
    int (*copy)(void *arg, const char *digest, const char *from, struct sw_err *err);
    /** put() - upload a manifest under @what, a tag or digest. */
    int (*put)(void *arg, const char *what, const char *type, int file, uint64_t size,
               struct sw_err *err);
    void (*free)(void *arg); /* the very last call; on the loop */
    void *arg;
};

/* on_lines() receives any number of progress lines in dockerd's format; @text is borrowed. */
struct image_lines_cb {
    void (*on_lines)(const char *text, size_t len, void *arg);
    void (*on_done)(const struct sw_err *err, void *arg); /* the last callback, unless canceled */
};

struct image_pull {
    const struct image_ref *ref; /* with neither tag nor digest: all tags; copied */
    const char *platform;        /* "linux/arm64", NULL: this machine's; copied */
    /* If not NULL, the image gets no name, and its ID is written to these IMAGE_DIGEST_LEN + 1
     * bytes just before on_done(). Borrowed until then. */
    char *unnamed_id;
    struct image_remote from; /* copied; its free() is called even on failure */
    bool automatic;           /* no user has asked for it; see struct image */
    bool plugin;              /* it must be a plugin rather than an image; see plugin.h */
    /* If not NULL, nothing is added to the store, and the config is appended to this buffer just
     * before on_done(). Borrowed until then. */
    struct sw_buf *only_config;
};

/**
 * image_pull() - pull one image, or all tags of a repository
 * @out: borrowed until on_done() or image_op_cancel()
 * @cb:  must be static
 *
 * Data from an interrupted pull is not downloaded again.
 *
 * Return: 0; SW_E_INVALID.
 */
[[nodiscard]] int image_pull(struct image_store *s, struct image_op **out,
                             const struct image_pull *what, const struct image_lines_cb *cb,
                             void *arg, struct sw_err *err);

struct image_push {
    const struct image_ref *ref; /* without a tag: all tags; copied */
    bool one_platform;           /* do not push the index that an image was pulled with */
    struct image_remote to;      /* copied; its free() is called even on failure */
    const char *id;              /* push this image as @ref, whatever its names are; may be NULL */
};

/**
 * image_push() - push one image, or all tags of a repository
 * @out: borrowed until on_done() or image_op_cancel()
 * @cb:  must be static
 *
 * Layers that are stored uncompressed are pushed as gzip, with a manifest from manifest_convert().
 * Other images keep their digests. If no image matches, on_done() receives SW_E_NOT_FOUND with
 * Docker's message.
 *
 * Return: 0; -errno.
 */
[[nodiscard]] int image_push(struct image_store *s, struct image_op **out,
                             const struct image_push *what, const struct image_lines_cb *cb,
                             void *arg, struct sw_err *err);

#endif
