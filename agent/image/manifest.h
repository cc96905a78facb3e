/* SPDX-License-Identifier: Apache-2.0
 * manifest.h - the JSON documents of image archives and registries. Pure.
 *
 * Source: OCI image specification 1.1 (manifest.md, image-index.md, config.md), Docker image
 * manifest version 2 schema 2, moby image/tarexport (manifest.json). */
#ifndef SWARM_AGENT_IMAGE_MANIFEST_H
#define SWARM_AGENT_IMAGE_MANIFEST_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "agent/image/platform.h"
#include "agent/image/ref.h"
#include "common/base/buf.h"
#include "common/base/err.h"
#include "common/base/strs.h"

#define MANIFEST_LAYERS_MAX 127
#define MANIFEST_IMAGES_MAX 1024
#define MANIFEST_JSON_MAX   ((size_t)4 << 20) /* bytes of one document */

#define MEDIA_DOCKER_MANIFEST "application/vnd.docker.distribution.manifest.v2+json"
#define MEDIA_DOCKER_LIST     "application/vnd.docker.distribution.manifest.list.v2+json"
#define MEDIA_DOCKER_CONFIG   "application/vnd.docker.container.image.v1+json"
#define MEDIA_DOCKER_PLUGIN   "application/vnd.docker.plugin.v1+json"
#define MEDIA_DOCKER_LAYER    "application/vnd.docker.image.rootfs.diff.tar"
#define MEDIA_DOCKER_LAYER_GZ "application/vnd.docker.image.rootfs.diff.tar.gzip"
#define MEDIA_OCI_MANIFEST    "application/vnd.oci.image.manifest.v1+json"
#define MEDIA_OCI_INDEX       "application/vnd.oci.image.index.v1+json"
#define MEDIA_OCI_CONFIG      "application/vnd.oci.image.config.v1+json"
#define MEDIA_OCI_LAYER       "application/vnd.oci.image.layer.v1.tar"
#define MEDIA_OCI_LAYER_GZ    "application/vnd.oci.image.layer.v1.tar+gzip"
#define MEDIA_OCI_LAYER_ZSTD  "application/vnd.oci.image.layer.v1.tar+zstd"

/* Annotation in the index.json of a saved archive: the digest of the manifest that the store had,
 * if the entry refers to a converted one. Loading restores it, because services may be pinned to
 * it. */
#define MANIFEST_ORIGINAL "swarm.image.original-manifest"
/* Another one, for an image that was saved as NAME@DIGEST: that reference, if the digest is of an index or of
 * the manifest that a push has made. The archive has that blob, so loading can verify and restore it. */
#define MANIFEST_REPO_DIGEST "swarm.image.repo-digest"

struct manifest_desc {
    char *media_type; /* "" when not given */
    char digest[IMAGE_DIGEST_LEN + 1];
    uint64_t size;
    char original[IMAGE_DIGEST_LEN + 1]; /* MANIFEST_ORIGINAL, or "" */
    char *repo_digest;                   /* MANIFEST_REPO_DIGEST, or NULL */
    char *name;                          /* annotation that names the image, NULL */
    char *os;                            /* platform, NULL when not given */
    char *architecture;
    char *variant; /* CPU variant, NULL when not given */
};

/* Either a manifest (config and layers) or an index (manifests). */
struct manifest {
    bool is_index;
    char *media_type;
    struct manifest_desc config;
    struct manifest_desc *items; /* layers, lowest first; or manifests */
    size_t n_items;
};

/** manifest_parse() - Return: 0; SW_E_INVALID naming what is wrong; -ENOMEM. */
[[nodiscard]] int manifest_parse(struct manifest *out, const char *json, size_t len,
                                 struct sw_err *err);
void manifest_fini(struct manifest *m);
/** manifest_choose() - the entry of an index that best matches @want, or NULL if none does. */
const struct manifest_desc *manifest_choose(const struct manifest *index,
                                            const struct platform *want);

/* One row of docker save's manifest.json. */
struct archive_row {
    char *config;          /* path in the archive */
    struct sw_strs tags;   /* "web:1" */
    struct sw_strs layers; /* paths, lowest first */
};

[[nodiscard]] int archive_rows_parse(struct archive_row **out, size_t *n, const char *json,
                                     size_t len, struct sw_err *err);
void archive_rows_free(struct archive_row *rows, size_t n);

/* What the store keeps of a config. */
struct config_facts {
    char *architecture;
    char *os;
    char *variant; /* "" when not given */
    int64_t created_ns;
    char (*diff_ids)[IMAGE_DIGEST_LEN + 1];
    size_t n_diff_ids;
};
[[nodiscard]] int config_facts_parse(struct config_facts *out, const char *json, size_t len,
                                     struct sw_err *err);
void config_facts_fini(struct config_facts *f);

/** manifest_make() - a Docker manifest for layers of known digest and size. sw_free(). */
char *manifest_make(const struct manifest_desc *config, const struct manifest_desc *layers,
                    size_t n, size_t *len);

/* ---- manifest_convert.c ---------------------------------------------------------------------- */

enum layer_format { LAYER_TAR, LAYER_GZIP, LAYER_ZSTD, LAYER_OTHER /* xz or bzip2 */ };

struct layer_blob {
    char digest[IMAGE_DIGEST_LEN + 1];
    uint64_t size; /* in bytes */
    enum layer_format format;
};

struct converted_manifest {
    const char *media_type; /* static */
    struct sw_buf json;     /* empty if the original is to be used; needs sw_buf_fini() */
};

/**
 * manifest_convert() - make a stored manifest fit for other programs
 * @layers: the blobs that it is to refer to, one for each of its layers; none is LAYER_OTHER
 * @out:    must be zeroed
 *
 * The manifests that the store makes are of Docker's type, whatever their layers are. Quay, podman
 * and CRI-O accept only gzip layers in that type, and no OCI media types. The result is of Docker's
 * type if the original is and all @layers are gzip, and of OCI's otherwise. Its config, and so the
 * image ID, is the same. A manifest that needs no change keeps its bytes and its digest.
 *
 * Return: 0; SW_E_CORRUPT if @json does not have @n layers; -ENOMEM.
 */
[[nodiscard]] int manifest_convert(struct converted_manifest *out, const char *json, size_t len,
                                   const struct layer_blob *layers, size_t n, struct sw_err *err);

#endif
