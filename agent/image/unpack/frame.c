/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/unpack/frame.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "common/base/fd.h"
#include "common/base/macro.h"

static void put_le(uint8_t *p, uint64_t v, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        p[i] = (uint8_t)(v >> (8 * i));
}

static uint64_t get_le(const uint8_t *p, unsigned n)
{
    uint64_t v = 0;

    for (unsigned i = 0; i < n; i++)
        v |= (uint64_t)p[i] << (8 * i);
    return v;
}

int frame_write(int fd, enum frame_type type, const void *payload, size_t len)
{
    uint8_t head[5] = { (uint8_t)type };
    int r;

    if (len > FRAME_MAX)
        len = FRAME_MAX;
    put_le(head + 1, len, 4);
    r = sw_write_all(fd, head, sizeof(head));
    return r < 0 ? r : sw_write_all(fd, payload, len);
}

int frame_write_data(int fd, const void *data, size_t len)
{
    int r = 0;

    for (size_t at = 0; r == 0 && at < len; at += FRAME_MAX)
        r = frame_write(fd, FRAME_DATA, (const char *)data + at,
                        SW_MIN(len - at, (size_t)FRAME_MAX));
    return r;
}

int frame_await(int fd, const struct frame_wait *wait, struct sw_err *err)
{
    for (;;) {
        struct pollfd fds[2] = { { fd, POLLIN, 0 }, { wait->cancel_fd, POLLIN, 0 } };
        int ready = poll(fds, 2, wait->silence_ms);

        if (ready < 0 && errno == EINTR)
            continue;
        if (ready < 0)
            return sw_err_errno(err, errno, "wait for archive reader");
        if (ready == 0)
            return sw_err_set(err, SW_E_DEADLINE, "archive reader made no progress for %d ms",
                              wait->silence_ms);
        return fds[1].revents != 0 ? sw_err_set(err, SW_E_CANCELED, "canceled") : 0;
    }
}

int frame_read_bytes(int fd, const struct frame_wait *wait, void *buf, size_t n, struct sw_err *err)
{
    uint8_t *p = buf;

    while (n > 0) {
        ssize_t r = frame_await(fd, wait, err);

        if (r < 0)
            return (int)r;
        r = read(fd, p, n);
        if (r < 0 && (errno == EINTR || errno == EAGAIN))
            continue;
        if (r < 0)
            return sw_err_errno(err, errno, "read from archive reader");
        if (r == 0)
            return sw_err_set(err, SW_E_PROTOCOL, "unexpected end of data");
        p += r;
        n -= (size_t)r;
    }
    return 0;
}

int frame_read(int fd, const struct frame_wait *wait, struct frame *out, struct sw_err *err)
{
    uint8_t head[5];
    int r = frame_read_bytes(fd, wait, head, sizeof(head), err);

    if (r < 0)
        return r;
    if (memchr("RAFDELOIUZX", head[0], 11) == NULL)
        return sw_err_set(err, SW_E_PROTOCOL, "archive reader sent an unknown frame");
    out->type = (enum frame_type)head[0];
    out->len = (size_t)get_le(head + 1, 4);
    if (out->len > FRAME_MAX)
        return sw_err_set(err, SW_E_PROTOCOL, "archive reader sent a frame that is too long");
    r = frame_read_bytes(fd, wait, out->payload, out->len, err);
    if (r == 0)
        out->payload[out->len] = '\0';
    return r;
}

int frame_write_file(int fd, const char *path, uint64_t size)
{
    uint8_t payload[4096];
    size_t n = strlen(path);

    if (n > sizeof(payload) - 8)
        return -ENAMETOOLONG;
    put_le(payload, size, 8);
    memcpy(payload + 8, path, n);
    return frame_write(fd, FRAME_FILE, payload, 8 + n);
}

const char *frame_unpack_file(const struct frame *f, uint64_t *size)
{
    if (f->type != FRAME_FILE || f->len <= 8)
        return NULL;
    *size = get_le(f->payload, 8);
    return (const char *)f->payload + 8;
}

void frame_pack_totals(const struct frame_totals *t, uint8_t out[48])
{
    memcpy(out, t->sha256, 32);
    put_le(out + 32, t->bytes, 8);
    put_le(out + 40, t->entries, 8);
}

bool frame_unpack_totals(const struct frame *f, struct frame_totals *out)
{
    if (f->type != FRAME_DONE || f->len != 48)
        return false;
    memcpy(out->sha256, f->payload, 32);
    out->bytes = get_le(f->payload + 32, 8);
    out->entries = get_le(f->payload + 40, 8);
    return true;
}
