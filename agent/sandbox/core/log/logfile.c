/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/core/log/logfile.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include "agent/sandbox/core/log/log_json.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#if __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
#error "the log's integers are stored as they are in memory"
#endif

#define OPEN_FLAGS (O_RDWR | O_APPEND | O_CREAT | O_NOFOLLOW | O_CLOEXEC)
/* Encoded lines are written once there are this many bytes. The rest of the buffer is touched only
 * by long lines, which keeps the shim's private memory small. */
#define JSON_FLUSH 16384

void logfile_json_name(const char *bundle, char out[LOGFILE_NAME_MAX])
{
    (void)snprintf(out, LOGFILE_NAME_MAX, "%.64s-json.log", basename(bundle));
}

void logfile_name(const char *name, unsigned n, char out[LOGFILE_NAME_MAX])
{
    if (n == 0)
        (void)snprintf(out, LOGFILE_NAME_MAX, "%.80s", name);
    else
        (void)snprintf(out, LOGFILE_NAME_MAX, "%.80s.%u", name, n);
}

long logfile_check(const uint8_t *p, size_t len, struct logfile_head *head)
{
    struct logfile_head h;
    uint32_t again;
    size_t whole;

    if (len < sizeof(h))
        return 0;
    memcpy(&h, p, sizeof(h));
    if (h.magic != LOGFILE_MAGIC || h.len == 0 || h.len > LOGFILE_DATA_MAX || h.stream < 1 ||
        h.stream > 2)
        return -1;
    whole = sizeof(h) + h.len + LOGFILE_TAIL;
    if (len < whole)
        return 0;
    memcpy(&again, p + sizeof(h) + h.len, sizeof(again));
    if (again != h.len)
        return -1;
    *head = h;
    return (long)whole;
}

size_t logfile_skip_damage(const uint8_t *p, size_t len)
{
    const uint8_t *next = memchr(p + 1, LOGFILE_MAGIC & 0xff, len - 1);

    return next != NULL ? (size_t)(next - p) : len;
}

uint64_t logfile_json_end(int fd, uint64_t size)
{
    uint8_t block[1024];

    while (size > 0) {
        size_t n = (size_t)SW_MIN(size, (uint64_t)sizeof(block));
        ssize_t got = pread(fd, block, n, (off_t)(size - n));
        const uint8_t *last;

        if (got < 0)
            return size; /* do not let a read error cut the file */
        size -= n;
        last = memrchr(block, '\n', (size_t)got);
        if (last != NULL)
            return size + (uint64_t)(last - block) + 1;
    }
    return 0;
}

/* Length of the run of whole records, for a file whose last write was cut off. */
static uint64_t whole_size(int fd, uint64_t size)
{
    struct logfile_head h;
    uint32_t tail;
    uint64_t at = 0;

    /* The usual case first: the last record is whole. */
    if (size > sizeof(h) + LOGFILE_TAIL &&
        pread(fd, &tail, sizeof(tail), (off_t)(size - sizeof(tail))) == sizeof(tail) && tail > 0 &&
        tail <= LOGFILE_DATA_MAX && size >= sizeof(h) + tail + LOGFILE_TAIL &&
        pread(fd, &h, sizeof(h), (off_t)(size - LOGFILE_TAIL - tail - sizeof(h))) == sizeof(h) &&
        h.magic == LOGFILE_MAGIC && h.len == tail)
        return size;
    while (at + sizeof(h) <= size && pread(fd, &h, sizeof(h), (off_t)at) == sizeof(h)) {
        uint64_t next = at + sizeof(h) + h.len + LOGFILE_TAIL;

        if (h.magic != LOGFILE_MAGIC || h.len == 0 || h.len > LOGFILE_DATA_MAX || next > size)
            break;
        at = next;
    }
    return at;
}

/* Cuts off an incomplete record at the end of the file and sets l->size. Return: 0 or -errno. */
static int mend(struct logfile *l)
{
    off_t size = lseek(l->fd, 0, SEEK_END);
    uint64_t whole;

    if (size < 0)
        return -errno;
    l->size = (uint64_t)size;
    whole = l->json != NULL ? logfile_json_end(l->fd, l->size) : whole_size(l->fd, l->size);
    if (whole != l->size && ftruncate(l->fd, (off_t)whole) < 0)
        return -errno;
    l->size = whole;
    return 0;
}

static int open_current(struct logfile *l, struct sw_err *err)
{
    int r;

    l->fd = openat(l->dir, l->name, OPEN_FLAGS, 0640);
    r = l->fd >= 0 ? mend(l) : -errno;
    if (r == 0)
        return 0;
    logfile_close(l);
    return sw_err_errno(err, -r, "open log");
}

int logfile_open(struct logfile *l, int dir, uint64_t bytes, unsigned files, struct sw_err *err)
{
    struct logfile_head h;

    *l = (struct logfile){
        .dir = dir, .bytes = bytes, .files = files, .turn = 1, .name = LOGFILE_BINARY
    };
    if (open_current(l, err) < 0)
        return err->code;
    if (l->size > 0 && pread(l->fd, &h, sizeof(h), 0) == sizeof(h))
        l->turn = LOGFILE_TURN(h.flags);
    return 0;
}

