/* SPDX-License-Identifier: Apache-2.0
 * job.c - how a job reports its progress and result, and writes a tar. */
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <archive.h>

#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/jobs.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define TAR_BLOCK 10240

int job_fail(const char *fmt, ...)
{
    char text[1024];
    va_list ap;
    int n;

    va_start(ap, fmt);
    n = vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    (void)frame_write(1, FRAME_ERROR, text, SW_MIN((size_t)n, sizeof(text) - 1));
    return 1;
}

int job_done(const struct frame_totals *totals)
{
    uint8_t packed[48];

    frame_pack_totals(totals, packed);
    return frame_write(1, FRAME_DONE, packed, sizeof(packed)) < 0;
}

void job_alive(const struct job_limits *limits)
{
    static int64_t told_ns;
    int64_t now = sw_mono_ns();

    if (now - told_ns < limits->alive_ms * SW_NS_PER_MS)
        return;
    told_ns = now;
    (void)frame_write(1, FRAME_ALIVE, NULL, 0); /* the next frame notices a reader that is gone */
}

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

struct archive *job_tar_new(void)
{
    struct archive *a = sw_allocated(archive_write_new());

    /* padded as tar pads, but written by what a pipe holds */
    if (archive_write_set_format_pax_restricted(a) != ARCHIVE_OK ||
        archive_write_set_bytes_per_block(a, 6 * TAR_BLOCK) != ARCHIVE_OK ||
        archive_write_set_bytes_in_last_block(a, TAR_BLOCK) != ARCHIVE_OK ||
        archive_write_open(a, NULL, NULL, write_out, NULL) != ARCHIVE_OK)
        sw_out_of_memory();
    return a;
}
