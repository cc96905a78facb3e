/* SPDX-License-Identifier: Apache-2.0
 * image.h - the images of this node: content-addressed blobs, unpacked layers, names.
 *
 * On disk, below the store's folder:
 *   blobs/sha256/<hex>  manifests, configs and layers, each verified against its name
 *   layer/<hex>/        a layer unpacked for overlayfs, named by the digest of its blob
 *                       or an attribute layer, named by the layers that it covers (implied.c)
 *   no-layers/          the empty root file system of an image without layers
 *   index.json          images and names, replaced atomically: what it does not list is garbage
 *   index.reserve       disk space for the next index.json, so that removals work on a full disk
 *   partial/<hex>       incomplete layer downloads, which the next pull resumes
 *   tmp/                work in progress, emptied at open
 *   empty/              stays so: all that readers of archives see
 * Blobs and layers are complete and on disk before index.json names them, so a crash at any point
 * leaves the images of before.
 *
 * Archives are read by swarm-unpack, without privileges or file system (child.h); what it says is
 * checked again. One loop thread owns the store; slow work runs on threads of its own. */
#ifndef SWARM_AGENT_IMAGE_IMAGE_H
#define SWARM_AGENT_IMAGE_IMAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/image/ref.h"
#include "common/base/err.h"
#include "common/base/strs.h"

struct event_log;
struct json_t;
struct platform;
struct uv_loop_s;
struct image_store; /* opaque, store.h */
struct unpackers;
struct image_op; /* a load or import under way, opaque, load.c */

struct image_limits {       /* zero: the default in parentheses */
    uint64_t archive_bytes; /* unpacked size of one archive or layer (64 GiB) */
    uint64_t entries;       /* files in one archive or layer (2 million) */
    unsigned layers;        /* of one image (127) */
};

struct image_store_options {
    const char *dir;         /* copied; made when missing */
    const char *unpack_path; /* the program swarm-unpack; copied */
    struct image_limits limits;
    struct event_log *events; /* borrowed; NULL: no events are emitted */
    /** in_use() - the container that uses the image @id ("sha256:..."), NULL when none does. May
     * itself be NULL. @running: filled, whether that container runs. */
    const char *(*in_use)(const char *id, bool *running, void *arg);
    /** on_change() - images or names changed and are on disk; before the change's done(). May be
     * NULL. */
    void (*on_change)(void *arg);
    void *arg;
};

/**
 * image_store_open() - read the index, throw away what a crash left
 * @out:  returned, image_store_close()
 * @loop: borrowed, must outlive the store
 * @opt:  copied
 *
 * Blocks: call at start. Return: 0; SW_E_CORRUPT when index.json does not parse; errno.
 */
[[nodiscard]] int image_store_open(struct image_store **out, struct uv_loop_s *loop,
                                   const struct image_store_options *opt, struct sw_err *err);
/** image_store_close() - cancel what is under way, then @done (may be NULL), on the loop. */
void image_store_close(struct image_store *s, void (*done)(void *arg), void *arg);

/** image_unpackers() - the store's pool of swarm-unpack processes, for use by other modules.
 * Borrowed. */
struct unpackers *image_unpackers(const struct image_store *s);

/* ---- what is there ------------------------------------------------------------------------- */

struct image_layer {
    char digest[IMAGE_DIGEST_LEN + 1];  /* of the blob */
    char diff_id[IMAGE_DIGEST_LEN + 1]; /* of the uncompressed tar */
    char *media_type;
    uint64_t size;      /* of the blob, bytes */
    uint64_t disk_size; /* unpacked, bytes */
};

/* One image. Borrowed from the store until the loop's next turn. */
struct image {
    char id[IMAGE_DIGEST_LEN + 1];       /* digest of the config */
    char manifest[IMAGE_DIGEST_LEN + 1]; /* digest of the manifest */
    /* the image that it was committed or built on, which may be gone; "" if none */
    char parent[IMAGE_DIGEST_LEN + 1];
    char *manifest_type;
    uint64_t manifest_size;
    uint64_t config_size;
    int64_t created_ns; /* from the config; 0 unknown */
    int64_t tagged_ns;  /* 0 never */
    char *architecture;
    char *os;
    struct image_layer *layers; /* lowest first */
    size_t n_layers;
    struct sw_strs names;   /* "docker.io/library/web:1", sorted */
    char *step;             /* cache key of the build step that produced it, or NULL */
    struct sw_strs digests; /* "docker.io/library/web@sha256:..": its manifests and their indexes */
    bool pulled;            /* it was pulled from or pushed to a registry */
    bool result;            /* it was returned to a client as the result of a build */
    /* This node fetched it on its own, and no user has loaded, built, pulled or tagged it here.
     * Only such images, and builds without a tag, are garbage collected (gc/gc.h). */
    bool automatic;
    bool peer_pulled; /* it came from another node, which knew that a registry has it */
    bool peer_built;  /* it came from another node, which knew it as the result of a build */
    bool needed;      /* the leader last said that a service needs it */
    int64_t used_ns;  /* of an automatic or built image: when it was last added or used */
    /* Of a build: the KeepImagesRequest.state_id under which a service last needed it, or needed the
     * build whose tag it took. 0: none. */
    uint64_t deployed_in;
    bool awaits_deploy; /* no service has needed it since it was last built or took that tag */
};

