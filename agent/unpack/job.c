/* SPDX-License-Identifier: Apache-2.0
 * job.c - what the jobs share: input, and words to whoever waits. */
#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <archive.h>

#include "agent/unpack/frame.h"
#include "agent/unpack/jobs.h"
#include "common/base/macro.h"
#include "common/base/time.h"

/* Protection against decompression bombs. Deflate cannot exceed 1032:1, so gzip is never rejected.
 * Other formats compress zeros much further, and real images contain empty database files, so a
 * share of the size limit is exempt from the ratio. */
#define RATIO_MAX      1100
#define FREE_SHARE     16
#define FREE_BYTES_MAX (UINT64_C(4) << 30)

int job_check_size(const struct job_limits *limits, struct archive *a, uint64_t bytes,
                   struct sw_err *err)
{
    uint64_t free_bytes = SW_MIN(limits->bytes / FREE_SHARE, FREE_BYTES_MAX);
    uint64_t packed = (uint64_t)archive_filter_bytes(a, -1);

    if (bytes > limits->bytes)
        return sw_err_set(err, SW_E_INVALID, "the archive is larger than %llu bytes",
                          (unsigned long long)limits->bytes);
    if (bytes > free_bytes && (bytes - free_bytes) / RATIO_MAX > packed)
        return sw_err_set(err, SW_E_INVALID,
                          "the archive unpacks to more than %d times its size (%llu bytes from "
                          "%llu); if that is intended, compress it with gzip",
                          RATIO_MAX, (unsigned long long)bytes, (unsigned long long)packed);
    return 0;
}

int job_fail(const char *fmt, ...)
{
    char text[1024];
    va_list ap;
    int n;

    va_start(ap, fmt);
    n = vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    frame_write(1, FRAME_ERROR, text, SW_MIN((size_t)n, sizeof(text) - 1));
    return 1;
}

void job_alive(const struct job_limits *limits)
{
    static int64_t told_ns;
    int64_t now = sw_mono_ns();

    if (now - told_ns < limits->alive_ms * SW_NS_PER_MS)
        return;
    told_ns = now;
    frame_write(1, FRAME_ALIVE, NULL, 0); /* a reader that went away is met by the next frame */
}

/* Waiting for input is no lack of progress: it may be a slow client's upload. */
static la_ssize_t read_input(struct archive *a, void *arg, const void **block)
{
    static uint8_t bytes[65536];
    const struct job_limits *limits = arg;

    for (;;) {
        struct pollfd in = { 0, POLLIN, 0 };
        int ready = poll(&in, 1, limits->alive_ms);
        ssize_t n;

        job_alive(limits);
        if (ready == 0 || (ready < 0 && errno == EINTR))
            continue;
        n = read(0, bytes, sizeof(bytes));
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            archive_set_error(a, errno, "read the archive: %s", strerror(errno));
        *block = bytes;
        return n;
    }
}

int job_open(struct archive *a, const struct job_limits *limits)
{
    return archive_read_open(a, (void *)(uintptr_t)limits, NULL, read_input, NULL) == ARCHIVE_OK
               ? 0
               : job_fail("%s", archive_error_string(a));
}

struct archive *job_reader(const struct job_limits *limits, bool raw)
{
    struct archive *a = archive_read_new();

    if (a == NULL) {
        job_fail("out of memory");
        return NULL;
    }
    archive_read_support_filter_gzip(a);
    archive_read_support_filter_bzip2(a);
    archive_read_support_filter_xz(a);
    archive_read_support_filter_zstd(a);
    if (raw) {
        archive_read_support_format_raw(a);
        archive_read_support_format_empty(a);
    } else {
        archive_read_support_format_tar(a);
    }
    if (job_open(a, limits) != 0) {
        archive_read_free(a);
        return NULL;
    }
    return a;
}
