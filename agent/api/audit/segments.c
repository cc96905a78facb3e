/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/audit/segments.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <jansson.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/io/file.h"

#define BLOCK_BYTES ((size_t)64 << 10) /* read at a time; longer lines are skipped */

struct path {
    char s[540];
};

static struct path path_of(const struct audit_segments *s, unsigned age)
{
    struct path p;

    if (age == 0)
        (void)snprintf(p.s, sizeof(p.s), "%s/audit.log", s->dir);
    else
        (void)snprintf(p.s, sizeof(p.s), "%s/audit.log.%u", s->dir, age);
    return p;
}

/* ---- writing --------------------------------------------------------------------------------- */

int audit_segments_open(struct audit_segments *s, struct sw_err *err)
{
    const struct path path = path_of(s, 0);
    struct stat ours, named;

    /* An administrator may have moved or deleted the file. */
    if (s->fd >= 0 && fstat(s->fd, &ours) == 0 && stat(path.s, &named) == 0 &&
        ours.st_dev == named.st_dev && ours.st_ino == named.st_ino)
        return 0;
    sw_close_ptr(&s->fd);
    if (sw_dir_make(s->dir, 0700, err) < 0)
        return err->code;
    s->fd = open(path.s, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    return s->fd >= 0 ? 0 : sw_err_errno(err, errno, "open '%s'", path.s);
}

int audit_segments_sync(struct audit_segments *s, struct sw_err *err)
{
    if (s->fd >= 0 && fdatasync(s->fd) < 0)
        return sw_err_errno(err, errno, "sync '%s'", path_of(s, 0).s);
    return 0;
}

static int rotate(struct audit_segments *s, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int dir = -1;

    if (audit_segments_sync(s, err) < 0)
        return err->code;
    for (unsigned age = AUDIT_SEGMENTS - 1; age > 0; age--) {
        if (rename(path_of(s, age - 1).s, path_of(s, age).s) < 0 && errno != ENOENT)
            return sw_err_errno(err, errno, "rename '%s'", path_of(s, age - 1).s);
    }
    if (audit_segments_open(s, err) < 0)
        return err->code;
    dir = open(s->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return dir >= 0 && fsync(dir) == 0 ? 0 : sw_err_errno(err, errno, "sync '%s'", s->dir);
}

/* A power failure or a full disk may have left a part of a line, which must not spoil the next one.
 * Return: the size of the file; -errno. */
static off_t end_last_line(const struct audit_segments *s)
{
    off_t size = lseek(s->fd, 0, SEEK_END);
    char last = '\n';

    if (size < 0 || (size > 0 && pread(s->fd, &last, 1, size - 1) < 0))
        return -errno;
    if (last == '\n')
        return size;
    return write(s->fd, "\n", 1) < 0 ? -errno : size + 1;
}

/* Return: the length of the whole lines at the start of @text that fit into a file of @size bytes.
 * An empty file takes at least one line. */
static size_t fitting(const struct audit_segments *s, uint64_t size, const char *text, size_t len)
{
    uint64_t room = size < s->file_bytes ? s->file_bytes - size : 0;
    const char *end = memrchr(text, '\n', (size_t)SW_MIN(room, (uint64_t)len));

    if (end == NULL && size == 0)
        end = memchr(text, '\n', len);
    return end != NULL ? (size_t)(end - text) + 1 : 0;
}

static int write_all(const struct audit_segments *s, const char *text, size_t end, size_t *at,
                     struct sw_err *err)
{
    while (*at < end) {
        ssize_t n = write(s->fd, text + *at, end - *at);

        if (n < 0 && errno != EINTR)
            return sw_err_errno(err, errno, "write '%s'", path_of(s, 0).s);
        *at += n > 0 ? (size_t)n : 0;
    }
    return 0;
}

int audit_segments_append(struct audit_segments *s, const struct sw_buf *lines, size_t *written,
                          struct sw_err *err)
{
    const char *text = sw_buf_str(lines);
    int r = audit_segments_open(s, err);

    *written = 0;
    while (r == 0 && *written < lines->len) {
        off_t size = end_last_line(s);
        size_t n;

        if (size < 0)
            return sw_err_errno(err, (int)-size, "write '%s'", path_of(s, 0).s);
        n = fitting(s, (uint64_t)size, text + *written, lines->len - *written);
        r = n > 0 ? write_all(s, text, *written + n, written, err) : rotate(s, err);
    }
    return r;
}

/* ---- reading --------------------------------------------------------------------------------- */

struct reader {
    const struct audit_query *q;
    struct sw_buf *out;
    size_t n_lines;
    char block[BLOCK_BYTES];
};

static bool is_full(const struct reader *r)
{
    return r->n_lines >= r->q->max_lines || r->out->len >= AUDIT_READ_BYTES_MAX;
}

/* The time is compared without parsing the line, so that a search through the whole log is fast. */
static bool is_in_range(const struct audit_query *q, const char *line, size_t len)
{
    const size_t skip = strlen(AUDIT_LINE_START);
    char text[SW_RFC3339_MAX] = "";
    int64_t ns;

    if (len <= skip || memcmp(line, AUDIT_LINE_START, skip) != 0)
        return false;
    memcpy(text, line + skip, SW_MIN(len - skip, sizeof(text) - 1));
    text[strcspn(text, "\"")] = '\0';
    return sw_rfc3339_parse(text, &ns) && ns >= q->since_ns &&
           (q->until_ns == 0 || ns <= q->until_ns);
}

static void take_line(struct reader *r, const char *line, size_t len)
{
    json_auto_t *valid = is_in_range(r->q, line, len) && memchr(line, '\0', len) == NULL
                             ? json_loadb(line, len, 0, NULL)
                             : NULL;

    if (valid == NULL)
        return;
    if (r->n_lines++ > 0)
        sw_buf_putc(r->out, ',');
    sw_buf_add(r->out, line, len);
}

/* Takes the lines of a block from the last to the first. Return: the length of the text before the
 * first line break, which may begin in an earlier block. */
static size_t take_block(struct reader *r, size_t len)
{
    const char *newline;

    while (!is_full(r) && (newline = memrchr(r->block, '\n', len)) != NULL) {
        size_t at = (size_t)(newline - r->block);

        take_line(r, newline + 1, len - at - 1);
        len = at;
    }
    return len;
}

static int read_file(struct reader *r, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr) int fd = open(path, O_RDONLY | O_CLOEXEC);
    off_t end = fd >= 0 ? lseek(fd, 0, SEEK_END) : -1;

    if (end < 0)
        return errno == ENOENT ? 0 : sw_err_errno(err, errno, "read '%s'", path);
    while (end > 0 && !is_full(r)) {
        off_t start = SW_MAX(end - (off_t)BLOCK_BYTES, (off_t)0);
        ssize_t n = pread(fd, r->block, (size_t)(end - start), start);
        size_t rest;

        if (n < 0)
            return sw_err_errno(err, errno, "read '%s'", path);
        rest = take_block(r, (size_t)n);
        if (start == 0 && !is_full(r))
            take_line(r, r->block, rest);
        end = start == 0 || rest == BLOCK_BYTES ? start : start + (off_t)rest;
    }
    return 0;
}

int audit_segments_read(const struct audit_segments *s, const struct audit_query *q,
                        struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct reader *r = sw_calloc(1, sizeof(*r));

    r->q = q;
    r->out = out;
    sw_buf_putc(out, '[');
    for (unsigned age = 0; age < AUDIT_SEGMENTS && !is_full(r); age++) {
        if (read_file(r, path_of(s, age).s, err) < 0)
            return err->code;
    }
    sw_buf_puts(out, "]\n");
    return sw_buf_failed(out) ? sw_err_set(err, -ENOMEM, "read the audit log") : 0;
}