size_t image_count(const struct image_store *s);
const struct image *image_at(const struct image_store *s, size_t i); /* newest first */
/**
 * image_find() - by name ("web", "web:1", "web@sha256:.."), id or unique id prefix
 * Return: 0; SW_E_NOT_FOUND "No such image: web:latest"; SW_E_INVALID for a bad reference.
 */
[[nodiscard]] int image_find(const struct image_store *s, const char *what,
                             const struct image **out, struct sw_err *err);
uint64_t image_size(const struct image *img); /* unpacked, all layers */
/** image_layer_stored_bytes() - what @l takes in the store, which has it twice: as its blob, and unpacked. Both are
 * named by @l->digest, so layers with the same one take that only once. */
uint64_t image_layer_stored_bytes(const struct image_layer *l);
/** image_by_step() - the newest image with the build cache key @key, or NULL. */
const struct image *image_by_step(const struct image_store *s, const char *key);
/** image_is_used() - whether a container uses the image. */
bool image_is_used(const struct image_store *s, const struct image *img);
/** image_is_step() - whether the image exists only as build cache: it has no tag, was never
 * returned as a build result, and no service needs it. */
bool image_is_step(const struct image *img);
/** image_is_built() - whether a node of the swarm is known to have built the image. */
bool image_is_built(const struct image *img);
/** image_is_in_registry() - whether a registry is known to have had the image. */
bool image_is_in_registry(const struct image *img);
/** image_can_be_pulled() - like image_is_in_registry(), but the registry must have had it in the
 * repository of @reference, and under its digest if it has one. */
bool image_can_be_pulled(const struct image *img, const char *reference);

/* What a container needs to know of its image; see the OCI image specification, config.md. */
struct image_health {
    char **test; /* NULL: the image has no health check */
    size_t n_test;
    int64_t interval_ns, timeout_ns, start_period_ns, start_interval_ns;
    int64_t retries;
};

struct image_config {
    char id[IMAGE_DIGEST_LEN + 1];
    char **entrypoint;
    size_t n_entrypoint;
    char **cmd;
    size_t n_cmd;
    char **env; /* "NAME=value" */
    size_t n_env;
    char *user;        /* "" when not given */
    char *workdir;     /* "" when not given */
    char *stop_signal; /* "" when not given */
    char **labels;     /* "name=value" */
    size_t n_labels;
    char **ports; /* "80/tcp" */
    size_t n_ports;
    char **volumes; /* "/data" */
    size_t n_volumes;
    struct image_health health;
    char **shell; /* set by the SHELL instruction */
    size_t n_shell;
    char **lower; /* layer folders, absolute, lowest first: rootfs_options.lower */
    size_t n_lower;
    char *no_layers; /* if @n_lower is 0: an empty directory to use instead */
};

/* An image without files or settings. It is in no store, and only image_resolve() knows it. */
#define IMAGE_EMPTY_ID "sha256:85819349c463598ec39054f754b610931aec26883963d5bafa79bd4b9d8b5020"

/**
 * image_resolve() - find an image and read its config
 * @out: returned, image_config_free(); a copy, independent of the store
 *
 * Reads one small file. Return: as image_find(); SW_E_CORRUPT.
 */
[[nodiscard]] int image_resolve(const struct image_store *s, const char *what,
                                struct image_config **out, struct sw_err *err);
void image_config_free(struct image_config *c);
/** image_config_load() - the config, normalized as by config_json_parse(). Release @out with
 * json_decref(). Reads one small file.
 * Return: 0; SW_E_CORRUPT; -errno. */
[[nodiscard]] int image_config_load(const struct image_store *s, const struct image *img,
                                    struct json_t **out, struct sw_err *err);

/* ---- changes ------------------------------------------------------------------------------- */

/** Once, on the loop, never inside the call that took it; the change is on disk when @err is NULL.
 */
typedef void image_done(const struct sw_err *err, void *arg);

