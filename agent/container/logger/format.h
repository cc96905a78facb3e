/* SPDX-License-Identifier: Apache-2.0
 * format.h - encode a container's log lines for a log server. Pure.
 *
 * A timestamp is the time at which the line was written, not the time at which it is sent. Sources:
 * moby daemon/logger/{syslog,journald,gelf,fluentd}. */
#ifndef SWARM_AGENT_CONTAINER_LOGGER_FORMAT_H
#define SWARM_AGENT_CONTAINER_LOGGER_FORMAT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <swarm/v1/logger.pb-c.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define FORMAT_ID_CHARS    64
#define FORMAT_CHUNK_CHARS 24

struct log_line { /* borrowed */
    const char *p;
    size_t len; /* without its '\n' */
    int64_t ns; /* CLOCK_REALTIME */
    bool err;   /* from stderr */
    /* A line that is longer than one log record is sent in parts: */
    const char *part_id; /* the same for all parts; NULL if the line is complete */
    unsigned part;       /* counts from 1 */
    bool last;
};

struct format {
    const Swarm__V1__LogTarget *target; /* borrowed */
    struct sw_buf fixed;                /* the encoded fields that are the same for every line */
    int pid;                            /* the pid in syslog headers */
    uint64_t line;                      /* number of lines encoded so far */
    /* syslog */
    int facility;
    enum { SYSLOG_UNIX, SYSLOG_3164, SYSLOG_5424, SYSLOG_5424_MICRO } syslog;
    bool counted; /* octet counting: each message is preceded by its length */
    /* gelf */
    enum { GELF_GZIP, GELF_ZLIB, GELF_PLAIN, GELF_TCP } gelf;
    int level; /* compression level */
    /* fluentd */
    bool fraction; /* timestamps have sub-second precision */
    bool ack;
    char epoch[FORMAT_ID_CHARS + 1]; /* random ID of this process, for journald */
};

/* The encoder of one log driver. */
struct format_ops {
    const char *driver;
    /** prepare() - read the driver's options and encode @f->fixed. */
    void (*prepare)(struct format *f);
    /** line() - append one line to @out. The syslog and gelf drivers skip empty lines. */
    void (*line)(struct format *f, const struct log_line *l, struct sw_buf *out);
    /** wrap() - frame the batch of @n lines that fills @out; NULL if the protocol has no framing.
     * If @chunk is not NULL, the server is asked to acknowledge that ID, which has at most
     * FORMAT_CHUNK_CHARS characters. */
    void (*wrap)(struct format *f, struct sw_buf *out, size_t n, const char *chunk);
};

/** format_find() - the encoder for @driver, or NULL if that driver does not use a server. */
const struct format_ops *format_find(const char *driver);

/** format_init() - set up @f from the options of @target, which must have been validated. @scheme
 * is that of the server's address, and @epoch has 64 hex digits. Release with format_fini().
 *
 * Return: 0; -ENOMEM. */
[[nodiscard]] int format_init(struct format *f, const struct format_ops *ops,
                              const Swarm__V1__LogTarget *target, const char *scheme, int pid,
                              const char *epoch, struct sw_err *err);
void format_fini(struct format *f);

/** format_option() - the value of the log option @key, borrowed; "" if it is not set. */
const char *format_option(const Swarm__V1__LogTarget *t, const char *key);

extern const struct format_ops syslog_ops, journald_ops, gelf_ops, fluentd_ops;

#define GELF_CHUNK      1420 /* size of a datagram, including its header */
#define GELF_CHUNK_HEAD 12
#define GELF_CHUNKS_MAX 128
/** gelf_chunk() - append datagram number @i of a message that is longer than GELF_CHUNK. @id is the
 * message ID.
 *
 * Return: false if @i is past the end, or if the message needs more than GELF_CHUNKS_MAX
 * datagrams. */
bool gelf_chunk(const uint8_t *message, size_t len, const uint8_t id[8], size_t i,
                struct sw_buf *out);

/** fluentd_ack() - check whether @p is the acknowledgement of @chunk.
 *
 * Return: 1 if it is; 0 if more bytes are needed; -1 if it is not. */
[[nodiscard]] int fluentd_ack(const uint8_t *p, size_t len, const char *chunk);

#endif
