/* SPDX-License-Identifier: Apache-2.0
 * archive.c - validate the archive of a mount and list its entries. Pure. */
#include <limits.h>
#include <string.h>

#include "agent/volume/project/priv.h"
#include "common/base/id.h"
#include "common/base/parse.h"
#include "common/crypto/secret.h"
#include "common/project/chunks.h"
#include "common/tar/tar.h"
#include "proto/pb.h"

struct reading {
    struct project_items *items;
    const char *subpath;
    const uint8_t *next, *end; /* what the tar reader has not been given yet */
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

static void set_content(Swarm__V1__ProjectEntry *e, uint32_t type, const void *data, size_t len)
{
    uint8_t digest[SW_SHA256_BYTES];

    sw_sha256(data, len, digest);
    pb_set_bytes(&e->sha256, digest, sizeof(digest));
    e->size = len;
    e->mode |= type;
}

static int set_listed(struct project_item *it, const char *text, struct sw_err *err)
{
    uint8_t digest[SW_SHA256_BYTES];

    if (strlen(text) > 2 * sizeof(digest) && sw_hex_parse(text, digest, sizeof(digest))) {
        text += 2 * sizeof(digest);
        it->is_binary = *text == SW_PROJECT_LISTED_BINARY;
        it->entry->mode |= S_IFREG;
        pb_set_bytes(&it->entry->sha256, digest, sizeof(digest));
        if (sw_uint_parse(text + it->is_binary, SW_PROJECT_BYTES_MAX, &it->entry->size) == 0)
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
    const struct reading *r = arg;
    SW_CLEANUP(sw_free_ptr) char *path = path_in_volume(r, e->path);
    struct project_item *it;

    if (path == NULL)
        return sw_err_set(err, SW_E_INVALID, "the archive has an invalid or repeated path");
    if (e->size > (size_t)(r->end - r->next))
        return sw_err_set(err, SW_E_INVALID, "the archive is incomplete");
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
        it->data = r->next;
        it->is_binary = memchr(it->data, 0, (size_t)e->size) != NULL;
        set_content(it->entry, S_IFREG, it->data, (size_t)e->size);
    } else if (e->type == TAR_SYMLINK && strcmp(path, r->subpath) != 0) {
        it->link = sw_strdup(e->link);
        set_content(it->entry, S_IFLNK | ACCESSPERMS, it->link, strlen(it->link));
    } else {
        return sw_err_set(err, SW_E_INVALID, "the archive has an entry of an unsupported type");
    }
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    (void)arg, (void)data, (void)n, (void)err;
    return 0;
}

static int on_end(void *arg, struct sw_err *err)
{
    (void)arg, (void)err;
    return 0;
}

int project_archive_expand(struct sw_buf *archive, struct sw_err *err)
{
    SW_CLEANUP(sw_secret_buf_fini) struct sw_buf tar = SW_BUF_INIT;
    const uint8_t *at, *end;

    if (!sw_chunks_have_magic(archive->data, archive->len))
        return 0;
    at = archive->data + SW_CHUNKS_MAGIC_BYTES;
    end = archive->data + archive->len;
    do { /* without any chunk, it would pass for an empty directory */
        if (sw_chunk_expand(&at, end, &tar, err) < 0)
            return err->code;
        if (tar.len > PROJECT_ARCHIVE_BYTES_MAX)
            return sw_err_set(err, SW_E_INVALID, "the archive is too large");
    } while (at < end);
    sw_secret_buf_fini(archive);
    *archive = tar;
    sw_buf_init(&tar);
    return 0;
}

int project_items_read(struct project_items *out, const char *subpath, const struct sw_buf *archive,
                       struct sw_err *err)
{
    struct reading r = { out, subpath, archive->data, NULL };
    SW_CLEANUP(tar_fini)
    struct tar_reader tar = {
        .on_entry = on_entry, .on_data = on_data, .on_end = on_end, .arg = &r
    };

    for (const char *p = subpath; (p = strchr(p, '/')) != NULL; p++) {
        SW_CLEANUP(sw_free_ptr) char *dir = sw_strndup(subpath, (size_t)(p - subpath));

        add_item(out, dir, S_IFDIR | 0755)->implied = true;
    }
    if (archive->len == 0) {
        add_item(out, subpath, S_IFDIR | 0755)->implied = true;
        return 0;
    }
    /* With one block at a time, on_entry() finds a file's content at r.next, and need not copy it. */
    for (r.end = r.next + archive->len; r.end - r.next >= TAR_BLOCK;) {
        r.next += TAR_BLOCK;
        if (tar_push(&tar, (const char *)r.next - TAR_BLOCK, TAR_BLOCK, err) < 0)
            return err->code;
    }
    if (!tar.ended || sw_strmap_get(&out->by_path, subpath) == NULL)
        return sw_err_set(err, SW_E_INVALID, "the archive is incomplete");
    return 0;
}

void project_items_fini(struct project_items *items)
{
    for (size_t i = 0; i < items->n; i++) {
        pb_free(items->v[i]->entry);
        sw_free(items->v[i]->link);
        sw_free(items->v[i]);
    }
    sw_free(items->v);
    sw_map_fini(&items->by_path);
}
