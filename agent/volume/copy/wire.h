/* SPDX-License-Identifier: Apache-2.0
 * wire.h - the frames of a volume copy, on a blocking socket. Private to the folder.
 *
 * A frame has a type (1 byte), the length of its payload (4), a value (8) and the payload. Numbers
 * are little-endian. The conversation is half-duplex:
 *
 *   sender:    HELLO
 *   receiver:  for each volume: have
 *   then, any number of times:
 *   receiver:  PASS
 *   sender:    for each volume: dir VERIFY
 *
 *   have  = (HAVE_DIR have | HAVE_FILE HAVE_BLOCKS* END)* END
 *   dir   = DIR entry* END
 *   entry = dir | FILE (DATA | HOLE)* END | SPECIAL | LINK | KEEP
 *
 * The entries of a directory are sorted bytewise, and the receiver removes those that a pass does not
 * mention. Offsets within a file increase. PROGRESS may precede any frame of a pass. */
#ifndef SWARM_AGENT_VOLUME_COPY_WIRE_H
#define SWARM_AGENT_VOLUME_COPY_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define COPY_HEADER_BYTES 13u
#define COPY_PAYLOAD_MAX  (1u << 20)

enum copy_frame_type {
    COPY_HELLO = 1,       /* CopyHello */
    COPY_HAVE_DIR = 2,    /* a name, with its NUL */
    COPY_HAVE_FILE = 3,   /* likewise */
    COPY_HAVE_BLOCKS = 4, /* block numbers (8 bytes), each followed by its digest */
    COPY_PASS = 5,        /* value: 1 for a final pass */
    COPY_DIR = 6,         /* CopyEntry */
    COPY_FILE = 7,        /* CopyEntry */
    COPY_SPECIAL = 8,     /* CopyEntry of a symbolic link, device, FIFO or socket */
    COPY_LINK = 9,        /* CopyEntry with only a name and a target: a hard link */
    COPY_KEEP = 10,       /* the name, with its NUL, of a file that is unchanged */
    COPY_DATA = 11,       /* value: offset; whole blocks, or up to the end of the file */
    COPY_HOLE = 12,       /* value: first block; payload: the block after the last (8 bytes) */
    COPY_END = 13,
    COPY_VERIFY = 14,   /* value: copy_result.unsettled; payload: copy_index_digest() */
    COPY_PROGRESS = 15, /* value: bytes examined in this pass */
};

struct copy_wire { /* all zero, apart from @fd, is a new one */
    int fd;        /* borrowed */
    struct sw_buf in;
    size_t in_at;
    struct sw_buf out;
};

struct copy_frame {
    unsigned type;
    uint64_t value;
    const uint8_t *payload; /* borrowed until the next copy_wire_get() */
    size_t len;
};

void copy_wire_fini(struct copy_wire *w);

/* These return 0; SW_E_UNAVAILABLE if the connection has ended; SW_E_PROTOCOL; -ENOMEM. */

/** copy_wire_put() - send a frame. It may stay in a buffer until copy_wire_flush(). */
[[nodiscard]] int copy_wire_put(struct copy_wire *w, enum copy_frame_type type, uint64_t value,
                                const void *payload, size_t len, struct sw_err *err);
/** copy_wire_put_msg() - the same, with a protobuf message as the payload. */
[[nodiscard]] int copy_wire_put_msg(struct copy_wire *w, enum copy_frame_type type, const void *msg,
                                    struct sw_err *err);
[[nodiscard]] int copy_wire_flush(struct copy_wire *w, struct sw_err *err);
/** copy_wire_get() - wait for the next frame. */
[[nodiscard]] int copy_wire_get(struct copy_wire *w, struct copy_frame *out, struct sw_err *err);

/** copy_frame_name() - the payload of @f as a string, borrowed; "" if it is not one. */
const char *copy_frame_name(const struct copy_frame *f);
/** copy_frame_refuse() - describe a frame that is invalid or out of place. Return: SW_E_PROTOCOL. */
[[nodiscard]] int copy_frame_refuse(const struct copy_frame *f, struct sw_err *err);

#endif
