/* SPDX-License-Identifier: Apache-2.0
 * archive.c - validate the archive of a mount and list its entries. Pure. */
#include <limits.h>
#include <string.h>

#include "agent/volume/project/priv.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/crypto/secret.h"
#include "common/tar/tar.h"
#include "proto/pb.h"

struct reading {
    struct project_items *items;
    const char *subpath;
    size_t offset;             /* in the current chunk: what the tar reader has been given */
    size_t total;              /* likewise, in the whole archive */
    struct project_item *file; /* the one whose content is being read, or NULL */
    struct sw_sha256 hash;     /* of that content */
};

static struct project_item *find_parent(const struct project_items *items, const char *path)
{
    const char *slash = strrchr(path, '/');
    SW_CLEANUP(sw_free_ptr)
    char *dir = sw_strndup(path, slash != NULL ? (size_t)(slash - path) : 0);

    return sw_strmap_get(&items->by_path, dir);
}

static struct project_item *add_item(struct project_items *items, const char *path, uint32_t mode)
{
    struct project_item *it = sw_calloc(1, sizeof(*it));

    it->entry = pb_new(&swarm__v1__project_entry__descriptor);
    pb_set_string(&it->entry->path, path);
    it->entry->mode = mode;
    it->parent = find_parent(items, path);
    if (it->parent != NULL)
        it->parent->has_children = true;
    pb_add(&items->n, &items->v, it);
    sw_strmap_set(&items->by_path, it->entry->path, it);
    return it;
}

static void set_link(struct project_item *it, const char *target)
{
    uint8_t digest[SW_SHA256_BYTES];

    it->link = sw_strdup(target);
    it->entry->size = strlen(target);
    it->entry->mode |= S_IFLNK | ACCESSPERMS;
    sw_sha256(target, strlen(target), digest);
    pb_set_bytes(&it->entry->sha256, digest, sizeof(digest));
}

static int set_listed(struct project_item *it, const char *text, struct sw_err *err)
{
    uint8_t digest[SW_SHA256_BYTES];

    if (strlen(text) > 2 * sizeof(digest) && sw_hex_parse(text, digest, sizeof(digest))) {
        text += 2 * sizeof(digest);
        text += *text == '*'; /* see "listing" in project_files.h */
        it->entry->mode |= S_IFREG;
        pb_set_bytes(&it->entry->sha256, digest, sizeof(digest));
        if (sw_uint_parse(text, SW_PROJECT_BYTES_MAX, &it->entry->size) == 0)
            return 0;
    }
    return sw_err_set(err, SW_E_INVALID, "the listing has an invalid digest or size");
}

/* Return: NULL unless @name is new, and is the first entry or is in a directory of the archive. */
static char *path_in_volume(const struct reading *r, const char *name)
{
    const size_t skip = strlen(SW_PROJECT_ENTRY);
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    const struct project_item *parent;

    if (strcspn(name, "/") != skip || strncmp(name, SW_PROJECT_ENTRY, skip) != 0)
        return NULL;
    path = sw_asprintf("%s%s", r->subpath, name + skip);
    if (path[strlen(path) - 1] == '/')
        path[strlen(path) - 1] = '\0';
    parent = find_parent(r->items, path);
    if (strlen(path) >= PATH_MAX || !sw_project_path_is_valid(path, PROJECT_DEPTH_MAX) ||
        sw_strmap_get(&r->items->by_path, path) != NULL ||
        (parent != NULL ? !S_ISDIR(parent->entry->mode) : strcmp(path, SW_PROJECT_ROOT) != 0))
        return NULL;
    return sw_steal(path);
}

