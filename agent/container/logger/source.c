/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/logger/source.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agent/sandbox/core/log/log_seek.h"
#include "agent/sandbox/core/wire.h"
#include "common/base/alloc.h"
#include "common/base/id.h"

#define BLOCK          (4 * (LOGFILE_DATA_MAX + 64))
#define POSITION_CHARS 45

/* ---- position -------------------------------------------------------------------------------- */

/* Return: false if the file has no record yet. */
static bool first_record(int fd, struct logfile_head *h)
{
    return pread(fd, h, sizeof(*h), 0) == sizeof(*h) && h->magic == LOGFILE_MAGIC;
}

static uint64_t size_of(int fd)
{
    struct stat st;

    return fstat(fd, &st) == 0 ? (uint64_t)st.st_size : 0;
}

/* If files were rotated away between the current one and the one with the counter @turn, count
 * @size lost bytes for each. */
static void count_lost(struct source *s, unsigned turn, uint64_t size)
{
    if (s->turn != 0 && turn != 0 && turn != s->turn)
        s->lost += size * ((turn + 2 * LOGFILE_TURNS - s->turn - 1) % LOGFILE_TURNS);
}

static void switch_file(struct source *s, int fd)
{
    struct logfile_head h = { 0 };

    if (s->fd >= 0)
        (void)close(s->fd);
    s->fd = fd;
    s->at = 0;
    s->reread = false;
    (void)first_record(fd, &h);
    s->first_ns = h.ns;
    s->turn = LOGFILE_TURN(h.flags);
}

/* Open the file at the saved position, or else the oldest. Return: 0; -ENOENT if there is no
 * log. */
static int begin(struct source *s)
{
    char text[POSITION_CHARS + 1] = "";
    struct logfile_head h;
    uint64_t at = 0;
    int64_t ns = 0;
    int fd = log_oldest(s->dir, LOGFILE_BINARY);
    int next;

    if (fd < 0)
        return fd;
    if (pread(s->position_fd, text, POSITION_CHARS, 0) != POSITION_CHARS ||
        sscanf(text, "%" SCNd64 " %" SCNu64 " %u", &ns, &at, &s->turn) != 3) {
        if (!first_record(fd, &h)) { /* the file is just being created */
            (void)close(fd);
            return -ENOENT;
        }
        switch_file(s, fd);
        return 0;
    }
    next = fd;
    while (next >= 0 && (!first_record(next, &h) || h.ns != ns)) {
        int younger = log_younger(s->dir, LOGFILE_BINARY, next);

        if (next != fd)
            (void)close(next);
        next = younger;
    }
    if (next < 0) { /* the saved file has been rotated away */
        uint64_t size = size_of(fd);

        if (first_record(fd, &h))
            count_lost(s, LOGFILE_TURN(h.flags), size);
        s->lost += size > at ? size - at : 0;
        switch_file(s, fd);
        return 0;
    }
    if (next != fd)
        (void)close(fd);
    switch_file(s, next);
    s->at = at;
    s->kept = true;
    return 0;
}

