/* SPDX-License-Identifier: Apache-2.0
 * logfile.h - the form of a container's log on disk; written by the shim, read by the agent.
 *
 * With the driver json-file, a bundle holds "<id>-json.log" and the older "<id>-json.log.1" ..
 * "<id>-json.log.<n-1>" in Docker's format (log_json.h). With other drivers, and in earlier
 * releases, it holds "log" and "log.1" .. "log.<n-1>", which are runs of binary records:
 *
 *   struct logfile_head (16 bytes), @len bytes of output, @len again (4 bytes, little endian)
 *
 * A record holds whole lines of one stream as they were read at one time; only a line longer than
 * LOGFILE_DATA_MAX, or the last of a stream, ends without '\n'. The length behind lets a reader
 * go backwards. A record never spans two files. What a crash cut off at the end is not read and the
 * next writer removes it. Integers are little endian.
 *
 * Administrators truncate the newest file to gain space, so its size is never cached. */
#ifndef SWARM_AGENT_SANDBOX_CORE_LOG_LOGFILE_H
#define SWARM_AGENT_SANDBOX_CORE_LOG_LOGFILE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"

#define LOGFILE_MAGIC    0x6c53 /* "Sl" */
#define LOGFILE_DATA_MAX 16384
#define LOGFILE_TAIL     4
#define LOGFILE_NAME_MAX 96
#define LOGFILE_BINARY   "log" /* the name of the newest binary file */

struct logfile_head {
    uint16_t magic;
    uint8_t stream; /* 1 stdout, 2 stderr */
    uint8_t flags;  /* LOGFILE_PARTIAL, and the file's LOGFILE_TURN() */
    uint32_t len;   /* 1 .. LOGFILE_DATA_MAX */
    int64_t ns;     /* CLOCK_REALTIME */
};
_Static_assert(sizeof(struct logfile_head) == 16, "on-disk form");

#define LOGFILE_PARTIAL 1 /* the line goes on in the next record of this stream */
/* Each file has a sequence number from 1 to LOGFILE_TURNS, which wraps around, so that a reader can
 * detect that it missed a rotation. Files of earlier versions have 0. */
#define LOGFILE_TURN(flags) ((unsigned)(flags) >> 2)
#define LOGFILE_TURNS       63u

/** logfile_json_name() - "<id>-json.log", where <id> is the last component of the path @bundle. */
void logfile_json_name(const char *bundle, char out[LOGFILE_NAME_MAX]);
/** logfile_name() - the name of a file after @n rotations: "log" for 0, "log.3" for 3. */
void logfile_name(const char *name, unsigned n, char out[LOGFILE_NAME_MAX]);

struct logfile {
    int dir;                     /* bundle; borrowed */
    int fd;                      /* -1: no log is kept */
    uint64_t size;               /* of the current file after our last write */
    uint64_t bytes;              /* limit of one file */
    unsigned files;              /* how many are kept, this one included */
    unsigned turn;               /* sequence number of the current file */
    char name[LOGFILE_NAME_MAX]; /* of the current file */
    uint8_t *json;               /* the buffer for encoding; NULL for the binary format */
    char *attrs;                 /* see struct log_json_meta */
};

/**
 * logfile_open() - continue the binary log of a bundle
 * @dir: descriptor of the bundle, borrowed until logfile_close()
 * Return: 0 or -errno.
 */
[[nodiscard]] int logfile_open(struct logfile *l, int dir, uint64_t bytes, unsigned files,
                               struct sw_err *err);

struct logfile_json_options { /* all copied */
    const char *bundle;       /* the path of the bundle */
    const char *attrs;        /* a JSON object for each line; "": none */
    uint64_t bytes;
    unsigned files;
};
/**
 * logfile_open_json() - like logfile_open(), for the JSON log
 *
 * A binary log in the bundle counts as older than the JSON files. It is deleted when rotation first
 * drops one of those.
 *
 * Return: 0; SW_E_INVALID if @o->attrs is too long; -errno.
 */
[[nodiscard]] int logfile_open_json(struct logfile *l, int dir,
                                    const struct logfile_json_options *o, struct sw_err *err);

/** logfile_write() - append one record, or one JSON line for each line in it, starting a new file
 * when the limit is reached. Failures (disk full) lose output, never the container.
 * @len: 1 .. LOGFILE_DATA_MAX. */
void logfile_write(struct logfile *l, unsigned stream, unsigned flags, int64_t ns, const void *p,
                   size_t len);
void logfile_close(struct logfile *l);

/** logfile_json_end() - the offset after the last '\n' in the first @size bytes of the file @fd; 0
 * if there is none. */
uint64_t logfile_json_end(int fd, uint64_t size);

/** logfile_skip_damage() - after logfile_check() has refused @p, the offset of the next place where
 * a record can start: 1 .. @len. */
size_t logfile_skip_damage(const uint8_t *p, size_t len);

/**
 * logfile_check() - is there a whole record at the start of @p?
 * @head: filled when there is one
 * Return: its length in bytes with head and tail; 0: more bytes are needed; -1: no record.
 */
[[nodiscard]] long logfile_check(const uint8_t *p, size_t len, struct logfile_head *head);

#endif
