/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/sandbox/core/log/log_read.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/core/log/log_json.h"
#include "agent/sandbox/core/log/log_seek.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"

/* A read takes BLOCK_USUAL bytes. Only a JSON line can need more, so the rest of the buffer is
 * rarely touched. */
#define BLOCK_USUAL (4 * (LOGFILE_DATA_MAX + 64))
#define BLOCK_MAX   (LOG_JSON_LINE_MAX + 1)
/* File times come from a coarser clock than the times of records. */
#define MTIME_SLACK_S 2

void log_reader_init(struct log_reader *r, int dir, const char *bundle)
{
    *r = (struct log_reader){ .dir = dir, .fd = -1 };
    logfile_json_name(bundle, r->json_name);
}

void log_reader_fini(struct log_reader *r)
{
    sw_close_ptr(&r->fd);
    sw_free(sw_steal(r->block));
}

/* ---- files ---- */

static const char *series(const struct log_reader *r, bool json)
{
    return json ? r->json_name : LOGFILE_BINARY;
}

static int64_t mtime_ns(const struct stat *st)
{
    return (int64_t)st->st_mtim.tv_sec * SW_NS_PER_S + st->st_mtim.tv_nsec;
}

static int prepare(struct log_reader *r)
{
    struct stat binary;
    struct stat json;

    r->json_is_older = fstatat(r->dir, LOGFILE_BINARY, &binary, 0) == 0 &&
                       fstatat(r->dir, r->json_name, &json, 0) == 0 &&
                       mtime_ns(&json) < mtime_ns(&binary);
    if (r->block == NULL)
        r->block = sw_try_malloc(BLOCK_MAX);
    return r->block != NULL ? 0 : -ENOMEM;
}

/* @fd: owned. */
static void enter_file(struct log_reader *r, int fd, bool json)
{
    sw_close_ptr(&r->fd);
    r->fd = fd;
    r->json = json;
    r->at = 0;
    r->reread = false;
}

/* Opens the file after the current one. Return: a descriptor; -ENOENT; -errno. */
static int open_newer(const struct log_reader *r, bool *json)
{
    int fd = log_younger(r->dir, series(r, r->json), r->fd);

    *json = r->json;
    if (fd != -ENOENT || r->json != r->json_is_older)
        return fd;
    *json = !r->json;
    return log_oldest(r->dir, series(r, *json));
}

/* ---- truncation ---- */

/* Return: whether the file still has the bytes before r->at. */
static bool read_mark(const struct log_reader *r, uint8_t mark[LOG_READ_MARK])
{
    size_t n = (size_t)SW_MIN(r->at, (uint64_t)LOG_READ_MARK);

    memset(mark, 0, LOG_READ_MARK);
    return n == 0 || pread(r->fd, mark, n, (off_t)(r->at - n)) == (ssize_t)n;
}

/* The size does not tell, because the file may have grown again since. */
static bool was_truncated(const struct log_reader *r)
{
    uint8_t now[LOG_READ_MARK];

    return r->at > 0 && (!read_mark(r, now) || memcmp(now, r->mark, sizeof(now)) != 0);
}

/* ---- forwards ---- */

int log_reader_seek(struct log_reader *r, int64_t since_ns)
{
    struct stat st;
    bool json;
    int fd = prepare(r);

    if (fd < 0)
        return fd;
    json = r->json_is_older;
    fd = log_oldest(r->dir, series(r, json));
    if (fd == -ENOENT) {
        json = !json;
        fd = log_oldest(r->dir, series(r, json));
    }
    if (fd < 0)
        return fd;
    do
        enter_file(r, fd, json);
    while (fstat(r->fd, &st) == 0 && st.st_mtime + MTIME_SLACK_S < since_ns / SW_NS_PER_S &&
           (fd = open_newer(r, &json)) >= 0);
    return 0;
}

/* These two return the number of bytes that are done with, or the error of @record. */
static long take_binary(const uint8_t *p, size_t len, log_record_fn *record, void *arg)
{
    struct logfile_head h;
    size_t used = 0;
    long n;

    while ((n = logfile_check(p + used, len - used, &h)) != 0) {
        int r = n > 0 ? record(arg, &h, p + used + sizeof(h)) : 0;

        if (r < 0)
            return r;
        used += n > 0 ? (size_t)n : logfile_skip_damage(p + used, len - used);
    }
    return (long)used;
}

static long take_json(uint8_t *p, size_t len, log_record_fn *record, void *arg)
{
    struct logfile_head h;
    size_t used = 0;
    uint8_t *end;

    while ((end = memchr(p + used, '\n', len - used)) != NULL) {
        uint8_t *line = p + used;
        int r = log_json_decode(line, (size_t)(end - line), &h) ? record(arg, &h, line) : 0;

        if (r < 0)
            return r;
        used = (size_t)(end - p) + 1;
    }
    return (long)(used == 0 && len == BLOCK_MAX ? len : used); /* no line is that long */
}

