// uses: agent_unpack agent_unpack_frame
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the reading of untrusted archives. The report must consist of complete frames, contain
 * only clean paths, and have a final frame.
 *
 * Only jobs that write no files are run, because nothing confines them here. Some inputs are
 * converted to tar headers with valid checksums, since few random inputs would pass that check. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agent/image/unpack/frame.h"
#include "agent/image/unpack/jobs.h"
#include "agent/image/unpack/tarpath.h"
#include "common/base/fd.h"
#include "common/base/macro.h"

#define BLOCK 512

struct input {
    const uint8_t *at;
    size_t len;
};

/* Copies a length-prefixed string from the input, up to @max bytes. Return: its length. */
static size_t take(struct input *in, void *out, size_t max)
{
    size_t n = in->len > 0 ? SW_MIN((size_t)*in->at, SW_MIN(max, in->len - 1)) : 0;

    if (in->len > 0) {
        memcpy(out, in->at + 1, n);
        in->at += n + 1;
        in->len -= n + 1;
    }
    return n;
}

static void write_entry(int fd, struct input *in)
{
    char head[BLOCK] = "";
    char body[BLOCK] = "";
    unsigned sum = 0;
    size_t n;

    take(in, head, 100);       /* name */
    take(in, head + 156, 1);   /* type */
    take(in, head + 157, 100); /* link */
    n = take(in, body, 255);
    (void)snprintf(head + 100, 8, "%07o", 0644);
    (void)snprintf(head + 124, 12, "%011zo", n);
    memcpy(head + 257,
           "ustar\0"
           "00",
           8);
    memset(head + 148, ' ', 8);
    for (size_t i = 0; i < BLOCK; i++)
        sum += (unsigned char)head[i];
    (void)snprintf(head + 148, 8, "%06o", sum);
    if (sw_write_all(fd, head, BLOCK) < 0 || (n > 0 && sw_write_all(fd, body, BLOCK) < 0))
        abort();
}

static void put_file(int at)
{
    int fd = memfd_create("fuzz", 0);

    if (fd < 0 || dup2(fd, at) < 0 || close(fd) < 0)
        abort();
}

static void check_path(const char *path)
{
    static char again[8192];

    if (!tarpath_clean(path, again, sizeof(again)) || strcmp(path, again) != 0)
        abort();
}

static void check_report(int status)
{
    static struct frame f;
    const struct frame_wait wait = { -1, -1 };
    enum frame_type last = FRAME_ALIVE;
    struct sw_err err;

    if (lseek(1, 0, SEEK_SET) < 0)
        abort();
    for (; frame_read(1, &wait, &f, &err) == 0; last = f.type) {
        if (last == FRAME_DONE || last == FRAME_ERROR)
            abort();
        if (f.type == FRAME_FILE || f.type == FRAME_LINK)
            check_path((const char *)f.payload);
        if (f.type == FRAME_LINK)
            check_path((const char *)f.payload + strlen((const char *)f.payload) + 1);
    }
    if (last != (status == 0 ? FRAME_DONE : FRAME_ERROR))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct job_limits limits = { .bytes = 65536, .files = 100, .alive_ms = 1000 };
    const struct job_copy look = { .look = true, .name = "", .as = "" };
    struct input in = { data + 1, size - 1 };
    int status;

    if (size == 0)
        return 0;
    put_file(0);
    put_file(1);
    if (data[0] >= 64 && sw_write_all(0, data + 1, size - 1) < 0)
        abort();
    while (data[0] < 64 && in.len > 0)
        write_entry(0, &in);
    if (lseek(0, 0, SEEK_SET) < 0)
        abort();
    if (data[0] % 4 == 0)
        status = job_inflate(&limits);
    else
        status = data[0] % 4 == 1 ? job_copy_in(&limits, &look) : job_split(&limits);
    check_report(status);
    return 0;
}
