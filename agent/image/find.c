/* SPDX-License-Identifier: Apache-2.0
 * find.c - from what people write to an image; blobs by digest. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/image/config_json.h"
#include "agent/image/disk.h"
#include "agent/image/store.h"
#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/base/strs.h"
#include "common/base/time.h"

static bool has(const struct sw_strs *l, const char *s, const char **where)
{
    const size_t i = sw_strs_index(l, s);

    if (i < l->n)
        *where = l->v[i];
    return i < l->n;
}

static int find_prefix(const struct image_store *s, const char *hex, struct image **out)
{
    size_t len = strlen(hex);
    struct image *found = NULL;

    for (size_t i = 0; i < s->n_images; i++) {
        if (strncmp(s->images[i]->id + 7, hex, len) != 0)
            continue;
        if (found != NULL)
            return 2;
        found = s->images[i];
    }
    *out = found;
    return found != NULL;
}

static int find_ref(const struct image_store *s, struct image_ref *ref, struct image **out,
                    const char **by_name)
{
    char full[IMAGE_REF_MAX + 32];

    if (ref->digest[0] != '\0')
        ref->tag[0] = '\0'; /* "web:1@sha256:..": the digest decides */
    image_ref_default_tag(ref);
    image_ref_full(ref, full);
    for (size_t i = 0; i < s->n_images; i++) {
        struct image *img = s->images[i];

        if (has(&img->names, full, by_name) || has(&img->digests, full, by_name) ||
            (ref->digest[0] != '\0' &&
             (strcmp(img->id, ref->digest) == 0 || strcmp(img->manifest, ref->digest) == 0))) {
            *out = img;
            return 1;
        }
    }
    return 0;
}

static int no_image(const char *what, struct image_ref *ref, bool is_ref, struct sw_err *err)
{
    char shown[IMAGE_REF_MAX + 32];

    if (!is_ref)
        return sw_err_set(err, SW_E_NOT_FOUND, "No such image: %.400s", what);
    image_ref_familiar(ref, shown);
    return sw_err_set(err, SW_E_NOT_FOUND, "No such image: %.400s", shown);
}

int store_find(const struct image_store *s, const char *what, struct image **out,
               const char **by_name, struct sw_err *err)
{
    const char *hex = image_id_prefix(what);
    struct image_ref ref;
    struct sw_err ref_err;
    bool is_ref = false;
    int n;

    *by_name = NULL;
    if (hex == NULL || strlen(hex) < 64) {
        is_ref = image_ref_parse(&ref, what, &ref_err) == 0;
        if (!is_ref && hex == NULL) {
            *err = ref_err;
            return err->code;
        }
    }
    if (is_ref && find_ref(s, &ref, out, by_name) == 1)
        return 0;
    n = hex == NULL ? 0 : find_prefix(s, hex, out);
    if (n == 1)
        return 0;
    if (n == 0)
        return no_image(what, &ref, is_ref, err);
    return sw_err_set(err, SW_E_NOT_FOUND, "No such image: %.400s (the id is ambiguous)", what);
}

int image_find(const struct image_store *s, const char *what, const struct image **out,
               struct sw_err *err)
{
    struct image *img = NULL;
    const char *by_name;
    int r = store_find(s, what, &img, &by_name, err);

    if (r == 0)
        *out = img;
    return r;
}

int image_config_load(const struct image_store *s, const struct image *img, json_t **out,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    int r = disk_read_document(s->dir, img->id, &text, err);

    if (r == 0)
        r = config_json_parse(out, sw_buf_str(&text), text.len, err);
    if (r == SW_E_NOT_FOUND || r == SW_E_INVALID)
        return sw_err_set(err, SW_E_CORRUPT, "the config of image %s is %s", img->id,
                          r == SW_E_NOT_FOUND ? "gone" : "damaged");
    return r;
}

bool image_has_blob(const struct image_store *s, const char *digest)
{
    char path[DISK_PATH_MAX];

    if (!image_digest_is_valid(digest))
        return false;
    disk_blob_path(s->dir, digest, path, sizeof(path));
    return disk_exists(path);
}

int image_open_blob(const struct image_store *s, const char *digest, uint64_t *size,
                    struct sw_err *err)
{
    char path[DISK_PATH_MAX];
    struct stat st;
    SW_CLEANUP(sw_close_ptr) int fd = -1;

    if (!image_digest_is_valid(digest))
        return sw_err_set(err, SW_E_INVALID, "invalid digest '%.80s'", digest);
    disk_blob_path(s->dir, digest, path, sizeof(path));
    fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
    if (fd < 0 && errno == ENOENT)
        return sw_err_set(err, SW_E_NOT_FOUND, "no blob %s", digest);
    if (fd < 0 || fstat(fd, &st) < 0)
        return sw_err_errno(err, errno, "open blob %s", digest);
    *size = (uint64_t)st.st_size;
    return sw_steal_fd(&fd);
}

const struct image *image_by_step(const struct image_store *s, const char *key)
{
    for (size_t i = 0; i < s->n_images; i++) {
        if (s->images[i]->step != NULL && strcmp(s->images[i]->step, key) == 0)
            return s->images[i];
    }
    return NULL;
}

bool image_is_step(const struct image *img)
{
    return img->step != NULL && img->names.n == 0 && !img->result && !img->needed;
}

/* A push compresses such layers, so the registry gets another manifest. */
static bool has_uncompressed_layer(const struct image *img)
{
    for (size_t i = 0; i < img->n_layers; i++)
        if (strcmp(img->layers[i].digest, img->layers[i].diff_id) == 0)
            return true;
    return false;
}

bool image_can_be_pulled(const struct image *img, const char *reference)
{
    struct image_ref ref;
    struct sw_err ignored;
    size_t len;

    if (!image_is_in_registry(img) || image_ref_parse(&ref, reference, &ignored) < 0)
        return false;
    len = strlen(ref.name);
    for (size_t i = 0; i < img->digests.n; i++) {
        const char *known = img->digests.v[i];

        if (strncmp(known, ref.name, len) != 0 || known[len] != '@')
            continue;
        /* Of a multi-platform image, only the digest of the index is recorded. */
        if (ref.digest[0] == '\0' || strcmp(known + len + 1, ref.digest) == 0 ||
            (strcmp(img->manifest, ref.digest) == 0 && !has_uncompressed_layer(img)))
            return true;
    }
    return false;
}