int source_open(struct source *s, int dir, struct sw_err *err)
{
    *s = (struct source){ .dir = dir, .fd = -1 };
    s->position_fd =
        openat(dir, SOURCE_POSITION_FILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (s->position_fd < 0)
        return sw_err_errno(err, errno, "open " SOURCE_POSITION_FILE);
    s->block = sw_malloc(BLOCK);
    if (flock(s->position_fd, LOCK_EX) < 0) {
        int e = errno;

        source_close(s);
        return sw_err_errno(err, e, "read the log");
    }
    return 0;
}

void source_close(struct source *s)
{
    sw_close_ptr(&s->fd);
    sw_close_ptr(&s->position_fd);
    sw_free(s->block);
    s->block = NULL;
}

void source_save_position(struct source *s)
{
    char text[POSITION_CHARS + 1];

    /* Do not save a position inside an unfinished line: the next reader must send all of its
     * parts. */
    if (s->fd < 0 || s->kept || s->part[1].n > 0 || s->part[2].n > 0)
        return;
    (void)snprintf(text, sizeof(text), "%020" PRId64 " %020" PRIu64 " %02u\n", s->first_ns, s->at,
                   s->turn % 100);
    s->kept = pwrite(s->position_fd, text, POSITION_CHARS, 0) == POSITION_CHARS;
}

/* ---- lines ----------------------------------------------------------------------------------- */

static void new_id(char out[FORMAT_ID_CHARS + 1])
{
    uint8_t id[FORMAT_ID_CHARS / 2];

    sw_random(id, sizeof(id));
    sw_hex(id, sizeof(id), out);
}

/* Split one record into lines. Return: false if @line asked to stop. */
static bool split(struct source *s, const struct logfile_head *h, const char *p,
                  bool (*line)(void *arg, const struct log_line *l), void *arg)
{
    struct source_part *part = &s->part[h->stream];
    const char *end = p + h->len;
    bool more = true;

    while (p < end) {
        const char *nl = memchr(p, '\n', (size_t)(end - p));
        bool goes_on = nl == NULL && (h->flags & LOGFILE_PARTIAL) != 0;
        struct log_line l = {
            .p = p, .len = (size_t)((nl != NULL ? nl : end) - p), .ns = h->ns, .err = h->stream == 2
        };

        if (goes_on && part->n == 0)
            new_id(part->id);
        if (goes_on || part->n > 0) {
            l.part_id = part->id;
            l.part = ++part->n;
            l.last = !goes_on;
        }
        if (!goes_on)
            part->n = 0;
        more &= line(arg, &l);
        p = nl != NULL ? nl + 1 : end;
    }
    return more;
}

/* A file that was truncated has lost its first record, and is read from its start. */
static void check_truncation(struct source *s)
{
    struct logfile_head h = { 0 };

    (void)first_record(s->fd, &h);
    if (h.ns == s->first_ns && s->at <= size_of(s->fd))
        return;
    s->first_ns = h.ns;
    s->at = 0;
    s->kept = false;
}

/* Return: SOURCE_MORE; 0 if there is no complete record at s->at; -errno. */
static int read_block(struct source *s, bool (*line)(void *arg, const struct log_line *l),
                      void *arg, struct sw_err *err)
{
    struct logfile_head h;
    size_t used = 0;
    bool more = true;
    long len = 0;
    ssize_t n;

    check_truncation(s);
    n = pread(s->fd, s->block, BLOCK, (off_t)s->at);
    if (n < 0)
        return sw_err_errno(err, errno, "read the log");
    while (more && (len = logfile_check(s->block + used, (size_t)n - used, &h)) != 0) {
        if (len > 0)
            more = split(s, &h, (const char *)s->block + used + sizeof(h), line, arg);
        used += len > 0 ? (size_t)len : logfile_skip_damage(s->block + used, (size_t)n - used);
    }
    s->at += used;
    s->kept &= used == 0;
    return used > 0 ? SOURCE_MORE : 0;
}

/* Move on to the next newer file. Return: 0; -ENOENT if the current file is the newest. */
static int next_file(struct source *s)
{
    struct logfile_head h;
    int fd = log_younger(s->dir, LOGFILE_BINARY, s->fd);

    if (fd < 0)
        return fd;
    /* reread first: it may have grown before the rotation */
    if (!s->reread || !first_record(fd, &h)) {
        (void)close(fd);
        if (s->reread)
            return -ENOENT;
        s->reread = true;
        return 0;
    }
    count_lost(s, LOGFILE_TURN(h.flags), size_of(s->fd));
    switch_file(s, fd);
    return 0;
}

int source_read(struct source *s, bool (*line)(void *arg, const struct log_line *l), void *arg,
                struct sw_err *err)
{
    struct stat st;
    /* Checked before reading, so that everything written before the exit is read. faccessat(2) would
     * ignore our capabilities. */
    bool ended = fstatat(s->dir, WIRE_EXIT, &st, AT_SYMLINK_NOFOLLOW) == 0;
    int r = s->fd < 0 ? begin(s) : 0;

    while (r == 0) {
        r = read_block(s, line, arg, err);
        if (r != 0)
            return r;
        r = next_file(s);
    }
    if (r != -ENOENT)
        return sw_err_errno(err, -r, "read the log");
    return ended ? SOURCE_END : 0;
}