/* Return: the number of bytes by which the reader has advanced; -errno. */
static long read_block(struct log_reader *r, log_record_fn *record, void *arg)
{
    ssize_t n;
    long used;

    if (was_truncated(r))
        r->at = 0;
    n = pread(r->fd, r->block, BLOCK_USUAL, (off_t)r->at);
    if (r->json && n == BLOCK_USUAL && memchr(r->block, '\n', (size_t)n) == NULL)
        n = pread(r->fd, r->block, BLOCK_MAX, (off_t)r->at);
    if (n < 0)
        return -errno;
    used = r->json ? take_json(r->block, (size_t)n, record, arg)
                   : take_binary(r->block, (size_t)n, record, arg);
    if (used > 0) {
        r->at += (uint64_t)used;
        (void)read_mark(r, r->mark);
    }
    return used;
}

int log_reader_next(struct log_reader *r, log_record_fn *record, void *arg)
{
    long used = read_block(r, record, arg);
    bool json;
    int fd;

    if (used != 0)
        return used < 0 ? (int)used : 0;
    fd = open_newer(r, &json);
    if (fd < 0)
        return fd == -ENOENT ? LOG_READ_END : fd;
    if (r->reread) {
        enter_file(r, fd, json);
    } else { /* it may have grown between the last read and the rotation */
        (void)close(fd);
        r->reread = true;
    }
    return 0;
}

/* ---- backwards ---- */

/* These two move r->at back over the records of the current file. Return: whether @enough has
 * accepted one. */
static bool back_binary(struct log_reader *r, log_record_fn *enough, void *arg)
{
    struct logfile_head h;
    uint32_t len;

    while (enough != NULL) {
        size_t whole;

        if (r->at < sizeof(h) + LOGFILE_TAIL ||
            pread(r->fd, &len, sizeof(len), (off_t)(r->at - LOGFILE_TAIL)) != sizeof(len))
            return false;
        whole = sizeof(h) + len + LOGFILE_TAIL;
        if (len > LOGFILE_DATA_MAX || r->at < whole ||
            pread(r->fd, r->block, whole, (off_t)(r->at - whole)) != (ssize_t)whole ||
            logfile_check(r->block, whole, &h) != (long)whole)
            return false;
        r->at -= whole;
        if (enough(arg, &h, r->block + sizeof(h)) != 0)
            break;
    }
    return true;
}

static bool back_json(struct log_reader *r, log_record_fn *enough, void *arg)
{
    size_t want = BLOCK_USUAL;

    r->at = logfile_json_end(r->fd, r->at);
    while (enough != NULL && r->at > 0) {
        const size_t len = (size_t)SW_MIN(r->at, (uint64_t)want);
        const uint64_t base = r->at - len;
        struct logfile_head h;

        if (pread(r->fd, r->block, len, (off_t)base) != (ssize_t)len)
            return false;
        while (r->at > base) {
            uint8_t *end = r->block + (r->at - base - 1);
            uint8_t *before = memrchr(r->block, '\n', (size_t)(end - r->block));
            uint8_t *line = before != NULL ? before + 1 : r->block;

            if (before == NULL && base > 0)
                break; /* the line begins before this block */
            r->at = base + (uint64_t)(line - r->block);
            if (log_json_decode(line, (size_t)(end - line), &h) && enough(arg, &h, line) != 0)
                return true;
        }
        if (r->at == base + len && want == BLOCK_MAX) /* no line is that long */
            r->at = logfile_json_end(r->fd, base);
        want = r->at == base + len ? BLOCK_MAX : BLOCK_USUAL;
    }
    return enough == NULL;
}

static bool back_series(struct log_reader *r, bool json, log_record_fn *enough, void *arg)
{
    struct stat st;
    int fd;

    for (unsigned n = 0; (fd = log_open_next(r->dir, series(r, json), &n)) >= 0;) {
        enter_file(r, fd, json);
        r->at = fstat(fd, &st) == 0 ? (uint64_t)st.st_size : 0;
        if (json ? back_json(r, enough, arg) : back_binary(r, enough, arg))
            return true;
        r->at = 0;
    }
    return false;
}

int log_reader_seek_back(struct log_reader *r, log_record_fn *enough, void *arg)
{
    if (prepare(r) < 0)
        return -ENOMEM;
    if (back_series(r, !r->json_is_older, enough, arg) ||
        back_series(r, r->json_is_older, enough, arg))
        (void)read_mark(r, r->mark);
    return r->fd >= 0 ? 0 : -ENOENT;
}
