/* SPDX-License-Identifier: Apache-2.0
 * frame.h - what swarm-unpack reports, and is told: type, length, payload, over a pipe.
 *
 * The program has read a stranger's archive and may be in its hands, so swarmd trusts nothing:
 * lengths and types are bounded here, digests and names are checked by whoever uses them. */
#ifndef SWARM_AGENT_IMAGE_UNPACK_FRAME_H
#define SWARM_AGENT_IMAGE_UNPACK_FRAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

#define FRAME_MAX 65536u /* bytes of payload */

enum frame_type {
    FRAME_READY = 'R', /* it has given up what it does not need and begins to read */
    FRAME_ALIVE = 'A', /* it makes progress, or waits for input */
    FRAME_FILE = 'F',  /* a file of the archive begins: its path; to PACK: 8 bytes of size before */
    FRAME_DATA = 'D',  /* more of it */
    FRAME_END = 'E',   /* it is complete */
    FRAME_LINK = 'L',  /* path, zero byte, path it stands for */
    FRAME_OPAQUE = 'O',  /* folder of a layer that hides what lies below */
    FRAME_IMPLIED = 'I', /* directory of a layer that has files in the tar, but no entry itself */
    FRAME_ADAPTED = 'U', /* two uint64_t: device nodes skipped, unmapped owners replaced */
    FRAME_DONE = 'Z',    /* struct frame_totals, to PACK nothing: last frame of a success */
    FRAME_ERROR = 'X',   /* text: last frame of a failure */
};

struct frame_totals {
    uint8_t sha256[32]; /* of the uncompressed tar */
    uint64_t bytes;     /* of all files */
    uint64_t entries;
};

struct frame {
    enum frame_type type;
    size_t len;
    uint8_t payload[FRAME_MAX + 1]; /* zero-terminated behind len */
};

/** frame_write() - blocks. Return: 0 or -errno. */
[[nodiscard]] int frame_write(int fd, enum frame_type type, const void *payload, size_t len);
/** frame_write_data() - write @len bytes as any number of FRAME_DATA. Return: 0 or -errno. */
[[nodiscard]] int frame_write_data(int fd, const void *data, size_t len);

/* How a reader waits. */
struct frame_wait {
    int cancel_fd;  /* becomes readable when the wait is to end; -1: never */
    int silence_ms; /* how long nothing may come; -1: for ever */
};
/** frame_await() - blocks until @fd is readable or closed. Return: 0; SW_E_CANCELED;
 * SW_E_DEADLINE. */
[[nodiscard]] int frame_await(int fd, const struct frame_wait *wait, struct sw_err *err);
/** frame_read() - blocks; reads exactly one. Return: 0; SW_E_PROTOCOL, also at a premature end;
 * SW_E_CANCELED; SW_E_DEADLINE. */
[[nodiscard]] int frame_read(int fd, const struct frame_wait *wait, struct frame *out,
                             struct sw_err *err);
/** frame_read_bytes() - exactly @n bytes, the same way. */
[[nodiscard]] int frame_read_bytes(int fd, const struct frame_wait *wait, void *p, size_t n,
                                   struct sw_err *err);

/** frame_write_file() - FRAME_FILE as PACK wants it. Return: 0 or -errno. */
[[nodiscard]] int frame_write_file(int fd, const char *path, uint64_t size);
/** frame_unpack_file() - Return: the path, inside of @f; NULL: malformed. */
const char *frame_unpack_file(const struct frame *f, uint64_t *size);

void frame_pack_totals(const struct frame_totals *t, uint8_t out[48]);
bool frame_unpack_totals(const struct frame *f, struct frame_totals *out);

#endif
