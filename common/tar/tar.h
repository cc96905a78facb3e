/* SPDX-License-Identifier: Apache-2.0
 * tar.h - a streaming tar writer and reader. Pure.
 *
 * The writer produces ustar, with a pax header for entries that do not fit. The reader accepts
 * ustar, pax and GNU long names, as sent by dockerd and swarmd. libarchive is not used, because it
 * pulls its input whereas libcurl pushes it, and because loading it would make every start of the
 * program a third slower.
 * Source: POSIX.1-2017 pax, "ustar Interchange Format" and "pax Extended Header". */
#ifndef SWARM_COMMON_TAR_TAR_H
#define SWARM_COMMON_TAR_TAR_H

#include <stdint.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define TAR_BLOCK 512

enum tar_type {
    TAR_FILE = '0',
    TAR_LINK = '1', /* hard link to an earlier entry */
    TAR_SYMLINK = '2',
    TAR_CHAR = '3',
    TAR_BLOCK_DEVICE = '4',
    TAR_FOLDER = '5',
    TAR_FIFO = '6',
};

struct tar_entry {
    enum tar_type type;
    char *path;
    char *link; /* target of a link */
    uint32_t mode, uid, gid;
    uint32_t major, minor; /* devices only */
    uint64_t size;         /* regular files only */
    int64_t mtime_s;
};

void tar_entry_fini(struct tar_entry *e);

/** tar_put() - append the header; @e->size bytes and tar_padding() zeros must follow. */
void tar_put(struct sw_buf *out, const struct tar_entry *e);
size_t tar_padding(uint64_t size);
void tar_put_end(struct sw_buf *out);

/* Set the members up to @list_only, and zero the rest. */
struct tar_reader {
    /* Return: 0, or < 0 with @err filled to stop. */
    int (*on_entry)(void *arg, const struct tar_entry *e, struct sw_err *err);
    int (*on_data)(void *arg, const char *data, size_t n, struct sw_err *err);
    int (*on_end)(void *arg, struct sw_err *err); /* the entry is complete */
    void *arg;
    /* Only on_entry() is called. As no data is interpreted, sparse files and other types than those
     * of enum tar_type are accepted; their size is what they occupy in the archive. */
    bool list_only;

    struct sw_buf pending; /* input that has not been processed yet */
    struct sw_buf extra;   /* the pax header or long name being received */
    char extra_type;       /* its type flag; 0 if there is none */
    struct tar_entry next; /* overrides for the next entry, from pax headers and long names */
    uint64_t left;         /* data bytes left in the current entry */
    size_t skip;           /* padding left after the data */
    uint32_t given;        /* bit mask of the valid members of @next */
    bool busy;             /* between on_entry() and on_end() */
    bool ended;
};

/** tar_push() - process more input. Return: 0; SW_E_PROTOCOL for invalid data; a callback's
 * error. */
[[nodiscard]] int tar_push(struct tar_reader *r, const char *data, size_t n, struct sw_err *err);
/** tar_close() - signal the end of input. Return: 0; SW_E_PROTOCOL if it ends inside an entry. */
[[nodiscard]] int tar_close(struct tar_reader *r, struct sw_err *err);
void tar_fini(struct tar_reader *r);

#endif