int logfile_open_json(struct logfile *l, int dir, const struct logfile_json_options *o,
                      struct sw_err *err)
{
    *l = (struct logfile){ .dir = dir, .fd = -1, .bytes = o->bytes, .files = o->files };
    if (strlen(o->attrs) > LOG_JSON_ATTRS_MAX)
        return sw_err_set(err, SW_E_INVALID, "the attributes of the log are too long");
    logfile_json_name(o->bundle, l->name);
    l->json = sw_try_malloc(JSON_FLUSH + LOG_JSON_LINE_MAX);
    l->attrs = o->attrs[0] != '\0' ? sw_try_strdup(o->attrs) : NULL;
    if (l->json == NULL || (l->attrs == NULL && o->attrs[0] != '\0')) {
        logfile_close(l);
        return sw_err_set(err, -ENOMEM, "open log");
    }
    return open_current(l, err);
}

static void remove_binary_files(int dir)
{
    char name[LOGFILE_NAME_MAX];
    unsigned n = 0;

    do
        logfile_name(LOGFILE_BINARY, n++, name);
    while (unlinkat(dir, name, 0) == 0);
}

static void rotate(struct logfile *l)
{
    char from[LOGFILE_NAME_MAX];
    char to[LOGFILE_NAME_MAX];
    int fd;

    logfile_name(l->name, l->files - 1, to);
    if (l->json != NULL && faccessat(l->dir, to, F_OK, 0) == 0)
        remove_binary_files(l->dir);
    for (unsigned n = l->files - 1; n > 0; n--) {
        logfile_name(l->name, n - 1, from);
        logfile_name(l->name, n, to);
        (void)renameat(l->dir, from, l->dir, to);
    }
    if (l->files == 1)
        (void)unlinkat(l->dir, l->name, 0);
    fd = openat(l->dir, l->name, OPEN_FLAGS | O_TRUNC, 0640);
    if (fd < 0)
        return; /* no room for a new inode: the old file grows on */
    (void)close(l->fd);
    l->fd = fd;
    l->size = 0;
    l->turn = l->turn % LOGFILE_TURNS + 1;
}

static void append(struct logfile *l, const struct iovec *iov, int n, size_t len)
{
    ssize_t written = len > 0 ? writev(l->fd, iov, n) : 0;

    if (written == (ssize_t)len)
        l->size += len;
    else if (written > 0) /* the disk is full */
        (void)mend(l);
}

static void write_binary(struct logfile *l, struct logfile_head *h, const void *p)
{
    const struct iovec iov[] = { { h, sizeof(*h) },
                                 { (void *)(uintptr_t)p, h->len },
                                 { &h->len, LOGFILE_TAIL } };
    size_t whole = sizeof(*h) + h->len + LOGFILE_TAIL;

    if (l->size > 0 && l->size + whole > l->bytes)
        rotate(l);
    h->flags = (uint8_t)(h->flags | l->turn << 2);
    append(l, iov, SW_ARRAY_LEN(iov), whole);
}

static void flush_json(struct logfile *l, size_t len)
{
    append(l, &(struct iovec){ l->json, len }, 1, len);
}

static void write_json(struct logfile *l, const struct logfile_head *h, const uint8_t *p)
{
    char time[SW_RFC3339_MAX];
    const struct log_json_meta meta = { .stream = h->stream, .attrs = l->attrs, .time = time };
    const uint8_t *end = p + h->len;
    bool may_rotate = true;
    size_t pending = 0;

    sw_rfc3339_fixed(h->ns, time);
    while (p < end) {
        const uint8_t *newline = memchr(p, '\n', (size_t)(end - p));
        size_t len = (size_t)((newline != NULL ? newline + 1 : end) - p);
        size_t n = log_json_encode(l->json + pending, p, len, &meta);

        if (may_rotate && l->size + pending > 0 && l->size + pending + n > l->bytes) {
            flush_json(l, pending);
            rotate(l);
            may_rotate = l->size == 0; /* do not repeat a failed rotation for every line */
            memmove(l->json, l->json + pending, n);
            pending = 0;
        }
        pending += n;
        p += len;
        if (pending >= JSON_FLUSH || p == end) {
            flush_json(l, pending);
            pending = 0;
        }
    }
}

void logfile_write(struct logfile *l, unsigned stream, unsigned flags, int64_t ns, const void *p,
                   size_t len)
{
    struct logfile_head h = { .magic = LOGFILE_MAGIC,
                              .stream = (uint8_t)stream,
                              .flags = (uint8_t)flags,
                              .len = (uint32_t)len,
                              .ns = ns };

    if (l->fd < 0)
        return;
    if (lseek(l->fd, 0, SEEK_END) != (off_t)l->size) /* it has been truncated */
        (void)mend(l);
    if (l->json != NULL)
        write_json(l, &h, p);
    else
        write_binary(l, &h, p);
}

void logfile_close(struct logfile *l)
{
    sw_close_ptr(&l->fd);
    sw_free(sw_steal(l->json));
    sw_free(sw_steal(l->attrs));
}
