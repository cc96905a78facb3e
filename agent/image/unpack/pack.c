/* SPDX-License-Identifier: Apache-2.0
 * pack.c - the files that frames bring, as a tar. */
#include <string.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>

#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/jobs.h"
#include "common/base/fd.h"

#define TAR_BLOCK 10240

/* Never fails for libarchive, which leaks its buffers after a failed write (3.6): whoever read the
 * archive and went away is no one to report to, either. */
static la_ssize_t write_out(struct archive *a, void *arg, const void *block, size_t n)
{
    (void)a;
    (void)arg;
    if (sw_write_all(JOB_OUT, block, n) < 0)
        _exit(1);
    return (la_ssize_t)n;
}

static int begin_file(struct archive *a, const struct frame *f)
{
    struct archive_entry *e = archive_entry_new();
    uint64_t size = 0;
    const char *path = frame_unpack_file(f, &size);
    int r;

    if (e == NULL || path == NULL) {
        archive_entry_free(e);
        return job_fail(path == NULL ? "a file without a name" : "out of memory");
    }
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
    struct archive *a = archive_write_new();
    int r = 0;

    /* padded as tar pads, but written by what a pipe holds */
    if (a == NULL || archive_write_set_format_pax_restricted(a) != ARCHIVE_OK ||
        archive_write_set_bytes_per_block(a, 6 * TAR_BLOCK) != ARCHIVE_OK ||
        archive_write_set_bytes_in_last_block(a, TAR_BLOCK) != ARCHIVE_OK ||
        archive_write_open(a, NULL, NULL, write_out, NULL) != ARCHIVE_OK)
        r = job_fail("out of memory");
    if (r == 0)
        r = pack_files(a);
    if (r == 0 && archive_write_close(a) != ARCHIVE_OK)
        r = job_fail("write the archive: %s", archive_error_string(a));
    if (r == 0)
        frame_write(1, FRAME_DONE, NULL, 0);
    archive_write_free(a);
    return r;
}