/** image_tag_all() - give the image with the ID @what all @n tags or none, and then do as
 * image_settle(). Return: 1 if nothing has to be written; 0, and @done runs later; as
 * image_tag(). */
[[nodiscard]] int image_tag_all(struct image_store *s, const char *what,
                                const struct image_ref *refs, size_t n, image_done *done, void *arg,
                                struct sw_err *err);
/** image_tag() - give the image @what the name @ref as well. Return: 0: @done follows; < 0: not. */
[[nodiscard]] int image_tag(struct image_store *s, const char *what, const struct image_ref *ref,
                            image_done *done, void *arg, struct sw_err *err);
/** image_tag_fetched() - like image_tag(), for the name under which this node has fetched the image
 * on its own. Unlike a user's tag, it does not exempt the image from garbage collection. */
[[nodiscard]] int image_tag_fetched(struct image_store *s, const char *what,
                                    const struct image_ref *ref, image_done *done, void *arg,
                                    struct sw_err *err);
/** image_touch() - record that the image @id is used now. Does nothing if there is no such image.
 * The time is written with the next change, or when the store is closed. */
void image_touch(struct image_store *s, const char *id);

struct image_removed {
    struct sw_strs untagged; /* "web:1", "web@sha256:..": as docker shows them */
    struct sw_strs deleted;  /* "sha256:...": the image, and layers that went with it */
    uint64_t bytes;
};
void image_removed_fini(struct image_removed *r);

/**
 * image_remove() - take the name away; the image itself when that was its last, or @what is an id
 * @out: filled on success, image_removed_fini()
 *
 * Return: 0: @done follows; as image_find(); SW_E_CONFLICT with docker's text when a container
 * uses it or, for an id, several names refer to it (unless @force).
 */
[[nodiscard]] int image_remove(struct image_store *s, const char *what, bool force,
                               struct image_removed *out, image_done *done, void *arg,
                               struct sw_err *err);
/**
 * image_prune() - remove images that no container uses and @keep() does not hold
 * @keep: may be NULL
 * @all:  also those that have a name
 */
void image_prune(struct image_store *s, bool all, bool (*keep)(const struct image *img, void *arg),
                 void *keep_arg, struct image_removed *out, image_done *done, void *arg);

/* ---- load, import --------------------------------------------------------------------------- */

struct image_op_cb {
    /** on_line() - progress for a client: "Loaded image: web:1\n", or for import the id. */
    void (*on_line)(const char *text, void *arg);
    /** on_drain() - image_input() may go on. */
    void (*on_drain)(void *arg);
    /** on_done() - the last callback, exactly once unless canceled. */
    void (*on_done)(const struct sw_err *err, void *arg);
};

/**
 * image_load() - read an archive: docker save of any version, or an OCI layout; plain, gzip, bzip2,
 *                xz or zstd
 * @out:      borrowed until on_done or image_op_cancel()
 * @platform: copied; only its images are loaded. NULL means all images, and this machine's platform
 *            from an index.
 * @cb:       borrowed, static
 *
 * Return: 0; -ENOMEM, -EMFILE, SW_E_UNAVAILABLE while closing.
 */
[[nodiscard]] int image_load(struct image_store *s, struct image_op **out,
                             const struct platform *platform, const struct image_op_cb *cb,
                             void *arg, struct sw_err *err);

struct image_import {
    const struct image_ref *ref; /* NULL: no name; copied */
    const char *message;         /* NULL: none; copied */
    const char *const *changes;  /* "CMD [\"sh\"]", ...; copied */
    size_t n_changes;
    /* ID of the image that the tar is a layer on, or NULL. All strings are copied. */
    const char *parent;
    size_t parent_layers; /* with @document: use only this many of its lowest layers; 0: all */
    const char *platform; /* "linux/arm/v7"; NULL or "": that of the parent or this machine */
    const char *config;   /* JSON that @changes are applied to; NULL: an empty config */
    const char *author, *created_by; /* NULL: unknown */
    /* The complete configuration as JSON, except for the new layer. If it is not NULL, it replaces
     * the four fields above. */
    const char *document;
    /* of a commit: the ID of the container, and its configuration as JSON; otherwise NULL */
    const char *container, *container_config;
    const char *step; /* build cache key; see image.step */
    bool no_layer;    /* there is no input; the image has only the parent's layers */
    /** upper - instead of a tar: an unmounted overlayfs upper directory, which is moved into the
     * store as the new layer. opaque() lists its opaque directories for UNPACK_DIFF, and runs on
     * the operation's thread. */
    const char *upper;
    int (*opaque)(int upper, struct sw_err *err);
    bool later; /* done() does not wait for the sync; image_settle() or the next change does */
};
/** image_import() - create an image from a tar that is a root file system or an additional layer.
 * Return: 0; SW_E_INVALID for bad changes; SW_E_NOT_FOUND if the parent does not exist. */
