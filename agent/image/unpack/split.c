/* SPDX-License-Identifier: Apache-2.0
 * split.c - an image archive's files, or a stream without its compression, as frames.
 * The archive itself is never on disk. */
#include <stdio.h>
#include <string.h>

#include <archive.h>
#include <archive_entry.h>

#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/input.h"
#include "agent/image/unpack/jobs.h"
#include "agent/image/unpack/tarpath.h"
#include "common/base/macro.h"

#define PATH_LEN 4096

/* Counts @n more bytes of a file and sends them. With a NULL @data they are a hole. */
static int add_data(struct input *in, const void *data, uint64_t n, uint64_t *bytes)
{
    static const uint8_t zeros[FRAME_MAX];

    *bytes += n;
    if (input_check_size(in, *bytes) < 0)
        return job_fail("%s", input_error(in));
    if (data != NULL)
        return frame_write_data(1, data, (size_t)n) < 0;
    for (; n > 0; n -= SW_MIN(n, (uint64_t)FRAME_MAX))
        if (frame_write(1, FRAME_DATA, zeros, (size_t)SW_MIN(n, (uint64_t)FRAME_MAX)) < 0)
            return 1;
    return 0;
}

/* Return: 0, or the exit status: the parent went away, or the failure was reported. */
static int send_file(struct input *in, const char *path, int64_t size, uint64_t *bytes)
{
    const void *block;
    int64_t offset;
    int64_t at = 0;
    size_t n;
    int r;

    if (frame_write(1, FRAME_FILE, path, strlen(path)) < 0)
        return 1;
    while ((r = input_data(in, &block, &n, &offset)) == ARCHIVE_OK) {
        if (offset < at || offset > INT64_MAX - (int64_t)n)
            return job_fail("%.300s: invalid sparse file", path);
        if (add_data(in, NULL, (uint64_t)(offset - at), bytes) != 0 ||
            add_data(in, block, n, bytes) != 0)
            return 1;
        at = offset + (int64_t)n;
    }
    if (r != ARCHIVE_EOF)
        return job_fail("%s", input_error(in));
    if (size > at && add_data(in, NULL, (uint64_t)(size - at), bytes) != 0)
        return 1;
    return frame_write(1, FRAME_END, NULL, 0) < 0;
}

/* @to is relative to the archive's root, or for a symbolic link to the link's folder. */
static int send_link(const char *path, const char *to, bool symbolic)
{
    char joined[2 * PATH_LEN];
    char payload[2 * PATH_LEN];
    const char *slash = strrchr(path, '/');
    size_t n = strlen(path) + 1;

    if (symbolic && slash != NULL && to[0] != '/')
        snprintf(joined, sizeof(joined), "%.*s/%s", (int)(slash - path), path, to);
    else
        snprintf(joined, sizeof(joined), "%s", to);
    memcpy(payload, path, n);
    if (!tarpath_clean(joined, payload + n, sizeof(payload) - n))
        return job_fail("%s: the link's target '%.200s' is outside of the archive", path, to);
    return frame_write(1, FRAME_LINK, payload, n + strlen(payload + n)) < 0;
}

static int send_entry(struct input *in, struct archive_entry *e, uint64_t *bytes)
{
    char path[PATH_LEN];
    const char *name = archive_entry_pathname(e);

    if (name == NULL || !tarpath_clean(name, path, sizeof(path)))
        return job_fail("%.200s: the path is outside of the archive", name == NULL ? "?" : name);
    if (archive_entry_hardlink(e) == NULL && archive_entry_filetype(e) == AE_IFREG)
        return send_file(in, path, archive_entry_size(e), bytes);
    if (archive_entry_hardlink(e) != NULL)
        return send_link(path, archive_entry_hardlink(e), false);
    if (archive_entry_filetype(e) == AE_IFLNK && archive_entry_symlink(e) != NULL)
        return send_link(path, archive_entry_symlink(e), true);
    return 0;
}

int job_split(const struct job_limits *limits)
{
    struct input *in = input_open(limits, INPUT_DECOMPRESS);
    struct archive_entry *e;
    uint64_t bytes = 0;
    uint64_t entries = 0;
    int status = in == NULL || input_tar(in) == NULL;
    int r;

    while (status == 0 && (r = input_next_header(in, &e)) != ARCHIVE_EOF) {
        if (r != ARCHIVE_OK)
            status = job_fail("%s", input_error(in));
        else if (++entries > limits->files)
            status =
                job_fail("the archive has more than %llu files", (unsigned long long)limits->files);
        else
            status = send_entry(in, e, &bytes);
    }
    if (status == 0)
        status = job_done(&(struct frame_totals){ .bytes = bytes, .entries = entries });
    input_close(in);
    return status;
}

int job_inflate(const struct job_limits *limits)
{
    static const char name[] = "layer";
    struct input *in = input_open(limits, INPUT_DECOMPRESS);
    const void *block;
    uint64_t bytes = 0;
    int status = in == NULL || frame_write(1, FRAME_FILE, name, strlen(name)) < 0;

    for (ssize_t n; status == 0 && (n = input_read(in, &block)) != 0;)
        status = n < 0 ? job_fail("%s", input_error(in)) : add_data(in, block, (uint64_t)n, &bytes);
    if (status == 0)
        status = frame_write(1, FRAME_END, NULL, 0) < 0 ||
                 job_done(&(struct frame_totals){ .bytes = bytes, .entries = 1 }) != 0;
    input_close(in);
    return status;
}
