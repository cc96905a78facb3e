/* SPDX-License-Identifier: Apache-2.0
 * remote.h - images from and for places that are no nodes: what pull and push need of a registry.
 *
 * The functions block and are called on threads of the operation. Those with a @lane may run side by
 * side, one for each number below IMAGE_LANES; the others count as lane 0. */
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
    const char *digest;
    uint64_t size;
    int file;
    const char *mount;
    void (*sent)(void *arg, uint64_t bytes);
    void *arg;
};

struct image_remote {
    /** open() - before all others. @cancel_fd: readable when the operation is to end. */
    int (*open)(void *arg, int cancel_fd, struct sw_err *err);
    /** close() - after all others, on the same thread, also when open() failed. */
    void (*close)(void *arg);
    /** manifest() - @what: a tag or digest. @out: what came, not checked. */
    int (*manifest)(void *arg, const char *what, struct sw_buf *out, char type[128],
                    struct sw_err *err);
    /** tags() - @out: "1\0latest\0". */
    int (*tags)(void *arg, struct sw_buf *out, struct sw_err *err);
    /** blob() - from byte @from on. @take: Return: 0; < 0 with @err: no more. */
    int (*blob)(void *arg, unsigned lane, const char *digest, uint64_t size, uint64_t from,
                int (*take)(void *take_arg, const void *data, size_t n, struct sw_err *err),
                void *take_arg, struct sw_err *err);
    /** has() - @out: filled. */
    int (*has)(void *arg, unsigned lane, const char *digest, bool *out, struct sw_err *err);
    /** send() - a blob that it lacks, from @file; or have it taken from the repository @mount, if
     * that is not "". @sent: how far it is. @mounted: filled. */
    int (*send)(void *arg, unsigned lane, const struct image_sending *what, bool *mounted,
                struct sw_err *err);
    /** copy() - a manifest with all it names, from the repository @from of the same place, unless it is
     * there. @from: "": none. Return: 0; SW_E_NOT_FOUND and others: it can't be had there. */
    int (*copy)(void *arg, const char *digest, const char *from, struct sw_err *err);
    /** put() - a manifest. @what: the tag or digest it gets. */
    int (*put)(void *arg, const char *what, const char *type, int file, uint64_t size,
               struct sw_err *err);
    void (*free)(void *arg); /* last; on the loop */
    void *arg;
};

/* Lines as docker's daemon writes them, any number at once; borrowed. */
struct image_lines_cb {
    void (*on_lines)(const char *text, size_t len, void *arg);
    void (*on_done)(const struct sw_err *err, void *arg); /* the last callback, unless canceled */
};

struct image_pull {
    const struct image_ref *ref; /* with neither tag nor digest: all tags; copied */
    const char *platform;        /* "linux/arm64", NULL: this machine's; copied */
    struct image_remote from;    /* copied; freed also on failure */
};

/**
 * image_pull() - get an image, or all of a name
 * @out: borrowed until on_done or image_op_cancel()
 * @cb:  borrowed, static
 *
 * What was there before an interruption is not fetched again. Return: 0; SW_E_INVALID; -ENOMEM.
 */
int image_pull(struct image_store *s, struct image_op **out, const struct image_pull *what,
               const struct image_lines_cb *cb, void *arg, struct sw_err *err);

/**
 * image_push() - send an image, or all that have the name
 * @ref:  without a tag: all of them
 * @to:   copied; freed also on failure
 *
 * Manifests leave as they came. Return: 0; SW_E_NOT_FOUND with docker's text; -ENOMEM.
 */
int image_push(struct image_store *s, struct image_op **out, const struct image_ref *ref,
               const struct image_remote *to, const struct image_lines_cb *cb, void *arg,
               struct sw_err *err);

#endif