[[nodiscard]] int image_import(struct image_store *s, struct image_op **out,
                               const struct image_import *what, const struct image_op_cb *cb,
                               void *arg, struct sw_err *err);

/** image_mark_result() - mark @id as the result of a build, so that it is not evicted with the
 * build cache. The mark is made durable by image_settle(). */
void image_mark_result(struct image_store *s, const char *id);
/** image_emit_create() - emit the event "create" for the image @id, which a build has produced. */
void image_emit_create(const struct image_store *s, const char *id);
/** image_settle() - make the images that were imported with @later durable.
 * Return: 1 if there are none; 0, and @done runs later. */
[[nodiscard]] int image_settle(struct image_store *s, image_done *done, void *arg);

#define IMAGE_INPUT_HIGH ((size_t)512 << 10)
/** image_input() - bytes of the archive, copied. Return: bytes waiting; pause above
 * IMAGE_INPUT_HIGH until on_drain. */
size_t image_input(struct image_op *op, const void *data, size_t len);
/** image_input_fd() - the non-blocking pipe that image_input() writes to, for a thread that
 * supplies the archive instead. Close it before image_input_end().
 * Return: a new descriptor; -errno. */
[[nodiscard]] int image_input_fd(struct image_op *op, struct sw_err *err);
void image_input_end(struct image_op *op);
void image_op_cancel(struct image_op *op);

/* ---- save ------------------------------------------------------------------------------------ */

struct image_save; /* opaque, save.c */
struct image_save_cb {
    /** on_data() - more of the archive, borrowed for the call. */
    void (*on_data)(const void *data, size_t len, void *arg);
    void (*on_done)(const struct sw_err *err, void *arg); /* the last callback, unless canceled */
};

/**
 * image_save() - an archive as docker save of 25 and later writes it, which both kinds of load read
 * @names: as image_find(); a name is saved with the image, an id without
 *
 * Return: 0; as image_find(); -ENOMEM, -EMFILE.
 */
[[nodiscard]] int image_save(struct image_store *s, struct image_save **out,
                             const char *const *names, size_t n, const struct image_save_cb *cb,
                             void *arg, struct sw_err *err);
void image_save_read(struct image_save *save, bool on); /* back-pressure; on at first */
void image_save_cancel(struct image_save *save);

/* ---- blobs, for other nodes ------------------------------------------------------------------ */

/** image_open_blob() - read-only descriptor. Return: fd; SW_E_NOT_FOUND. @size: bytes. */
[[nodiscard]] int image_open_blob(const struct image_store *s, const char *digest, uint64_t *size,
                                  struct sw_err *err);
bool image_has_blob(const struct image_store *s, const char *digest);

/* Where image_ingest() gets blobs from. One fetch at a time. */
struct image_source {
    /** fetch() - start sending the blob @digest: image_ingest_data() ..., image_ingest_end().
     * Return: 0 or < 0 with @err. */
    int (*fetch)(const char *digest, uint64_t size, void *arg, struct sw_err *err);
    /** pause() - @on: hold the data back; false: go on. */
    void (*pause)(bool on, void *arg);
    void (*cancel)(void *arg); /* the fetch under way is no longer wanted */
    void *arg;
};

struct image_ingest; /* opaque, ingest.c */
struct image_ingest_options {
    char manifest[IMAGE_DIGEST_LEN + 1];
    uint64_t manifest_size;
    /* an index that must select @manifest for this machine, a manifest that must have the same
     * config, or "" */
    char index[IMAGE_DIGEST_LEN + 1];
    uint64_t index_size;
    const struct image_ref *ref; /* the name it gets, may be NULL; copied */
    struct image_source source;  /* copied */
    bool in_registry;            /* image_can_be_pulled() on the peer */
    bool built;                  /* image_is_built() on the peer */
    image_done *done;
    void *arg;
};

/**
 * image_ingest() - take an image over from a peer: manifest, config, then the layers that are
 *                  missing here, each verified by digest and size, committed as one
 * @out: borrowed until done or image_ingest_cancel()
 */
[[nodiscard]] int image_ingest(struct image_store *s, struct image_ingest **out,
                               const struct image_ingest_options *opt, struct sw_err *err);
void image_ingest_data(struct image_ingest *in, const void *data, size_t len);
void image_ingest_end(struct image_ingest *in, const struct sw_err *err); /* of one blob */
void image_ingest_cancel(struct image_ingest *in);

#endif