static int on_entry(void *arg, const struct tar_entry *e, struct sw_err *err)
{
    struct reading *r = arg;
    SW_CLEANUP(sw_free_ptr) char *path = path_in_volume(r, e->path);
    struct project_item *it;

    if (path == NULL)
        return sw_err_set(err, SW_E_INVALID, "the archive has an invalid or repeated path");
    if (e->size > SW_PROJECT_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID, "the archive is too large");
    if (r->items->n > SW_PROJECT_ENTRIES_MAX + SW_PROJECT_DEPTH_MAX)
        return sw_err_set(err, SW_E_INVALID, "the archive has too many entries");
    it = add_item(r->items, path, e->mode & (ACCESSPERMS | S_ISVTX));
    it->entry->untracked = e->uid == SW_PROJECT_UID_UNTRACKED;
    it->unsent = e->uid == SW_PROJECT_UID_UNSENT && e->type == TAR_FILE;
    if (e->type == TAR_FOLDER) {
        it->entry->mode |= S_IFDIR;
    } else if (e->type == TAR_FILE && e->link[0] != '\0') {
        r->items->is_listing = true;
        return set_listed(it, e->link, err);
    } else if (e->type == TAR_FILE) {
        it->entry->mode |= S_IFREG;
        it->entry->size = e->size;
        it->stream = r->items->content.stream;
        it->offset = r->offset;
        r->file = it;
        sw_sha256_init(&r->hash);
    } else if (e->type == TAR_SYMLINK && strcmp(path, r->subpath) != 0) {
        set_link(it, e->link);
    } else {
        return sw_err_set(err, SW_E_INVALID, "the archive has an entry of an unsupported type");
    }
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *)
{
    struct reading *r = arg;

    if (r->file != nullptr)
        sw_sha256_add(&r->hash, data, n);
    return 0;
}

static int on_end(void *arg, struct sw_err *)
{
    struct reading *r = arg;
    uint8_t digest[SW_SHA256_BYTES];

    if (r->file != nullptr) {
        sw_sha256_final(&r->hash, digest);
        pb_set_bytes(&r->file->entry->sha256, digest, sizeof(digest));
    }
    r->file = nullptr;
    return 0;
}

/* A piece ends with a block, so that on_entry() finds the content of a file at r->offset. */
static int read_chunk(struct reading *r, struct tar_reader *tar, struct sw_err *err)
{
    const struct project_content *c = &r->items->content;

    if (r->total + c->len > SW_PROJECT_ARCHIVE_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID, "the archive is too large");
    for (r->offset = 0; r->offset < c->len;) {
        const size_t n = SW_MIN(c->len - r->offset, TAR_BLOCK - r->total % TAR_BLOCK);

        r->offset += n;
        r->total += n;
        if (tar_push(tar, (const char *)c->data + r->offset - n, n, err) < 0)
            return err->code;
    }
    return 0;
}

int project_items_read(struct project_items *out, const char *subpath, const struct sw_buf *archive,
                       struct sw_err *err)
{
    struct reading r = { .items = out, .subpath = subpath };
    SW_CLEANUP(tar_fini)
    struct tar_reader tar = {
        .on_entry = on_entry, .on_data = on_data, .on_end = on_end, .arg = &r
    };
    int result;

    for (const char *p = subpath; (p = strchr(p, '/')) != NULL; p++) {
        SW_CLEANUP(sw_free_ptr) char *dir = sw_strndup(subpath, (size_t)(p - subpath));

        add_item(out, dir, S_IFDIR | 0755)->implied = true;
    }
    if (archive->len == 0) {
        add_item(out, subpath, S_IFDIR | 0755)->implied = true;
        return 0;
    }
    out->content.archive = archive;
    while ((result = project_content_next(&out->content, err)) == 0) {
        if (read_chunk(&r, &tar, err) < 0)
            return err->code;
    }
    if (result < 0)
        return result;
    if (!tar.ended || sw_strmap_get(&out->by_path, subpath) == NULL)
        return sw_err_set(err, SW_E_INVALID, "the archive is incomplete");
    return 0;
}

void project_items_fini(struct project_items *items)
{
    for (size_t i = 0; i < items->n; i++) {
        pb_free(items->v[i]->entry);
        sw_free(items->v[i]->link);
        sw_free(items->v[i]->staged);
        sw_free(items->v[i]);
    }
    sw_free(items->v);
    sw_map_fini(&items->by_path);
    project_content_fini(&items->content);
}
