/* SPDX-License-Identifier: Apache-2.0
 * pack.c - the files that frames bring, as a tar. */
#include <string.h>

#include <archive.h>
#include <archive_entry.h>

#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/jobs.h"
#include "common/base/alloc.h"

static int begin_file(struct archive *a, const struct frame *f)
{
    struct archive_entry *e;
    uint64_t size = 0;
    const char *path = frame_unpack_file(f, &size);
    int r;

    if (path == NULL)
        return job_fail("a file without a name");
    e = sw_allocated(archive_entry_new());
    archive_entry_set_pathname(e, path);
    archive_entry_set_filetype(e, AE_IFREG);
    archive_entry_set_perm(e, 0644);
    archive_entry_set_size(e, (la_int64_t)size);
    archive_entry_set_mtime(e, 0, 0); /* the same files make the same archive */
    r = archive_write_header(a, e);
    archive_entry_free(e);
    return r == ARCHIVE_OK ? 0 : job_fail("%s: %s", path, archive_error_string(a));
}

static int pack_files(struct archive *a)
{
    static const struct frame_wait patient = { -1, -1 };
    static struct frame f;
    struct sw_err err;
    int r = 0;

    while (r == 0) {
        if (frame_read(0, &patient, &f, &err) < 0)
            return job_fail("%s", err.msg);
        if (f.type == FRAME_DONE)
            break;
        if (f.type == FRAME_FILE)
            r = begin_file(a, &f);
        else if (f.type != FRAME_DATA)
            r = job_fail("unexpected frame");
        else if (archive_write_data(a, f.payload, f.len) != (la_ssize_t)f.len)
            r = job_fail("write the archive: %s", archive_error_string(a));
    }
    return r;
}

int job_pack(void)
{
    struct archive *a = job_tar_new();
    int r = pack_files(a);

    if (r == 0 && archive_write_close(a) != ARCHIVE_OK)
        r = job_fail("write the archive: %s", archive_error_string(a));
    if (r == 0)
        r = frame_write(1, FRAME_DONE, NULL, 0) < 0;
    archive_write_free(a);
    return r;
}
