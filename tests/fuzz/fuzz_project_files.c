// uses: agent_project
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the manifest of a project volume and the archive of a mount, also compressed or as a listing. No accepted path may leave the project's
 * root, and each file must be written with the content that its entry describes. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "agent/volume/project/priv.h"
#include "common/base/macro.h"
#include "common/project/chunks.h"
#include "common/tar/tar.h"
#include "proto/pb.h"

#define CHECKSUM 148
#define MAGIC    257

static void check_path(const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *dir = sw_asprintf("%s/", path);

    if (strstr(dir, SW_PROJECT_ROOT "/") != dir || strstr(dir, "/../") != NULL)
        abort();
}

/* Otherwise hardly any mutated header would be valid. */
static void correct_checksum(uint8_t *block)
{
    unsigned sum = 0;

    if (block[MAGIC] != 'u')
        return;
    memset(block + CHECKSUM, ' ', 8);
    for (size_t i = 0; i < TAR_BLOCK; i++)
        sum += block[i];
    (void)snprintf((char *)block + CHECKSUM, 8, "%06o", sum & 0777777);
}

static void compress(struct sw_buf *archive, size_t chunk_bytes)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf plain = *archive;

    sw_buf_init(archive);
    sw_buf_puts(archive, SW_CHUNKS_MAGIC);
    for (size_t at = 0; at < plain.len; at += chunk_bytes)
        sw_chunk_compress_fast(plain.data + at, SW_MIN(chunk_bytes, plain.len - at), archive);
}

static bool writes_its_content(struct project_items *items, const struct project_item *it)
{
    PROJECT_FILE(f);

    f.fd = memfd_create("content", MFD_CLOEXEC);
    return project_item_write(items, it, f.fd) == 0 && fstat(f.fd, &f.st) == 0 &&
           project_file_matches(&f, it->entry);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ProjectManifest *m = project_manifest_decode(data, size);
    SW_CLEANUP(project_items_fini) struct project_items items = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf archive = SW_BUF_INIT;
    struct sw_err err;

    for (size_t i = 0; m != NULL && i < m->n_entries; i++)
        check_path(m->entries[i]->path);
    for (size_t i = 0; m != NULL && i < m->n_pending; i++)
        check_path(m->pending[i]->path);
    sw_buf_add(&archive, data, size);
    for (size_t at = 0; at + TAR_BLOCK <= archive.len; at += TAR_BLOCK)
        correct_checksum(archive.data + at);
    if (size % 4 >= 2)
        compress(&archive, 100 + size % 700);
    if (project_items_read(&items, size % 2 == 0 ? "files" : "files/a/b", &archive, &err) < 0)
        return 0;
    for (size_t i = 0; i < items.n; i++) {
        const struct project_item *it = items.v[i];

        check_path(it->entry->path);
        if ((i > 0 && !S_ISDIR(it->parent->entry->mode)) ||
            (S_ISREG(it->entry->mode) && !items.is_listing && !writes_its_content(&items, it)))
            abort();
    }
    return 0;
}
